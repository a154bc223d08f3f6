import { setTimeout as pause } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { EncodedCommand } from "../../../src/store/redis-client/encoded.ts";

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

/** Creates a command, and a weak reference to its bytes. */
function newCommand(send: boolean) {
  const bytes = Buffer.alloc(100_000);
  const command = new EncodedCommand("evalsha", bytes);
  if (send) expect(command.toWritable()).toBe(bytes);
  return { command, bytes: new WeakRef(bytes) };
}

it("an encoded command keeps its bytes in memory only until they are sent", async () => {
  const waiting = newCommand(false);
  const sent = newCommand(true);
  await pause(1); // a WeakRef's target stays alive until the current turn ends
  collectGarbage();
  expect(waiting.bytes.deref()?.length).toBe(100_000);
  expect(sent.bytes.deref()).toBeUndefined();
  expect(waiting.command.name).toBe(sent.command.name); // keeps both commands alive
});

it("an encoded command cannot be sent twice, because later replies would go to the wrong commands", () => {
  const { command } = newCommand(true);
  expect(() => command.toWritable()).toThrow(/sent once/);
});
