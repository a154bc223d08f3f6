import { describe, expect, it } from "vitest";
import { HIGHEST_TOKEN, LEASE, MINUTE, RETENTION, result } from "../support/commands.ts";
import { plain } from "../support/plain.ts";
import { reach, type Situation } from "../support/situations.ts";
import { bodyOf, narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// A completion is a Complete call. It is "final" if it reports success or a permanent failure, and "retryable" if it
// reports a failure that may be retried. It is "late" if the attempt's lease had already ended. It is "fenced" if its
// token is rejected. It "restores" a record if the store has lost the attempt and stores the result anyway. In titles,
// "record: …" is the record's situation before the call.

/** Complete of an existing record. `loss.cases.ts` covers missing records. */
export function completeCases(on: () => Harness): void {
  describe("a final completion with the current token", () => final(on));
  describe("a retryable completion with the current token", () => retryable(on));
  describe("a second final completion of a finished record", () => repeatedCompletionCases(on));
  describe("a completion with a token below the record's token", () => lowerTokenCases(on));
  describe("a completion with a token above the record's token", () => higherTokenCases(on));
}

const UNFINISHED: readonly (readonly [Situation, { readonly late: boolean }])[] = [
  ["with a live lease", { late: false }],
  ["with a lapsed lease", { late: true }],
  ["backing off", { late: true }],
  ["released", { late: true }],
  ["resolved to be retried", { late: true }],
  ["dead-lettered after a lapse", { late: true }],
  ["dead-lettered after a failure", { late: true }],
];
const FINISHED: readonly Situation[] = ["succeeded", "failed", "succeeded, its body gone", "resolved as succeeded"];

function final(on: () => Harness): void {
  for (const kind of ["succeeded", "failed"] as const) {
    it.each(UNFINISHED)(`is stored as ${kind} (record: %s, %o)`, async (situation, { late }) => {
      const subject = await reach(on(), situation);
      const before = await subject.read();
      const parts = { kind, result: result({ body: Buffer.from("receipt 7") }), error: "as told" };
      const outcome = await subject.finish(subject.token, parts);
      expect(outcome).toMatchObject({ late, restored: false });
      expect(outcome.record).toMatchObject({
        ...{ state: kind, token: subject.token, finishedAt: outcome.now, updatedAt: outcome.now, lastError: "as told" },
        ...{ address: subject.at, attempts: before.attempts, createdAt: before.createdAt, owner: before.owner },
      });
      const replay = narrow("replay", await subject.begin());
      expect(replay.record).toMatchObject({ state: kind, token: subject.token });
      expect(bodyOf(replay)).toBe("receipt 7");
    });
  }

  const FINGERPRINT = { algorithm: "sha256", digest: Buffer.alloc(32, 1) };
  const TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  it.each([
    { what: "with minimal fields", begun: { owner: "" }, ended: { result: undefined } },
    { what: "with a separately stored body", begun: {}, ended: { result: result({ body: Buffer.alloc(5000, 7) }) } },
    {
      what: "with every field set",
      begun: { fingerprints: [FINGERPRINT], traceparent: TRACE, owner: "Jürgen", retentionMs: 3 * MINUTE },
      ended: { result: result({ contentType: "text/plain", metadata: { a: "1" }, reference: "s3://b" }), error: "é" },
    },
  ])("returns the same record that a later read returns, $what", async ({ begun, ended }) => {
    const subject = subjectOf(on());
    const { record } = await subject.start(begun);
    await subject.begin(begun); // a duplicate is counted
    const outcome = await subject.finish(record.token, { kind: "failed", ...ended });
    expect(plain(outcome.record)).toEqual(plain(await subject.read()));
  });

  it("is not late in the lease's last millisecond, and is late one millisecond after that", async () => {
    const [early, overdue] = [await reach(on(), "with a live lease"), await reach(on(), "with a live lease")];
    await on().advance(LEASE - 1);
    expect(await early.finish(early.token)).toMatchObject({ late: false });
    await on().advance(1);
    expect(await overdue.finish(overdue.token)).toMatchObject({ late: true });
  });

  it("keeps an earlier attempt's error if it reports no error itself, and deletes the checkpoint", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.fail(subject.token, { error: "gateway busy", jitter: 0 });
    const second = await subject.start();
    await subject.checkpoint(second.record.token, { name: "sent", step: 2n ** 64n - 1n, data: Buffer.from("half") });
    await subject.finish(second.record.token, { error: "" });
    const record = await subject.read();
    expect(record).toMatchObject({ state: "succeeded", lastError: "gateway busy" });
    expect(record).not.toHaveProperty("checkpoint");
  });

  it("keeps the fingerprint, so that a different payload is still a mismatch", async () => {
    const fingerprint = { algorithm: "sha256", digest: Buffer.alloc(32, 1) };
    const subject = await reach(on(), "with a live lease", { fingerprints: [fingerprint] });
    await subject.finish(subject.token);
    expect((await subject.begin({ fingerprints: [{ ...fingerprint, digest: Buffer.alloc(32, 2) }] })).kind).toBe(
      "mismatch",
    );
    expect((await subject.begin({ fingerprints: [fingerprint] })).kind).toBe("replay");
  });
}

