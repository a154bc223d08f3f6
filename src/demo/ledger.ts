/**
 * The effect: a line in a file. The ledger plays the database of a real service. It does not deduplicate: what is
 * appended twice is there twice. All it does for onceward is to compare fencing tokens.
 */
import { appendFileSync, writeFileSync } from "node:fs";
import { digestOf, type Webhook } from "./webhooks.ts";

/** The ledger as a worker sees it. A call that rejects may have been carried out all the same. */
export interface Ledger {
  /** Appends a line and returns its number. With a token: rejects if a higher one was seen for the event. */
  append(webhook: Webhook, token?: bigint): Promise<number>;
  /** Returns the number of the event's first line, if there is one; lower tokens are refused from here on. */
  find(id: string, token: bigint): Promise<number | undefined>;
}

/** Keeps the file. Each call is one step, so that no other comes between comparing a token and writing. */
export class LedgerFile {
  readonly path: string;
  readonly #tokens = new Map<string, bigint>();
  readonly #receipts = new Map<string, number>();
  #lines = 0;

  constructor(path: string) {
    this.path = path;
    writeFileSync(path, "", { flag: "wx" });
  }

  /** `pid`: the worker that asks. @throws {TokenRefused} */
  append(webhook: Webhook, pid: number, token?: bigint): number {
    if (token !== undefined) this.#compare(webhook.id, token);
    appendFileSync(this.path, lineOf(webhook, pid, token));
    this.#lines += 1;
    if (!this.#receipts.has(webhook.id)) this.#receipts.set(webhook.id, this.#lines);
    return this.#lines;
  }

  /** @throws {TokenRefused} */
  find(id: string, token: bigint): number | undefined {
    this.#compare(id, token);
    return this.#receipts.get(id);
  }

  #compare(id: string, token: bigint): void {
    if (token < (this.#tokens.get(id) ?? 0n)) throw new TokenRefused("the ledger has seen a higher token");
    this.#tokens.set(id, token);
  }
}

export class TokenRefused extends Error {}

/** One line of the file: an effect that has happened. */
export interface Effect {
  readonly id: string;
  readonly digest: string;
  /** 0 = it came without one. */
  readonly token: bigint;
}

const LINE = /^([\w-]+) \S+ \S+ ([0-9a-f]+) (-|\d+) \d+$/;

export function lineOf({ id, name, about, body }: Webhook, pid: number, token?: bigint): string {
  return `${id} ${name} ${about} ${digestOf(body)} ${token ?? "-"} ${pid}\n`;
}

/** Undefined for what no {@link lineOf} has written. */
export function readLine(line: string): Effect | undefined {
  const [, id = "", digest = "", token = ""] = LINE.exec(line) ?? [];
  return id === "" ? undefined : { id, digest, token: token === "-" ? 0n : BigInt(token) };
}

/** What a file of effects holds, compared with the webhooks that were sent. */
export interface EffectCount {
  readonly effects: number;
  readonly once: number;
  readonly moreThanOnce: number;
  readonly never: number;
  /** Lines whose payload is not the one that was sent first. */
  readonly changedPayload: number;
  /** Lines of no event of this run, and lines that cannot be read. */
  readonly strange: number;
  /** Number of the first line of each event, from 1: its receipt. */
  readonly receipts: ReadonlyMap<string, number>;
}

/** Counts from the file's text alone. A last line without its line break was cut off, and counts as strange. */
export function countEffects(text: string, sent: readonly Webhook[]): EffectCount {
  const times = new Map(sent.map(({ id }) => [id, 0]));
  const digests = new Map(sent.map(({ id, body }) => [id, digestOf(body)]));
  const receipts = new Map<string, number>();
  const lines = text.split("\n");
  let strange = lines.pop() === "" ? 0 : 1;
  let changedPayload = 0;
  for (const [index, line] of lines.entries()) {
    const effect = readLine(line);
    const before = effect && times.get(effect.id);
    if (effect === undefined || before === undefined) {
      strange += 1;
      continue;
    }
    times.set(effect.id, before + 1);
    if (before === 0) receipts.set(effect.id, index + 1);
    if (digests.get(effect.id) !== effect.digest) changedPayload += 1;
  }
  const count = (fits: (times: number) => boolean) => [...times.values()].filter(fits).length;
  return {
    effects: lines.length,
    once: count((n) => n === 1),
    moreThanOnce: count((n) => n > 1),
    never: count((n) => n === 0),
    changedPayload,
    strange,
    receipts,
  };
}
