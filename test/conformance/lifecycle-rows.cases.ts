import { describe, expect, it } from "vitest";
import { fingerprint, result } from "../support/commands.ts";
import { type DecisionRow, decisionRows, inWords, wordsIn } from "../support/decision-rows.ts";
import { reach, type Situation } from "../support/situations.ts";
import type { Subject } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// Each generated title has the form "row name: expected outcome (record: situation before the call)". The row names are
// those of the decision tables in docs/reference/lifecycle.md.

const PAGE = "docs/reference/lifecycle.md";

type Reached = Awaited<ReturnType<typeof reach>>;
/** `column` is the heading of the outcome column under test, for tables that have several. */
type Call = (subject: Reached, column: string) => Promise<{ readonly kind: string }>;

/** One way to reach a row: a record's situation, and the call made in it. */
interface Way {
  readonly is: Situation;
  readonly call: Call;
  /** The arguments of the first Begin. */
  readonly begun: Parameters<Subject["start"]>[0];
}

/** The same call in several situations. */
function given(situations: readonly Situation[], call: Call, begun: Way["begun"] = {}): readonly Way[] {
  return situations.map((is) => ({ is, call, begun }));
}

const FIRST_REQUEST = { fingerprints: [fingerprint("A")] };
const OTHER_REQUEST = { fingerprints: [fingerprint("B")] };
const OTHER_RESULT = { result: result({ body: Buffer.from("another") }) };

const ABSENT = ["never begun", "expired", "lost"] as const;
const FINISHED = ["succeeded", "failed", "resolved as succeeded"] as const;
const DEAD_LETTERED = ["dead-lettered after a lapse", "dead-lettered after a failure"] as const;
const ENDED = [...FINISHED, ...DEAD_LETTERED, "backing off", "resolved to be retried"] as const;
const TOKEN_OUTDATED = ["taken over", "finished by the next attempt", "forgotten"] as const;

const begin =
  (parts: Parameters<Subject["begin"]>[0] = {}): Call =>
  (subject) =>
    subject.begin(parts);
const complete =
  (parts: Parameters<Subject["complete"]>[1] = {}): Call =>
  (subject) =>
    subject.complete(subject.token, parts);
const retryable = complete({ kind: "retryable" });
const renew: Call = (subject, column) =>
  column === "Renew" ? subject.renew(subject.token) : subject.checkpoint(subject.token);
const release: Call = (subject) => subject.release(subject.token);
const resolve =
  (parts: Parameters<Subject["resolve"]>[0] = {}): Call =>
  (subject) =>
    subject.resolve({ token: subject.token, ...parts });

const BEGIN: Readonly<Record<string, readonly Way[]>> = {
  "begin-new": given([...ABSENT, "forgotten"], begin(OTHER_REQUEST), FIRST_REQUEST),
  "begin-corrected": given(["released"], begin(OTHER_REQUEST), FIRST_REQUEST),
  "begin-mismatch": given(["with a live lease", "with a lapsed lease", ...ENDED], begin(OTHER_REQUEST), FIRST_REQUEST),
  "begin-body-gone": given(["succeeded, its body gone"], begin()),
  "begin-finished": given(FINISHED, begin()),
  "begin-repeated": given(["with a live lease"], begin({ attemptId: "mine" }), { attemptId: "mine" }),
  "begin-running": given(["with a live lease"], begin({ maxAttempts: 1, lapsePolicy: "hold" })),
  "begin-dead-lettered": given(DEAD_LETTERED, begin()),
  "begin-out-of-attempts": [
    ...given(["with a lapsed lease"], begin({ maxAttempts: 1, lapsePolicy: "hold" })),
    ...given(["backing off"], begin({ maxAttempts: 1 })),
  ],
  "begin-lapsed-hold": [
    ...given(["with a lapsed lease"], begin({ lapsePolicy: "hold" })),
    ...given(["with a lapsed lease"], begin(), { lapsePolicy: "hold" }),
  ],
  "begin-out-of-time": given(["with a lapsed lease"], begin({ retryWindowMs: 1 })),
  "begin-lapsed": given(["with a lapsed lease"], begin()),
  "begin-backing-off": given(["backing off"], begin()),
  "begin-again": given(["released", "resolved to be retried"], begin(FIRST_REQUEST), FIRST_REQUEST),
};