function retryable(on: () => Harness): void {
  it.each([
    ["with a live lease", { late: false }],
    ["with a lapsed lease", { late: true }],
  ] as const)("is stored (record: %s, %o)", async (situation, { late }) => {
    const subject = await reach(on(), situation);
    await subject.checkpoint(subject.token, { name: "sent" });
    await on().advance(late ? LEASE : 0);
    const outcome = await subject.fail(subject.token, { error: "busy", retryAfterMs: MINUTE });
    expect(outcome).toMatchObject({ late, restored: false });
    expect(outcome.record).toMatchObject({
      ...{ state: "retryable", endedBy: "retryable", retryAt: outcome.now + MINUTE, attempts: 1, lastError: "busy" },
      ...{ token: subject.token, checkpoint: { name: "sent" } },
    });
    expect(await subject.state()).toBe("retryable");
  });

  it.each([
    ["backing off", { differs: false }],
    ["dead-lettered after a failure", { differs: false }],
    ["released", { differs: true }],
    ["resolved to be retried", { differs: true }],
    ["dead-lettered after a lapse", { differs: true }],
    ["succeeded", { differs: true }],
    ["failed", { differs: true }],
    ["succeeded, its body gone", { differs: true }],
    ["resolved as succeeded", { differs: true }],
  ] as const)("returns already_stored and changes nothing (record: %s, %o)", async (situation, { differs }) => {
    const subject = await reach(on(), situation);
    const before = await subject.snapshot();
    const outcome = await subject.complete(subject.token, { kind: "retryable", error: "again", retryAfterMs: 5 });
    expect(outcome).toMatchObject({ kind: "already_stored", differs, record: { token: subject.token } });
    expect(await subject.snapshot()).toEqual(before);
  });

  it("does not store a result, even if the call includes one", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.fail(subject.token, { result: result({ body: Buffer.from("half") }) });
    expect(await subject.read()).not.toHaveProperty("result");
  });

  it("can be followed by a success of the same attempt, but only until another attempt starts", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.fail(subject.token, { jitter: 0 });
    expect(await subject.finish(subject.token)).toMatchObject({ late: true });
    const other = await reach(on(), "with a live lease");
    await other.fail(other.token, { jitter: 0 });
    await other.start();
    expect((await other.complete(other.token)).kind).toBe("fenced");
  });
}

function repeatedCompletionCases(on: () => Harness): void {
  it.each(["succeeded", "failed"] as const)("returns already_stored if it repeats the first: %s", async (kind) => {
    const subject = await reach(on(), "with a live lease");
    const parts = { kind, error: "", result: result({ body: Buffer.from("r"), metadata: { a: "1", b: "2" } }) };
    await subject.finish(subject.token, parts);
    const before = await subject.snapshot();
    const reordered = { ...parts, result: result({ body: Buffer.from("r"), metadata: { b: "2", a: "1" } }) };
    const outcome = await subject.complete(subject.token, reordered);
    expect(outcome).toMatchObject({ kind: "already_stored", differs: false });
    expect(await subject.snapshot()).toEqual(before);
  });

  const kept = { body: Buffer.from("one"), contentType: "text/plain", metadata: { a: "1" }, reference: "s3://b/1" };
  it.each([
    ["body", { ...kept, body: Buffer.from("two") }],
    ["length of body", { ...kept, body: Buffer.from("one ") }],
    ["content type", { ...kept, contentType: "text/html" }],
    ["metadata value", { ...kept, metadata: { a: "2" } }],
    ["metadata name", { ...kept, metadata: { b: "1" } }],
    ["an extra metadata entry", { ...kept, metadata: { a: "1", b: "" } }],
    ["missing metadata", { ...kept, metadata: {} }],
    ["reference", { ...kept, reference: "s3://b/2" }],
  ])("is reported as different and leaves the first result, if the results differ in: %s", async (_what, other) => {
    const subject = await reach(on(), "with a live lease");
    await subject.finish(subject.token, { result: result(kept) });
    const before = await subject.snapshot();
    const outcome = await subject.complete(subject.token, { result: result(other) });
    expect(outcome).toMatchObject({ kind: "already_stored", differs: true, record: { state: "succeeded" } });
    expect(bodyOf(narrow("already_stored", outcome))).toBe("one");
    expect(await subject.snapshot()).toEqual(before);
  });

  it.each([
    ["with a result, then without", result(), undefined],
    ["without a result, then with", undefined, result()],
    ["without a result, then with an empty one", undefined, result({ body: Buffer.alloc(0) })],
  ])("is reported as different if only one of the two completions has a result: %s", async (_what, one, other) => {
    const subject = await reach(on(), "with a live lease");
    await subject.finish(subject.token, { result: one });
    const outcome = await subject.complete(subject.token, { result: other });
    expect(outcome).toMatchObject({ kind: "already_stored", differs: true });
    expect(await subject.complete(subject.token, { result: one })).toMatchObject({ differs: false });
  });

  it.each([
    ["succeeded", "failed"],
    ["failed", "succeeded"],
  ] as const)("is reported as different if the attempt reports %s, then %s", async (one, other) => {
    const subject = await reach(on(), "with a live lease");
    await subject.finish(subject.token, { kind: one });
    const outcome = await subject.complete(subject.token, { kind: other });
    expect(outcome).toMatchObject({ kind: "already_stored", differs: true, record: { state: one } });
  });

  it("is not reported as different if only its error message differs from the first", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.finish(subject.token, { kind: "failed", error: "declined" });
    const outcome = await subject.complete(subject.token, { kind: "failed", error: "declined, it says" });
    expect(outcome).toMatchObject({ kind: "already_stored", differs: false, record: { lastError: "declined" } });
  });

  it("leaves the result that an operator stored with Resolve, and reports whether it differs", async () => {
    const subject = await reach(on(), "resolved as succeeded");
    expect(await subject.complete(subject.token)).toMatchObject({ kind: "already_stored", differs: false });
    const other = result({ body: Buffer.from("what really happened") });
    const outcome = narrow("already_stored", await subject.complete(subject.token, { result: other }));
    expect(outcome.differs).toBe(true);
    expect(bodyOf(outcome)).toBe("done");
  });
}

