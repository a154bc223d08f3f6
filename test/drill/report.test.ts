import { describe, expect, it } from "vitest";
import { conclude } from "../../src/cli/commands/drill/conclusion.ts";
import { type DrillOptions, readPlan } from "../../src/cli/commands/drill/options.ts";
import { drillReport } from "../../src/cli/commands/drill/report.ts";
import { FirstWords } from "../../src/drill/first-word.ts";
import type { Verdict } from "../../src/drill/plan.ts";

describe("the last line", () => {
  const STEP = { dependency: "db", reply: 1, follows: 0, word: "COMMIT", isHttp: false, opensConnection: false };
  const RELAYED = { start: "true", dependency: ["db=127.0.0.1:1"] };
  const HELD = "Still held: 2 keys, 1 of them after the effect.";
  const PASSED = "PASSED: nothing was duplicated, lost or wrong in 1 case.";

  it.each<[Partial<DrillOptions>, string[], string]>([
    [RELAYED, ["once 1"], PASSED],
    [{}, ["once 1"], `${PASSED} No crash was tested.`],
    [{ ...RELAYED, only: ["lost-reply"] }, ["once 1"], `${PASSED} No crash was tested.`],
    [{ start: "true" }, ["once 1"], `${PASSED} The crashes were only timed, so they may have missed a step.`],
    [RELAYED, ["once 1", "not-reached 1"], `${PASSED} Not reached: 1.`],
    [RELAYED, ["held 0", "held 1"], `INCONCLUSIVE: no duplicate within 45s in 2 cases. ${HELD}`],
    [
      { ...RELAYED, failOnHeld: true },
      ["held 0", "held 1"],
      `FAILED (--fail-on-held): no duplicate within 45s in 2 cases. ${HELD}`,
    ],
    [
      RELAYED,
      ["blocked 0", "held 0", "held 1"],
      `FAILED: 1 of 3 cases were duplicated, lost, wrong or blocked. ${HELD}`,
    ],
  ])("with %j and %j", async (options, outcomes, line) => {
    const defaults = { request: "POST", count: "true", settle: 45_000, timeout: 1, startTimeout: 1 };
    const plan = await readPlan("http://127.0.0.1:1/", { ...defaults, ...options });
    const cases = outcomes.map((outcome) => {
      const [verdict, effects] = outcome.split(" ") as [Verdict, string];
      return {
        scenario: "crash",
        step: 1,
        key: "k",
        effects: Number(effects),
        verdict,
        action: "",
        observed: "",
      } as const;
    });
    expect(conclude(plan, { cases, steps: plan.dependencies.map(() => STEP), notes: [] }).text).toBe(line);
  });
});

it("the last line names a dependency whose commands could not be read", async () => {
  const options = { request: "POST", count: "true", start: "true", settle: 1, timeout: 1, startTimeout: 1 };
  const plan = await readPlan("http://127.0.0.1:1/", options);
  const step = { reply: 1, follows: 0, isHttp: false, opensConnection: false };
  const steps = [
    { ...step, dependency: "db", word: undefined },
    { ...step, dependency: "redis", word: undefined },
    { ...step, dependency: "redis", word: "SET" },
  ];
  expect(conclude(plan, { cases: [], steps, notes: [] }).text).toMatch(
    /\. The steps of db were matched only by number\.$/,
  );
});

it.each<[Partial<DrillOptions>, string]>([
  [{}, "No error reply was tested: run again with --only error-reply."],
  [{ only: ["crash", "error-reply"] }, "Not plain HTTP/1, so without error replies: db."],
])("the last line of a run with an HTTP step and %j says which errors are untested", async (only, remark) => {
  const options = { request: "POST", count: "true", start: "true", settle: 1, timeout: 1, startTimeout: 1 };
  const plan = await readPlan("http://127.0.0.1:1/", { ...options, dependency: ["db=127.0.0.1:1"], ...only });
  const step = { reply: 1, follows: 0, opensConnection: false };
  const steps = [
    { ...step, dependency: "db", word: "DELETE", isHttp: false },
    { ...step, dependency: "provider", word: "POST", isHttp: true },
  ];
  expect(conclude(plan, { cases: [], steps, notes: [] }).text).toBe(
    `PASSED: nothing was duplicated, lost or wrong in 0 cases. ${remark}`,
  );
});

