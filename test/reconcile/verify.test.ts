/** Comparing a statement with the journal. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import type { JournalHole } from "../../src/reconcile/holes.ts";
import { type VerifyOptions, verify } from "../../src/reconcile/verify.ts";
import type { ReadCall } from "../../src/reconcile/verify-records.ts";
import "../support/seeded.ts";
import { compare, DAY, fileOf, listOf, unknown } from "./compare.ts";
import { HOUR, iso, journalOf, type Life, NOON } from "./journal.ts";

const OPTIONS: VerifyOptions = {
  namespace: "pay",
  operation: "charge",
  keyColumn: "key",
  where: [["status", "paid"]],
  failedWhere: [["status", "failed"]],
  verify: DAY,
};

const csv = (rows: readonly string[]) => `key,status\n${rows.map((row) => `${row}\n`).join("")}`;

async function run(
  lives: readonly (string | Life)[],
  content: string | readonly string[],
  { holes, ...options }: Partial<VerifyOptions> & { holes?: JournalHole[] } = {},
) {
  const { call, seen } = journalOf(lives, holes);
  const files = [content].flat().map((one, n) => fileOf(one, `part-${n + 1}.csv`));
  const result = await verify(call, files, { ...OPTIONS, ...options });
  return { ...result, seen, kinds: result.differences.map(({ kind, key }) => `${kind} ${key}`) };
}

/** Verifies the key `k` beside one that is right. */
const single = (lives: readonly Omit<Life, "key">[], statuses: string, options: Parameters<typeof run>[2] = {}) =>
  run(
    ["right", ...lives.map((life) => ({ ...life, key: "k" }))],
    csv(["right,paid", ...statuses.split(" ").flatMap((status) => (status ? [`k,${status}`] : []))]),
    options,
  );

const FAILED = { state: "FAILED" };
const AMENDED = { ending: "AMENDED" };
const EARLIER = { created: NOON - 48 * HOUR };