function lowerTokenCases(on: () => Harness): void {
  const situations = [...UNFINISHED.map(([situation]) => situation), ...FINISHED, "forgotten"] as const;
  for (const kind of ["succeeded", "failed", "retryable"] as const) {
    it.each(situations)(`is fenced and writes nothing: ${kind} (record: %s)`, async (situation) => {
      const subject = await reach(on(), situation);
      const before = await subject.snapshot();
      const outcome = narrow("fenced", await subject.complete(subject.token - 1n, { kind }));
      expect(outcome.record.token).toBeGreaterThanOrEqual(subject.token);
      expect((await subject.complete(1n, { kind })).kind).toBe("fenced");
      expect(await subject.snapshot()).toEqual(before);
    });
  }

  it("is fenced, and returns the result of the attempt that took over", async () => {
    const subject = await reach(on(), "with a lapsed lease");
    const second = await subject.start();
    await subject.finish(second.record.token, { result: result({ body: Buffer.from("by the second") }) });
    const outcome = narrow("fenced", await subject.complete(subject.token));
    expect(bodyOf(outcome)).toBe("by the second");
  });
}

function higherTokenCases(on: () => Harness): void {
  it.each(FINISHED)("is fenced and writes nothing (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    await on().advance(1);
    const before = await subject.snapshot();
    expect((await subject.complete(subject.token + 1n)).kind).toBe("fenced");
    expect((await subject.complete(HIGHEST_TOKEN, { kind: "retryable" })).kind).toBe("fenced");
    expect(await subject.snapshot()).toEqual(before);
  });

  const unfinished = UNFINISHED.map(([situation]) => situation);
  it.each(unfinished)("returns not_found and changes nothing (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    await on().advance(1);
    const before = await subject.snapshot();
    expect(await subject.complete(subject.token + 1n)).toEqual({ kind: "not_found" });
    expect(await subject.snapshot()).toEqual(before);
  });

  it.each(unfinished)("restores the record after a known data loss (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    await on().advance(1);
    await on().noticeLoss(0);
    const kept = result({ body: Buffer.from("by the lost takeover") });
    const outcome = await subject.finish(subject.token + 1n, { result: kept });
    expect(outcome).toMatchObject({ late: false, restored: true, record: { token: subject.token + 1n, attempts: 1 } });
    expect(bodyOf(narrow("replay", await subject.begin()))).toBe("by the lost takeover");
    expect((await subject.complete(subject.token)).kind).toBe("fenced");
  });

  // "Too new" means that its token was issued after the period of the known data loss.
  it.each(unfinished)("is not restored after a loss if it is retryable or too new (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    await on().advance(1);
    await on().noticeLoss(0);
    const before = await subject.snapshot();
    expect((await subject.complete(subject.token + 1n, { kind: "retryable" })).kind).toBe("not_found");
    expect((await subject.complete(HIGHEST_TOKEN)).kind).toBe("not_found");
    expect(await subject.snapshot()).toEqual(before);
  });

  it("drops the earlier attempt's fingerprint, owner and checkpoint when it restores the record", async () => {
    const subject = subjectOf(on());
    const first = await subject.start({
      fingerprints: [{ algorithm: "sha256", digest: Buffer.alloc(32, 7) }],
    });
    await subject.checkpoint(first.record.token);
    await on().advance(1);
    await on().noticeLoss(0);
    await subject.finish(first.record.token + 1n);
    const record = await subject.read();
    expect(record).toMatchObject({ state: "succeeded", fingerprint: undefined, owner: "", maybeExecuted: false });
    expect(record).not.toHaveProperty("checkpoint");
    expect(record.expiresAt).toBe(record.updatedAt + RETENTION.tombstone);
  });
}
