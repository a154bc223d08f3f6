import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { AdvanceRequest } from "../../src/api/gen/onceward/v1/AdvanceRequest.ts";
import type { BeginRequest } from "../../src/api/gen/onceward/v1/BeginRequest.ts";
import type { Ordering } from "../../src/api/gen/onceward/v1/Ordering.ts";
import { HOUR, SECOND } from "../support/commands.ts";
import type { Serving } from "./builds.ts";
import { addressOf, FINGERPRINT, FIRST, LONG_RESULT, RESULT } from "./lives.ts";
import { type Stored, tell } from "./stored.ts";

/** What a store holds, and a sidecar on it of another build than the one that wrote it. */
export interface Opened extends Stored {
  readonly serving: Serving;
  /** The result of `describeShop` in the build that wrote the store. */
  readonly shop?: object;
}

/** Whoever opens a store reads all of it as it was written, and goes on from there. */
export function storedCases(
  title: string,
  open: () => Promise<Opened>,
  moreCases: (on: () => Opened) => void = () => {},
) {
  describe(title, () => {
    let opened: Opened | undefined;
    const on = () => {
      if (opened === undefined) throw new Error("it was not opened");
      return opened;
    };
    beforeAll(async () => {
      opened = await open();
    });
    afterAll(() => opened?.serving.stop());

    it("is told as it was: every record, result, stream and lease", async () => {
      const { serving, answers } = on();
      const told = await tell(serving.client, on());
      // The current code may return more fields.
      expect(told).toMatchObject(answers);
    });
    unfinished(() => callsOn(on()));
    finished(() => callsOn(on()));
    inStreams(() => callsOn(on()));
    alone(on);
    moreCases(on);
  });
}

/** Calls as whoever has the record's last attempt makes them, or somebody else. */
function callsOn({ serving: { client }, tokens }: Opened) {
  const held = (name: string) => ({ address: addressOf(name), fencingToken: tokens[name] ?? "" });
  return {
    tokenOf: (name: string) => BigInt(tokens[name] ?? 0),
    begin: (name: string, request: BeginRequest = {}) =>
      client.begin({ address: addressOf(name), fingerprint: FINGERPRINT, attemptId: "later", ...request }),
    succeed: (name: string, result = RESULT) => client.complete({ ...held(name), kind: "SUCCEEDED", result }),
    renew: (name: string) => client.renew({ ...held(name), leaseMs: HOUR }),
    resolve: (name: string) => client.resolve({ address: addressOf(name), resolution: "RETRY", reason: "a test" }),
  };
}
type Calls = ReturnType<typeof callsOn>;

const CHECKPOINT = { name: "sent", step: "3", data: Buffer.from("to the bank") };

function unfinished(on: () => Calls): void {
  it("a running attempt is still its owner's, who goes on and completes it", async () => {
    const { begin, renew, succeed, tokenOf } = on();
    expect(await begin("running")).toMatchObject({ outcome: "IN_PROGRESS" });
    const again = await begin("running", { attemptId: FIRST });
    expect(again).toMatchObject({ outcome: "STARTED", attempt: { resumed: true, number: 1, checkpoint: CHECKPOINT } });
    expect(BigInt(again.attempt?.fencingToken ?? 0)).toBe(tokenOf("running"));
    expect(await renew("running")).toMatchObject({ outcome: "RENEWED", leaseMs: String(HOUR) });
    expect(await succeed("running")).toMatchObject({ outcome: "STORED", late: false, restored: false });
    expect(await begin("running")).toMatchObject({ outcome: "REPLAY", record: { result: RESULT } });
  });

  it("a request is known again, however it was told", async () => {
    const { begin } = on();
    const json = ' { "items": [1, 2.0], "amount": 1e2 }';
    expect(await begin("known by its JSON", { fingerprint: { json } })).toMatchObject({ outcome: "IN_PROGRESS" });
    expect(await begin("known by its JSON", { fingerprint: { json: "{}" } })).toMatchObject({ outcome: "MISMATCH" });
    expect(await begin("known by its digest")).toMatchObject({ outcome: "IN_PROGRESS" });
  });

  it("a lapsed attempt is taken over, under a higher token, where it had got to", async () => {
    const { begin, succeed, tokenOf } = on();
    const { attempt } = await begin("lapsed", { lapsePolicy: "TAKE_OVER" });
    expect(attempt).toMatchObject({ takeover: true, maybeExecuted: true, number: 2, checkpoint: CHECKPOINT });
    expect(BigInt(attempt?.fencingToken ?? 0)).toBeGreaterThan(tokenOf("lapsed"));
    expect(await succeed("lapsed")).toMatchObject({ outcome: "FENCED" });
  });

  it.each(["held", "dead-lettered"])("what is %s waits for an operator, and then may start", async (name) => {
    const { begin, resolve } = on();
    expect(await begin(name)).toMatchObject({ outcome: "UNRESOLVED" });
    expect(await resolve(name)).toMatchObject({ outcome: "RESOLVED" });
    expect(await begin(name)).toMatchObject({ outcome: "STARTED" });
  });

  it("a retry starts when its back-off is over, and not before", async () => {
    const { begin } = on();
    expect(await begin("backing off")).toMatchObject({ outcome: "BACKING_OFF" });
    expect(await begin("retryable")).toMatchObject({
      outcome: "STARTED",
      attempt: { number: 2, checkpoint: CHECKPOINT },
    });
    expect(await begin("released")).toMatchObject({ outcome: "STARTED", attempt: { number: 1, maybeExecuted: false } });
  });

  it("what was forgotten may start anew, and its last attempt stays fenced", async () => {
    const { begin, renew, tokenOf } = on();
    expect(await renew("forgotten")).toMatchObject({ outcome: "FENCED" });
    const { outcome, attempt } = await begin("forgotten");
    expect(outcome).toBe("STARTED");
    expect(BigInt(attempt?.fencingToken ?? 0)).toBeGreaterThan(tokenOf("forgotten"));
  });
}