it.each([
  ["error-reply", "duplicated", "Respond to a provider's error with 502"],
  ["error-reply", "duplicated", "the same idempotency key in every retry"],
  ["error-reply", "lost", "throw a failure that its SDK returns"],
  ["crash", "wrong", "check inside inTx"],
] as const)("the report names the fix for %s: %s", async (scenario, verdict, fix) => {
  const options = { request: "POST", count: "true", start: "true", settle: 1, timeout: 1, startTimeout: 1 };
  const plan = await readPlan("http://127.0.0.1:1/", { ...options, dependency: ["db=127.0.0.1:1"] });
  const cases = [{ scenario, verdict, step: 1, key: "k", effects: 1, action: "", observed: "" }];
  const report = drillReport(plan, { cases, steps: [], notes: [] });
  expect(report).toContain(fix);
  expect(report).toMatch(/skipped.*needs --only error-reply/);
});

describe("a step's name", () => {
  const postgres = (type: string, text: string) => `${type}\0\0\0${String.fromCharCode(text.length + 4)}${text}`;
  const mysql = (sequence: number, text: string) => `${String.fromCharCode(text.length, 0, 0, sequence)}${text}`;
  const wordsOf = (...requests: string[]) => {
    const words = new FirstWords();
    return requests.map((request) => words.of(Buffer.from(request, "latin1")));
  };

  it.each([
    ["COMMIT", postgres("Q", "commit\0")],
    ["SELECT", postgres("Q", `${"SELECT 'secret'".padEnd(60)}\0`)], // its length is the letter A
    ["INSERT", postgres("P", "stmtcache_ab\0/* user=secret */ -- name: Pay\n INSERT INTO t VALUES ($1)\0\0\0")],
    ["UPDATE", mysql(0, "\x03UPDATE t SET a = 'secret'")],
    ["BEGIN", mysql(0, "\x03\0\x01BEGIN")],
    ["AUTH", "*2\r\n$4\r\nauth\r\n$6\r\nsecret\r\n"],
    ["POST", "POST /secret HTTP/1.1\r\n"],
  ])("is %s", (word, request) => {
    expect(wordsOf(request)).toEqual([word]);
  });

  it("is not the start of an HTTP body", () => {
    const head = "POST / HTTP/1.1\r\nExpect: 100-continue\r\n\r\n";
    expect(wordsOf(head, "SECRET text", head)).toEqual(["POST", undefined, "POST"]);
  });

  it("is that of the prepared statement that it runs", () => {
    const [parse, bind] = [postgres("P", "s1\0DELETE FROM t\0\0\0"), postgres("B", "\0s1\0\0\0secret")];
    expect(wordsOf(bind, parse, bind)).toEqual([undefined, "DELETE", "DELETE"]);
  });

  it("is PREPARE if the statement is prepared but not run", () => {
    const [parse, bind] = [postgres("P", "s1\0DELETE FROM t\0\0\0"), postgres("B", "\0s1\0\0\0\0\0\0\0")];
    const [execute, sync, flush] = [postgres("E", "\0\0\0\0\0"), postgres("S", ""), postgres("H", "")];
    const requests = [parse + sync, bind + execute + sync, parse + flush, parse + bind + execute + sync];
    expect(wordsOf(...requests)).toEqual(["PREPARE", "DELETE", "PREPARE", "DELETE"]);
  });

  it.each([
    ["a PostgreSQL password", postgres("p", "secret\0")],
    ["a PostgreSQL login", "\0\0\0\x15\0\x03\0\0user\0secret\0\0"],
    ["a MySQL password", mysql(3, "secret\0")],
    ["a MySQL password whose length is the letter Q", mysql(3, "secret".padEnd(81, "-"))],
    ["the parameters of a MySQL statement", mysql(0, "\x17\x01\0\0\0secret")],
    ["an SMTP password", "c2VjcmV0\r\n"],
    ["an HTTP body", "secret text"],
    ["a gRPC message", "\0\0\x0d\0\x01\0\0\0\x03\0\0\0\0\x08\n\x06secret"],
    ["a TLS record", "\x17\x03\x03\0\x16secretsecretsecretsecr"],
  ])("is missing for %s", (_, request) => {
    expect(wordsOf(request)).toEqual([undefined]);
  });
});
