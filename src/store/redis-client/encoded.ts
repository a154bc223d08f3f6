import { Command } from "ioredis";
import { invariant } from "../../base/assert.ts";
import { RespWriter } from "./resp-writer.ts";
import type { Script } from "./script.ts";

export type Argument = string | number | Uint8Array;

/**
 * A command that is written as bytes beforehand. It can be sent once, and drops its bytes then: answered commands stay
 * in memory until the next collection of the old generation, and would keep their payloads there.
 */
export class EncodedCommand extends Command {
  #bytes: Buffer | undefined;

  constructor(name: string, bytes: Buffer) {
    super(name, [], { replyEncoding: null });
    this.#bytes = bytes;
  }

  override toWritable(): Buffer {
    const bytes = this.#bytes;
    // Without bytes the driver would wait for a reply that never comes, and take the next one for it.
    invariant(bytes !== undefined, "a command is sent once");
    this.#bytes = undefined;
    return bytes;
  }
}

const writer = new RespWriter();

/** Writes a whole command as bytes. The driver itself would make several strings and buffers of each argument. */
export function encode(name: string, args: readonly Argument[]): Buffer {
  writer.restart();
  writer.array(args.length + 1);
  writer.text(name);
  for (const arg of args) writer.argument(arg);
  return writer.finish();
}

export function encodeScript({ sha }: Script, keys: readonly string[], args: readonly Argument[]): Buffer {
  return encode("evalsha", [sha, keys.length, ...keys, ...args]);
}