describe("a key", () => {
  it.each<[string, Omit<Life, "key">[], string, string | undefined]>([
    ["succeeded and was paid", [{}], "paid", undefined],
    ["failed and has no row", [FAILED], "", undefined],
    ["failed and was declined", [FAILED], "failed", undefined],
    ["is unknown and has no row", [{ state: "UNKNOWN" }], "", undefined],
    ["waits for a retry and was declined", [{ state: "RETRYABLE" }], "failed", undefined],
    ["succeeded and has no row", [{}], "", "NO_ROW"],
    ["has no record", [], "paid", "NO_RECORD"],
    ["was paid twice", [{}], "paid paid", "REPEATED"],
    ["has two rows of one run, after a torn log", [{}, { finished: NOON + 9000 }], "paid", undefined],
    ["succeeded twice", [{}, { created: NOON + HOUR }], "paid", "REPEATED"],
    ["succeeded twice and has no row", [{}, { created: NOON + HOUR }], "", "REPEATED"],
    ["succeeded and was declined", [{}], "failed", "ROW_FAILED"],
    ["succeeded and was declined at the end of the period", [{ created: DAY.to - 2000 }], "failed", "ROW_FAILED"],
    ["failed and was paid", [FAILED], "paid", "RECORD_FAILED"],
    ["is unknown and was paid", [{ state: "UNKNOWN" }], "paid", "UNFINISHED"],
    ["has a status without a meaning", [{}], "pending", "UNDECIDED"],
    ["has such a status and no record", [], "pending", "UNDECIDED"],
    ["is in two streams", [{ stream: "a" }, { stream: "b" }], "paid", "UNDECIDED"],
    ["failed, was forgotten and then succeeded", [FAILED, { created: NOON + HOUR }], "paid", undefined],
    ["was resolved days later", [{ finished: NOON + 96 * HOUR }], "paid", undefined],
    ["was paid and returned", [{}], "paid failed", "ROW_FAILED"],
    ["was paid and returned, in a file with the newest row first", [{}], "failed paid", "ROW_FAILED"],
    ["was either retried or returned", [{ attempts: 2 }], "failed paid", "UNDECIDED"],
    ["was returned and amended", [{ ...FAILED, ...AMENDED }], "paid failed", undefined],
    ["was returned, amended and amended back", [AMENDED], "paid failed", "ROW_FAILED"],
    ["was amended, although no row returns it", [{ ...FAILED, ...AMENDED }], "paid", "RECORD_FAILED"],
    ["failed, and has both rows", [FAILED], "failed paid", "RECORD_FAILED"],
    ["succeeded days before its return", [EARLIER], "failed", "ROW_FAILED"],
    ["succeeded days before its return, and has expired", [{ ...EARLIER, isExpired: true }], "failed", "UNDECIDED"],
    ["was amended after such a return", [{ ...EARLIER, ...FAILED, ...AMENDED }], "failed", undefined],
    ["was paid, returned and amended days before", [{ ...EARLIER, ...FAILED, ...AMENDED }], "paid failed", "NO_RECORD"],
    ["succeeded days before its row", [EARLIER], "paid", "NO_RECORD"],
  ])("that %s", async (_how, lives, statuses, kind) => {
    const { differences, passed } = await single(lives, statuses);
    expect([differences.map((one) => one.kind).join(), passed]).toEqual([kind ?? "", kind === undefined]);
  });

  it("that was retried passes if the failed try counts as only started", async () => {
    const options = { failedWhere: [], startedWhere: [["status", "failed"]] } as const;
    expect(await single([{ attempts: 2 }], "failed paid", options)).toMatchObject({ passed: true, matched: 2 });
    expect((await single([{ attempts: 2 }], "failed", options)).kinds).toEqual(["NO_ROW k"]);
  });

  it("with more started tries than outcomes is undecided", async () => {
    const options = {
      startedWhere: [
        ["status", "received"],
        ["status", "sent"],
      ],
    } as const;
    expect(await single([{}], "received sent paid", options)).toMatchObject({ passed: true, matched: 2 });
    expect((await single([{}], "received paid received", options)).kinds).toEqual(["UNDECIDED k"]);
  });

  it("in a row of another kind is undecided, and other such rows are skipped", async () => {
    const options = { otherWhere: [["status", "credit"]] } as const;
    expect(await run(["k"], csv(["k,paid", "a customer,credit", ",credit"]), options)).toMatchObject({ passed: true });
    expect((await single([{}], "paid credit", options)).differences).toMatchObject([
      { kind: "UNDECIDED", key: "k", note: expect.stringContaining("may be a return") },
    ]);
  });

  describe("in a statement with types", () => {
    const KEY = "2026-11/seller-7";
    const reference = downstreamKeyOf(unknown(KEY).address, undefined).slice(0, 35);
    const options = {
      where: [
        ["type", "transfer"],
        ["status", "paid"],
      ],
      failedWhere: [["status", "returned"]],
      otherWhere: [["type", "credit"]],
      ignoreWhere: [["type", "fee"]],
    } as const;
    const withRows = (rows: string, lives: readonly (string | Life)[] = [KEY, "19"]) =>
      run(lives, `type,key,status,amount,memo\ntransfer,${reference},paid,5,\ntransfer,19,paid,5,\n${rows}\n`, options);

    it.each([
      `credit,RETOURE${reference}AC04,paid,5,`,
      `credit,RTN1,paid,5,Return of ${reference.toUpperCase().slice(0, 16)}`,
      `credit,RTN1,paid,5,RETURN ${KEY.toUpperCase().replace("/", " ")}`,
      "credit,RTN1,paid,5,Return of order 19",
    ])("may be a return in any cell and form of a credit, until it is amended: %s", async (row) => {
      expect((await withRows(row)).differences).toMatchObject([
        { kind: "UNDECIDED", rows: [expect.anything(), "row 4"], note: expect.stringContaining("--ignore-where") },
      ]);
      const amended = [KEY, "19"].map((key) =>
        row.includes("order") === (key === "19") ? { key, ...FAILED, ...AMENDED } : key,
      );
      expect(await withRows(row, amended)).toMatchObject({ passed: true, matched: 2 });
    });

    it("of an earlier period may be returned by a credit, and so may any key by one that failed", async () => {
      const earlier = { key: "last-month", created: DAY.from - 30 * 86_400_000 };
      expect((await withRows("credit,last-month,paid,5,", [KEY, "19", earlier])).kinds).toEqual([
        "UNDECIDED last-month",
      ]);
      expect((await withRows("credit,RTN1,returned,5,")).kinds).toEqual(["UNDECIDED RTN1"]);
    });

    it("of an earlier period may be returned by a credit with a reference like the statement's", async () => {
      const earlier = downstreamKeyOf(unknown("last-month").address, undefined);
      const { kinds } = await withRows(`credit,RTN1,paid,5,RETURN ${earlier.slice(0, 35)} AC04`);
      expect(kinds).toEqual([`UNDECIDED ${earlier.slice(0, 35)}`]);
      expect(await withRows(`credit,${earlier},paid,5,`)).toMatchObject({
        passed: true,
        warnings: [expect.stringMatching(/^Rows of another kind: 1\. /)],
      });
    });

    it("may be returned by a credit whose key cell names another record", async () => {
      const row = `credit,19,paid,10,Return of 19 and ${KEY}`;
      expect((await withRows(row)).differences.map(({ rows }) => rows.length)).toEqual([2, 2]);
      expect((await withRows(row, [KEY, { key: "19", ...FAILED, ...AMENDED }])).kinds).toEqual([`UNDECIDED ${KEY}`]);
    });

    it("is not hidden by a kind that is both searched and ignored", async () => {
      const both = run([KEY], "type,key,status\n", { ...options, ignoreWhere: [["Type", "CREDIT"]] });
      await expect(both).rejects.toThrow("Type=CREDIT has two meanings");
    });

    it("is not returned by its fees, or by a credit with a similar key, number, date or amount", async () => {
      const rows =
        `fee,${reference},paid,1,\nfee,${reference},paid,1,\n` +
        `credit,c1,paid,19,2026-11-19 ${KEY}1 ${reference.slice(0, 8)}`;
      expect(await withRows(rows)).toMatchObject({ passed: true, matched: 2 });
    });

    it("is undecided if a row has nothing else", async () => {
      expect((await withRows(reference)).differences).toMatchObject([{ kind: "UNDECIDED", rows: ["row 4"] }]);
    });
  });

  it("that one of two overlapping files has twice is repeated", async () => {
    const [once, twice] = [csv(["k,paid"]), csv(["k,paid", "k,paid"])];
    expect(await run(["k"], [once, once])).toMatchObject({ passed: true });
    for (const files of [
      [once, twice],
      [twice, once],
      [twice, twice],
    ]) {
      expect((await run(["k"], files)).differences).toMatchObject([{ kind: "REPEATED", note: "2 rows happened" }]);
    }
  });

  it("is missing soon after the period's start, however late the bank books", async () => {
    const options = { margin: 6 * HOUR };
    expect((await single([{ created: DAY.from + HOUR }], "", options)).kinds).toEqual(["NO_ROW k"]);
  });

  it("whose status has no meaning yet names that column", async () => {
    const options = { where: [], failedWhere: [] };
    const { differences } = await run(["k"], "key,payee,status\nk,A Ltd,gebucht 2\n", options);
    expect(differences[0]?.note).toContain("status");
  });

  it("that a bank books late gets the margin that matches it", async () => {
    expect((await single([EARLIER], "paid")).differences[0]?.note).toMatch(/succeeded at .* needs --margin 36h$/);
    expect(await single([EARLIER], "paid", { margin: 36 * HOUR })).toMatchObject({ passed: true, matched: 2 });
  });

  it.each([
    ["its start", { created: DAY.from + 1000 }, "2026-11-29T23:55:01Z..2026-11-30T00:05:02Z"],
    ["its end", { created: DAY.to - 2000 }, "2026-11-30T23:54:58Z..2026-12-01T00:04:59Z"],
    ["a later resolution", { finished: NOON + 24 * HOUR }, "2026-11-30T11:55:00Z..2026-12-01T12:05:00Z"],
  ])("without a row is unchecked because of %s", async (_why, life, needs) => {
    const { passed, unchecked } = await single([life], "");
    expect([passed, unchecked.map((one) => one.key)]).toEqual([true, ["k"]]);
    const [from, to] = unchecked[0]?.needs.split("..").map(Date.parse) ?? [];
    expect([from, to]).toEqual(needs.split("..").map(Date.parse));
  });

  it("without a row does not pass in a period that is all margin", async () => {
    await expect(single([{}], "", { margin: 24 * HOUR })).rejects.toThrow("the period is too short");
  });

  it.each([64, 35, 18])("matches as %i characters of its downstream key", async (length) => {
    const file = csv([`${downstreamKeyOf(unknown("k").address, "bank").slice(0, length)},paid`]);
    expect(await run(["k"], file, { part: "bank" })).toMatchObject({ passed: true, matched: 1 });
    expect(await run(["k"], file.toUpperCase(), { part: "bank", ignoreCase: true })).toMatchObject({ passed: true });
    expect((await run(["k"], file)).differences.map(({ kind }) => kind)).toEqual(["NO_ROW", "NO_RECORD"]);
  });
});

