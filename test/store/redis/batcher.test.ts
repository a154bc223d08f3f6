import { describe, expect, it, vi } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { durationMs } from "../../../src/base/units.ts";
import { ShardKeys } from "../../../src/store/redis/scripts/keys.ts";
import { readStoreScripts, type StoreScripts } from "../../../src/store/redis/scripts/load.ts";
import { WRITE_MISSING } from "../../../src/store/redis/scripts/reply-values.ts";
import type { BatchedCall } from "../../../src/store/redis/shards/batch.ts";
import { Batcher } from "../../../src/store/redis/shards/batcher.ts";
import { Flusher } from "../../../src/store/redis/shards/flusher.ts";
import { LastServed } from "../../../src/store/redis/shards/last-served.ts";
import type { Connection } from "../../../src/store/redis-client/connection.ts";
import { Refusal } from "../../../src/store/redis-client/refusal.ts";

// The batcher sends many store calls to Redis as one script call. If all replies have the same length, the script
// returns them as one string, followed by an 8-byte write number that is used to detect lost writes.

/** Concatenated replies of equal length, followed by the write number. */
const concatenatedReply = (answers: string) => Buffer.concat([Buffer.from(answers), Buffer.alloc(8)]);

/** A batcher whose Redis returns `answer`, and the commands that it has sent. `ran` is its clock. */
function batcherAnswering(answer: unknown, ran = { ms: 0 }) {
  const sent: string[] = [];
  const connection = {
    corked: (act: () => void) => act(),
    runEncoded: async (_script: StoreScripts["begin"], command: Buffer) => {
      sent.push(command.toString("latin1"));
      return typeof answer === "function" ? answer() : answer;
    },
    get ranMs() {
      return ran.ms;
    },
    refused: (said: string) =>
      new OncewardError("STORE_UNAVAILABLE", "refused", { cause: new Refusal(said.split(" ")[0] ?? "", said) }),
  } as unknown as Connection;
  const lastServed = new LastServed();
  const noteWrite = vi.spyOn(lastServed, "noteWrite");
  const unexpected = () => {
    throw new Error("not expected here");
  };
  const noteRefusal = vi.fn();
  const monitor = {
    node: { flusher: new Flusher(connection) },
    ...{ connection, lastServed, noteRefusal, noteWrongStamp: unexpected, notServed: unexpected },
    ...{
      recheck: undefined,
      noteMissingWrite: () => {},
      notRechecked: () => new OncewardError("STORE_UNAVAILABLE", "not rechecked"),
    },
    explain: (fault: unknown) => fault,
    pause: { waitFor: () => undefined },
    ...{ sidecarIndex: 7, isServed: true, isFull: false, mayHaveLostRecords: false },
  };
  const about = { name: "a", commandTimeout: durationMs(1000), stamp: Buffer.from("stamp") };
  const batcher = new Batcher({ ...about, keys: new ShardKeys(), scripts: readStoreScripts(), monitor });
  return { batcher, sent, noteWrite, noteRefusal };
}

interface Options {
  readonly script: BatchedCall["script"];
  readonly args: readonly string[];
}

function call(key: string, { script = "begin", args = ["x"] }: Partial<Options> = {}) {
  const outcome = Promise.withResolvers<string>();
  const asked: BatchedCall = {
    script,
    namespace: "default",
    streamKey: undefined,
    writeKey: (out) => out.text(key),
    writeArguments(out) {
      for (const arg of args) out.text(arg);
      return args.length;
    },
    settle: (reply) => outcome.resolve(Buffer.isBuffer(reply) ? reply.toString() : "a list"),
    fail: (fault) => outcome.resolve(String((fault as Error & { cause?: Error }).cause ?? fault)),
  };
  return { asked, outcome: outcome.promise };
}

describe("equal-length replies that are concatenated into one string", () => {
  it("go to their calls in order", async () => {
    const { batcher, noteWrite } = batcherAnswering(concatenatedReply("onetwosix"));
    const calls = ["1", "2", "3"].map((key) => call(key));
    for (const { asked } of calls) batcher.add(asked);
    expect(await Promise.all(calls.map(({ outcome }) => outcome))).toEqual(["one", "two", "six"]);
    expect(noteWrite).toHaveBeenCalledTimes(1);
  });

  it("fail all calls if the string cannot be split evenly", async () => {
    const { batcher } = batcherAnswering(concatenatedReply("onetw"));
    const calls = ["1", "2"].map((key) => call(key));
    for (const { asked } of calls) batcher.add(asked);
    const faults = await Promise.all(calls.map(({ outcome }) => outcome));
    expect(faults).toEqual(Array(2).fill("Error: it was left out of 13 bytes"));
  });
});