function finished(on: () => Calls): void {
  it.each([
    ["succeeded", RESULT],
    ["succeeded at length", LONG_RESULT],
  ])("what %s is replayed, and known by its fingerprint and its result", async (name, result) => {
    const { begin, succeed } = on();
    expect(await begin(name)).toMatchObject({ outcome: "REPLAY", record: { state: "SUCCEEDED", result } });
    expect(await begin(name, { fingerprint: { payload: Buffer.from("{}") } })).toMatchObject({ outcome: "MISMATCH" });
    expect(await succeed(name, result)).toMatchObject({ outcome: "ALREADY_STORED", resultDiffers: false });
    expect(await succeed(name, { ...result, reference: "" })).toMatchObject({ resultDiffers: true });
  });
}

function inStreams(on: () => Calls): void {
  const strict = (sequence: number) => ({ ordering: { mode: "STRICT_NEXT", sequence } }) as const;

  it("an attempt that runs in a stream keeps its place, and the next one follows it", async () => {
    const { begin, succeed } = on();
    expect(await begin("strict/3", strict(3))).toMatchObject({ outcome: "GAP", expectedSequence: "2" });
    expect(await succeed("strict/2")).toMatchObject({ outcome: "STORED" });
    expect(await begin("strict/3", strict(3))).toMatchObject({ outcome: "STARTED" });
    expect(await begin("strict/another 1", strict(1))).toMatchObject({ outcome: "STALE", expectedSequence: "3" });
  });

  it("a place whose attempt lapsed, or is to be retried, is its own record's to take", async () => {
    const { begin } = on();
    const first = { ordering: { ...strict(1).ordering, epoch: 3 } };
    expect(await begin("lapsed/another 1", first)).toMatchObject({ outcome: "CONFLICT" });
    expect(await begin("lapsed/1", { lapsePolicy: "TAKE_OVER" })).toMatchObject({
      outcome: "STARTED",
      attempt: { takeover: true },
    });
    expect(await begin("skipping/2")).toMatchObject({ outcome: "STARTED", attempt: { number: 2 } });
    expect(await begin("blocked/2", strict(2))).toMatchObject({ outcome: "GAP", expectedSequence: "1" });
  });

  it("a stream of another mode stands where it stood", async () => {
    const { begin } = on();
    const outcomeAt = async (name: string, ordering: Ordering) => (await begin(name, { ordering })).outcome;
    expect(await outcomeAt("monotonic/other", { mode: "MONOTONIC", sequence: 10 })).toBe("STALE");
    expect(await outcomeAt("monotonic/next", { mode: "MONOTONIC", sequence: 11 })).toBe("STARTED");
    const last = { mode: "LAST_WRITE_WINS", sequence: 5 } as const;
    expect(await outcomeAt("last write wins/other", { ...last, tiebreak: 2 })).toBe("STALE");
    expect(await outcomeAt("last write wins/next", { ...last, tiebreak: 3 })).toBe("STARTED");
    expect(await outcomeAt("exact/other", { mode: "EXACT", sequence: 0 })).toBe("CONFLICT");
    expect(await outcomeAt("exact/next", { mode: "EXACT", sequence: 1 })).toBe("STARTED");
  });
}

function alone(on: () => Opened): void {
  it("a stream without records goes on from its last place", async () => {
    const advance = async (stream: string, sequence: number, more: AdvanceRequest = {}) =>
      (await on().serving.client.advance({ stream, mode: "STRICT_NEXT", sequence, ...more })).outcome;
    expect(await advance("advanced", 2, { attemptId: "advance-2" })).toBe("ADVANCED");
    expect(await advance("advanced", 2, { attemptId: "another" })).toBe("DUPLICATE");
    expect(await advance("advanced", 3)).toBe("ADVANCED");
    expect(await advance("reset", 8, { epoch: 1 })).toBe("FENCED");
    expect(await advance("reset", 8, { epoch: 2 })).toBe("ADVANCED");
  });

  it("a lease is still its holder's, and another's under a higher token when it is given back", async () => {
    const { serving, leases } = on();
    const { client } = serving;
    const mine = { resource: "held", ...leases.held };
    expect(await client.acquire({ resource: "held", attemptId: "another" })).toMatchObject({ outcome: "BUSY" });
    expect(await client.renewLease({ ...mine, ttlMs: 10 * SECOND })).toMatchObject({ outcome: "RENEWED" });
    expect(await client.releaseLease(mine)).toMatchObject({ outcome: "RELEASED" });
    const { outcome, fencingToken } = await client.acquire({ resource: "held", attemptId: "another" });
    expect(outcome).toBe("ACQUIRED");
    expect(BigInt(fencingToken)).toBeGreaterThan(BigInt(mine.fencingToken ?? 0));
    expect(await client.checkFence(mine)).toMatchObject({ outcome: "STALE" });
  });

  it("a lease that was taken away stays lost", async () => {
    const { serving, leases } = on();
    const mine = { resource: "taken away", ...leases["taken away"] };
    expect(await serving.client.renewLease(mine)).toMatchObject({ outcome: "LOST" });
    expect(await serving.client.checkFence(mine)).toMatchObject({ outcome: "STALE" });
  });
}