describe("a statement", () => {
  const KEYS = listOf(2500, (n) => `order-${n}`);
  const paid = KEYS.map((key) => `${key},paid`);

  it("has the rows that reconcile reads", async () => {
    const files = ["Bank;May\nkey;status\na;paid\nkey;status\nb;paid\nTotal\n", "key,status\nb,paid\nc,paid\n,\n"];
    const [verified, { result }] = [await run(["a", "b", "c"], files), await compare(["a"], files, OPTIONS)];
    expect(verified).toMatchObject({ passed: true, matched: 3, files: result.files, rows: result.rows });
    const undecidedWhere = [["key", "c"]] as const;
    expect((await run(["a", "b", "c"], files, { undecidedWhere })).differences).toMatchObject([
      { kind: "UNDECIDED", key: "c", rows: ["row 3 of part-2.csv"] },
    ]);
  });

  it.each([
    ["has a payment without a key", "key,status,sum\na,paid,1\n,paid,2\n#N/A,paid,3\n,,6\n", "NO_RECORD ,NO_RECORD "],
    ["has a return without a key", "key,status\na,paid\n,failed\n", "UNDECIDED "],
    ["has a second status", "key,status,result\na,paid,reversed\n", "UNDECIDED a"],
    ["has a payment above its header", "x-1,paid\nkey,status,note\na,paid,\n", "UNDECIDED "],
    ["has a second table with another separator", "key,status\na,paid\nref;state\nx-1;paid\n", "UNDECIDED "],
    ["hides a payment in quotation marks", 'key,status,note\na,paid,"TV\nx,paid,TV 27"\n', "UNDECIDED "],
  ])("does not pass if it %s", async (_how, file, kinds) => {
    expect((await run(["a"], file)).kinds.join()).toBe(kinds);
  });

  it("needs a meaning for an empty cell only in a column that has successes", async () => {
    const options = { where: [], failedWhere: [] };
    expect(await run(["a", "b"], "key,note\na,\nb,\n", options)).toMatchObject({ passed: true });
    expect((await run(["a", "b"], "key,done\na,paid\nb,\n", options)).kinds).toEqual(["UNDECIDED b"]);
  });

  it("does not pass until a condition names its type column", async () => {
    const file = "key,status,type\na,paid,charge\n";
    expect(await run(["a"], file)).toMatchObject({ passed: false, unnamedStatuses: [{ column: "type" }] });
  });

  it.each([
    ["is cut off", "key,status,sum\na,paid,1\nb,pa", {}, "ends in the middle of row 3"],
    ["has lost digits", csv(["1.2E+15,paid"]), {}, "dropped digits"],
    ["has other statuses", csv(["a,bezahlt"]), {}, "no row matches the conditions"],
    [
      "has its keys elsewhere",
      `ref,status,key\n${paid.map((row, n) => `${row},ch_${n}\n`).join("")}`,
      {},
      '"ref" has keys',
    ],
    ["has another part", csv(KEYS.map((key) => `${downstreamKeyOf(unknown(key).address, "x")},paid`)), {}, "--part"],
    ["is of another operation", csv(paid), { operation: "payout" }, 'the operation "payout" has none'],
    ["was booked a day later", csv(paid), { verify: { from: DAY.to, to: DAY.to + 24 * HOUR } }, "--margin 12h"],
  ])("gives one error if it %s", async (_how, file, options, message) => {
    await expect(run(KEYS, file, options)).rejects.toThrow(message);
  });

  it("that only returns earlier payments has a difference for each", async () => {
    const keys = KEYS.slice(0, 30);
    const result = await run(
      keys.map((key) => ({ key, ...EARLIER })),
      csv(keys.map((key) => `${key},failed`)),
    );
    expect(result.kinds).toEqual(keys.map((key) => `ROW_FAILED ${key}`));
  });

  it("is rejected if it was saved before its period ends", async () => {
    const file = { ...fileOf(csv(["a,paid"])), savedAt: NOON };
    await expect(verify(journalOf(["a"]).call, [file], OPTIONS)).rejects.toThrow("cannot cover a later time");
  });

  it("with a single foreign payment on a day without records has that difference", async () => {
    expect(await run([], csv(["x,paid"]))).toMatchObject({
      kinds: ["NO_RECORD x"],
      warnings: [expect.stringContaining("has none")],
    });
  });

  it("reads only the outcomes of its period, and reports its progress", async () => {
    const others = [-2, 2].flatMap((days) =>
      KEYS.map((key) => ({ key: key + days, created: NOON + days * 24 * HOUR })),
    );
    const { call, seen } = journalOf([...others, ...KEYS]);
    const texts: string[] = [];
    const result = await verify(call, [fileOf(csv(paid))], OPTIONS, { onProgress: (text) => texts.push(text) });
    expect([result.matched, seen.outcomes, seen.calls.length]).toEqual([2500, 2500, 4]);
    expect(texts.at(-1)).toBe("listed 2500 outcomes");
  });

  it("stops when it is aborted", async () => {
    const { call, seen } = journalOf(KEYS);
    const stop = new AbortController();
    const onProgress = (text: string) => text.endsWith("outcomes") && stop.abort(new Error("stopped"));
    await expect(verify(call, [fileOf(csv(paid))], OPTIONS, { signal: stop.signal, onProgress })).rejects.toThrow(
      "stopped",
    );
    expect(seen.outcomes).toBe(1000);
  });

  it("matches a record that finishes between the two lists", async () => {
    const [before, after] = [journalOf([{ key: "a", state: "IN_PROGRESS" }]), journalOf(["a"])];
    const call = ((rpc: never, request: object) =>
      (before.seen.calls.length === 0 ? before : after).call(rpc, request, {})) as unknown as ReadCall;
    expect(await verify(call, [fileOf(csv(["a,paid"]))], OPTIONS)).toMatchObject({ passed: true, matched: 1 });
  });
});