const COMPLETE: Readonly<Record<string, readonly Way[]>> = {
  "complete-in-time": [
    ...given(["with a live lease"], complete()),
    ...given(["with a live lease"], complete({ kind: "failed" })),
  ],
  "complete-late": given(["with a lapsed lease"], complete()),
  "complete-after-end": given(["released", "backing off", "resolved to be retried", ...DEAD_LETTERED], complete()),
  "complete-repeated": given(["succeeded", "succeeded, its body gone", "resolved as succeeded"], complete()),
  "complete-differs": [
    ...given(["succeeded", "resolved as succeeded"], complete(OTHER_RESULT)),
    ...given(["failed"], complete()),
  ],
  "complete-fenced": given([...TOKEN_OUTDATED.slice(0, 2), "lost, and finished by the attempt before"], complete()),
  "complete-forgotten": given(["forgotten"], complete()),
  "complete-restored": given(["lost"], complete()),
  "complete-unknown": given(["never begun", "expired", "gone without a trace"], complete()),
  "retryable-in-time": given(["with a live lease"], retryable),
  "retryable-late": given(["with a lapsed lease"], retryable),
  "retryable-repeated": given(["backing off", "dead-lettered after a failure"], retryable),
  "retryable-differs": given(
    [...FINISHED, "released", "resolved to be retried", "dead-lettered after a lapse"],
    retryable,
  ),
  "retryable-fenced": given(TOKEN_OUTDATED, retryable),
  "retryable-unknown": given(ABSENT, retryable),
};

const WHILE_RUNNING: Readonly<Record<string, readonly Way[]>> = {
  "renew-in-time": given(["with a live lease"], renew),
  "renew-late": given(["with a lapsed lease"], renew),
  "renew-older-step": given(["past its second checkpoint"], (subject) =>
    subject.checkpoint(subject.token, { step: 1n }),
  ),
  "renew-ended": given([...ENDED, "released"], renew),
  "renew-fenced": given(TOKEN_OUTDATED, renew),
  "renew-unknown": given(ABSENT, renew),
  "release-running": given(["with a live lease", "with a lapsed lease"], release),
  "release-repeated": given(["released"], release),
  "release-ended": given(ENDED, release),
  "release-fenced": given(TOKEN_OUTDATED, release),
  "release-unknown": given(ABSENT, release),
};

const OPERATOR: Readonly<Record<string, readonly Way[]>> = {
  "resolve-unknown": given([...ABSENT, "forgotten"], resolve()),
  "resolve-finished": given(FINISHED, resolve({ resolution: "failed" })),
  "resolve-changed": given(["taken over"], resolve()),
  "resolve-running": given(["with a live lease"], resolve()),
  "resolve-idle": (["succeeded", "failed", "retry"] as const).flatMap((resolution) =>
    given(["with a lapsed lease", "backing off", ...DEAD_LETTERED], resolve({ resolution })),
  ),
  "forget-unknown": given([...ABSENT, "forgotten"], (subject) => subject.forget()),
  "forget-changed": [
    ...given(["taken over"], (subject) => subject.forget({ token: subject.token })),
    ...given(["succeeded"], (subject) => subject.forget({ token: subject.token, onlyUnfinished: true })),
  ],
  "forget-any": given(["with a live lease", "with a lapsed lease", ...ENDED], (subject) => subject.forget()),
};

const WAYS = { ...BEGIN, ...COMPLETE, ...WHILE_RUNNING, ...OPERATOR };

/** Checks every row of the page's decision tables: the call's outcome, and what it stores. */
export function lifecycleRowCases(on: () => Harness): void {
  describe(PAGE, () => {
    const rows = decisionRows(PAGE);
    it("has a test for each row of its decision tables, and a row for each test", () => {
      expect(rows.map(({ name }) => name).sort()).toEqual(Object.keys(WAYS).sort());
    });
    for (const row of rows) rowCases(on, row, WAYS[row.name as keyof typeof WAYS] ?? []);
  });
}

/** `answers` are the row's expected outcomes by column, and `leaves` is its cell that says what the call stores. */
function rowCases(on: () => Harness, { name, answers, leaves }: DecisionRow, ways: readonly Way[]): void {
  const [stored = ""] = leaves.split(":");
  const states = stored === "no record" ? ["ABSENT"] : wordsIn(stored);
  for (const [column, words] of answers) {
    const prefix = column === "Outcome" ? "" : `${column} `;
    it.each(ways)(`${name}: ${prefix}${words.join(", ")} (record: $is)`, async ({ is, call, begun }) => {
      const subject = await reach(on(), is, begun);
      await on().advance(1); // a renewal at the same timestamp would change nothing
      const before = await subject.snapshot();
      expect(inWords(await call(subject, column))).toEqual(words);
      const after = await subject.snapshot();
      if (stored === "nothing") return expect(after).toEqual(before);
      expect(after).not.toEqual(before);
      expect(states).toContain((await subject.state())?.toUpperCase());
    });
  }
}