it("a write that a read-only replica rejects is reported to the monitor once, and fails only its call", async () => {
  const said = "READONLY You can't write against a read only replica.";
  const { batcher, noteRefusal } = batcherAnswering([[Buffer.from("fault"), Buffer.from(said)], Buffer.from("found")]);
  const calls = ["1", "2"].map((key) => call(key));
  for (const { asked } of calls) batcher.add(asked);
  expect(await Promise.all(calls.map(({ outcome }) => outcome))).toEqual([`Refusal: ${said}`, "found"]);
  expect(noteRefusal).toHaveBeenCalledTimes(1);
});

it.each([
  ["a rejected first write", ["OOM"], true],
  ["a rejected index write", ["OOM", "1"], false],
  ["a script error", ["ERR"], false],
])("the error says whether the call is certainly not stored, after %s", async (_, fields, isNotStored) => {
  const { batcher } = batcherAnswering([["fault", ...fields].map((field) => Buffer.from(field))]);
  const error = await new Promise((fail) => batcher.add({ ...call("1").asked, fail }));
  expect(error).toMatchObject({ code: "STORE_UNAVAILABLE", isNotStored });
});

it("Begins are rejected, but Completes are still sent, while replies take almost as long as the timeout", async () => {
  const answers: ((answer: Buffer) => void)[] = [];
  const ran = { ms: 0 };
  const { batcher, sent } = batcherAnswering(() => new Promise((resolve) => answers.push(resolve)), ran);
  const asked = (script: "begin" | "complete", key: string) => {
    const { asked: one, outcome } = call(key, { script });
    batcher.add(one);
    return outcome;
  };
  const first = asked("begin", "first");
  await expect.poll(() => answers.length).toBe(1);
  ran.ms = 800;
  answers[0]?.(concatenatedReply("one"));
  expect(await first).toBe("one");
  const second = asked("begin", "second"); // no call is pending by then
  await expect.poll(() => answers.length).toBe(2);
  expect(await asked("begin", "third")).toContain("more calls are queued for shard a than it can serve in time");
  const ending = asked("complete", "fourth");
  await expect.poll(() => answers.length).toBe(3);
  for (const answer of answers) answer(concatenatedReply("one"));
  expect(await Promise.all([second, ending])).toEqual(["one", "one"]);
  expect(sent.join()).not.toContain("third");
});

describe("a call that cannot be encoded", () => {
  const broken: BatchedCall = {
    script: "begin",
    namespace: "default",
    streamKey: undefined,
    writeKey: (out) => out.text("half a call"),
    writeArguments() {
      throw new Error("cannot be packed");
    },
    settle: () => expect.unreachable(),
    fail: () => expect.unreachable(),
  };

  it("throws, and leaves no partial bytes in the batch", async () => {
    const { batcher, sent } = batcherAnswering(concatenatedReply("onetwo"));
    const calls = ["first", "second"].map((key) => call(key));
    const [first, second] = calls;
    batcher.add(first?.asked ?? broken);
    expect(() => batcher.add(broken)).toThrow("cannot be packed");
    batcher.add(second?.asked ?? broken);
    expect(await Promise.all(calls.map(({ outcome }) => outcome))).toEqual(["one", "two"]);
    expect(sent).toHaveLength(1);
    expect(sent[0]).toContain("first");
    expect(sent[0]).toContain("second");
    expect(sent[0]).not.toContain("half a call");
  });

  it("throws if it has more than 255 arguments", () => {
    const { batcher } = batcherAnswering(Buffer.from(""));
    const { asked } = call("1", { args: Array(256).fill("x") });
    expect(() => batcher.add(asked)).toThrow("256 arguments: at most 255 can be told");
  });

  it("sends a call only once more if Redis keeps reporting the last write as missing", async () => {
    const { batcher, sent } = batcherAnswering(WRITE_MISSING);
    const { asked, outcome } = call("a");
    batcher.add(asked);
    expect(await outcome).toContain("not rechecked");
    expect(sent).toHaveLength(2);
  });
});