describe("a hole", () => {
  const lost = (from: number, to: number) => [{ reason: "LOST", from: iso(from), to: iso(to) }];

  it("in the period fails a statement that agrees", async () => {
    const holes = lost(DAY.to - 1, DAY.to + HOUR);
    expect(await single([], "", { holes })).toMatchObject({ passed: false, differences: [], holes });
  });

  it("outside the period is a warning if it may have had a record of the period or of a row", async () => {
    const [before, after] = [lost(DAY.from - HOUR, DAY.from), lost(DAY.to, DAY.to + HOUR)];
    expect(await single([], "", { holes: before })).toMatchObject({ passed: true, holes: [], warnings: [] });
    expect((await single([], "paid", { holes: before })).warnings).toEqual([expect.stringContaining("Outside")]);
    expect(await single([], "", { holes: after })).toMatchObject({ passed: true, warnings: [expect.any(String)] });
  });

  it("is all that is reported without a journal", async () => {
    const holes = [{ reason: "NOT_STARTED" }];
    const file = csv(listOf(50, (n) => `order-${n},paid`));
    expect(await run([], file, { holes })).toMatchObject({ passed: false, differences: [], holes, warnings: [] });
  });
});

it("reports exactly the keys for which a generated bank disagrees with the records", async () => {
  const payout = fc.record({
    state: fc.constantFrom("SUCCEEDED", "SUCCEEDED", "SUCCEEDED", "FAILED", "UNKNOWN", "none"),
    fault: fc.constantFrom(...listOf(8, () => "none"), "opposite", "twice", "returned", "pending"),
    hasDecline: fc.boolean(),
    hour: fc.integer({ min: 1, max: 22 }),
    form: fc.constantFrom(0, 18, 35, 64),
    order: fc.tuple(fc.nat(), fc.nat()),
  });
  const seen = new Set<string>();
  const property = fc.property(fc.array(payout), fc.integer({ min: 1, max: 3 }), async (payouts, fileCount) => {
    const ledger = payouts.map(({ state, fault, hasDecline, hour, form, order }, n) => {
      const key = `seller-${n}`;
      const cell = form === 0 || state === "none" ? key : downstreamKeyOf(unknown(key).address).slice(0, form);
      const isSuccess = state === "SUCCEEDED";
      const unpaid = hasDecline && state !== "none" ? ["failed"] : [];
      const statuses = {
        none: isSuccess ? ["paid"] : unpaid,
        opposite: isSuccess ? unpaid : ["paid"],
        twice: ["paid", "paid"],
        returned: ["paid", "failed"],
        pending: ["pending"],
      }[fault as "none"];
      const life = state === "none" ? [] : [{ key, state, created: DAY.from + hour * HOUR }];
      return { key, fault, life, rows: statuses.map((status, at) => ({ cell, status, order: order[at] ?? 0 })) };
    });
    const rows = ledger.flatMap((one) => one.rows).sort((a, b) => a.order - b.order);
    const lines = rows.map(({ cell, status }, id) => `${cell},${status},tr_${id}\n`);
    // The files overlap by one row.
    const size = Math.ceil(lines.length / fileCount);
    const files = listOf(fileCount, (n) =>
      ["key,status,id\nright,paid,tr_x\n", ...lines.slice(n * size, (n + 1) * size + 1)].join(""),
    );
    const result = await run(["right", ...ledger.flatMap(({ life }) => life)], files);
    const wrong = ledger.filter(({ fault }) => fault !== "none").map(({ key }) => key);
    expect(result.differences.map(({ key }) => key).sort()).toEqual(wrong.sort());
    expect([result.passed, result.unchecked]).toEqual([wrong.length === 0, []]);
    for (const { kind } of result.differences) seen.add(kind);
  });
  await fc.assert(property, { numRuns: 200 });
  expect(seen.size).toBe(7);
});
