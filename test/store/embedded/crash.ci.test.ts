import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { MINUTE, resultOf } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { SEED } from "../../support/seeded.ts";
import { narrow, subjectOf } from "../../support/subject.ts";

const LOAD_SCRIPT = fileURLToPath(new URL("../../support/embedded-load.ts", import.meta.url));
/**
 * How each round ends: killed during its load ("at work"), or this many ms after it has begun to flush memory to
 * files before it stops. At 0 nothing has been flushed, later a part or all of it.
 */
const ENDS = ["at work", "at work", 0, "at work", 3, "at work", 8, 20] as const;
/** Longest time that the load of a round runs, ms. */
const LOAD_MS_MAX = 600;
/** Longest time until a process ends, ms. A process that never starts to flush would exceed it. */
const END_MS_MAX = 20_000;

interface Acknowledged {
  /** The tokens of each record, in the order in which callers received them. */
  readonly tokens: Map<string, bigint[]>;
  readonly completed: Map<string, { readonly token: bigint; readonly length: number }>;
}

interface Round {
  readonly number: number;
  readonly end: (typeof ENDS)[number];
  /** Time from the first acknowledgement to the end of the load, ms. */
  readonly endsAfterMs: number;
}

interface Ended {
  readonly signal: string;
  /** What the process printed about its flush. */
  readonly flush: readonly string[];
}

/** Runs the load of one round until it is killed. */
async function runAndKill(
  directory: string,
  { number, end, endsAfterMs }: Round,
  acknowledged: Acknowledged,
): Promise<Ended> {
  const args = [LOAD_SCRIPT, directory, String(number), String(end)];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  const overdue = setTimeout(() => child.kill("SIGINT"), END_MS_MAX);
  const ended = once(child, "close");
  const flush: string[] = [];
  let hasPrinted = false;
  for await (const line of createInterface({ input: child.stdout })) {
    if (!hasPrinted) setTimeout(() => child.kill(end === "at work" ? "SIGKILL" : "SIGTERM"), endsAfterMs);
    hasPrinted = true;
    const [what = "", key = "", token = "", length, mark] = line.split(" ");
    if (mark === undefined) continue; // a line truncated by the kill is not an acknowledgement
    if (what === "begun") acknowledged.tokens.set(key, [...(acknowledged.tokens.get(key) ?? []), BigInt(token)]);
    else if (what === "completed") acknowledged.completed.set(key, { token: BigInt(token), length: Number(length) });
    else flush.push(what);
  }
  const [, signal] = await ended;
  clearTimeout(overdue);
  return { signal: String(signal), flush };
}

describe(`an embedded store that is killed under load and while closing, seed ${SEED}`, () => {
  const acknowledged: Acknowledged = { tokens: new Map(), completed: new Map() };
  const ended: Ended[] = [];
  let directory = "";
  let harness: EmbeddedHarness;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "onceward-crash-"));
    let random = SEED;
    for (const [number, end] of ENDS.entries()) {
      random = (random * 1_103_515_245 + 12_345) % 2 ** 31;
      ended.push(
        await runAndKill(directory, { number, end, endsAfterMs: (random / 2 ** 31) * LOAD_MS_MAX }, acknowledged),
      );
    }
    // By this time the leases of attempts that ran during the kill have lapsed.
    harness = await openEmbedded({ directory, fromUs: (Date.now() + MINUTE) * 1000 });
  });
  afterAll(async () => {
    await harness.close();
    await rm(directory, { recursive: true, force: true });
  });

  it("was killed at the intended point in each round", () => {
    expect(ended.map(({ signal }) => signal)).toEqual(ENDS.map(() => "SIGKILL"));
    expect(ended.map(({ flush }) => flush.includes("flushing"))).toEqual(ENDS.map((end) => end !== "at work"));
    expect(ended[ENDS.indexOf(0)]?.flush).toEqual(["flushing"]);
    expect(acknowledged.completed.size).toBeGreaterThan(ENDS.length);
    expect(acknowledged.tokens.size).toBeGreaterThan(acknowledged.completed.size);
  });

  it("replays every completion that was acknowledged, with its result", async () => {
    const wrong: string[] = [];
    for (const [key, { token, length }] of acknowledged.completed) {
      const { record } = narrow("replay", await subjectOf(harness, { key }).begin());
      const body = Buffer.from(record.result?.body ?? []);
      if (record.token !== token || !body.equals(resultOf(length).body ?? Buffer.alloc(0))) wrong.push(key);
    }
    expect(wrong).toEqual([]);
  });

  it("starts each uncompleted address with a higher token, or replays an unacknowledged completion", async () => {
    const wrong: string[] = [];
    for (const [key, tokens] of acknowledged.tokens) {
      if (tokens.some((token, i) => token <= (tokens[i - 1] ?? 0n))) wrong.push(key);
      if (acknowledged.completed.has(key)) continue;
      const highest = tokens.at(-1) ?? 0n;
      const outcome = await subjectOf(harness, { key }).begin();
      if (outcome.kind === "started" && outcome.record.token > highest) continue;
      // The completion reached the disk, but the caller did not receive the acknowledgement.
      if (outcome.kind !== "replay" || outcome.record.token < highest) wrong.push(key);
    }
    expect(wrong).toEqual([]);
  });

  it("issues tokens above all earlier ones", async () => {
    const highest = [...acknowledged.tokens.values()].flat().reduce((a, b) => (a > b ? a : b));
    const { record } = await subjectOf(harness).start();
    expect(record.token).toBeGreaterThan(highest);
  });
});
