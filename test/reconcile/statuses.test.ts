import { describe, expect, it } from "vitest";
import { whyNotApplicable } from "../../src/reconcile/decisions.ts";
import type { ReconcileOptions } from "../../src/reconcile/reconcile.ts";
import { compare, DAY, pairs, STATUS } from "./compare.ts";

describe("the meaning of a row", () => {
  const stripe = "id,Status,key\nch_1,Paid,a\nch_2,Partially Refunded,b\nch_3,Failed,c\nch_4,Paid,z\n";

  it("is undecided until the operator names its value, and the report counts each value", async () => {
    const { result, ...keys } = await compare(["a", "b", "c", "d"], stripe, { ...STATUS, retryMissing: DAY });
    expect(keys).toEqual({ found: ["a"], undecided: ["b"], failed: ["c"], missing: ["d"] });
    expect(result.undecided[0]?.note).toBe('row 3 has Status "Partially Refunded"');
    expect(result.statuses).toEqual([
      {
        column: "Status",
        hasMore: false,
        values: [
          { value: "Paid", records: 1, rows: 2, meaning: "happened" },
          { value: "Partially Refunded", records: 1, rows: 1, meaning: "undecided" },
          { value: "Failed", records: 1, rows: 1, meaning: "failed" },
        ],
      },
    ]);
  });

  it.each<[string, string, Partial<ReconcileOptions>?]>([
    ["Record Type", "Refused"],
    ["État", "Refusé"],
    ["Status", "Abgelehnt"],
    ["Status", "Incomplete"],
    ["Status", ""],
    ["Status", "2"],
    ["Wynik", "Odrzucona"],
    ["Antwort", "51"],
    ["response_code", "2001"],
    ["結果", "失敗"],
    ["paid", "false"],
    ["refunded", "true"],
    ["Reason", "3ds_check_failed_402"],
    ["État", "Refusé", { where: pairs("currency=eur") }],
    ["Wynik", "Odrzucona", { where: pairs("currency=eur") }],
  ])("is no success with the column %s and the value %j", async (column, value, options = {}) => {
    const { result, undecided } = await compare(["a"], `key,currency,${column}\na,EUR,${value}\n`, options);
    expect(undecided).toEqual(["a"]);
    expect(result.undecided[0]?.note).toBe(`row 2 has ${column} "${value}", and no condition covers that column`);
    expect(result.statuses.at(-1)).toMatchObject({ column, values: [{ value, records: 1, meaning: "undecided" }] });
    expect((await compare(["a"], `key,${column}\na,${value}\n`, { allSucceeded: true })).found).toEqual(["a"]);
  });

  it.each([
    "key\na\n",
    "id,created,amount,currency,key\nch_1,2026-11-30 14:02:11,19.99,usd,a\n",
    "Nummer;Datum;Betrag;Währung;key\n8XY12345678901234;30.11.2026;1.019,99 €;EUR;a\n",
    'charge_id,date,cents,email,key,status,refund_id\n17,"Nov 30, 2026 2:02 PM",500,a@shop.example,a,succeeded,\n',
    "key,paid,type,at\na,TRUE,sale,2026-11-30T14:02:11.000+01:00\n",
  ])("is a success without conditions in %j", async (file) => {
    expect((await compare(["a"], file)).found).toEqual(["a"]);
  });

  it("ignores a remark under no name only beside a status column", async () => {
    expect((await compare(["a-1"], "key,Status,\na-1,Paid,called\n")).found).toEqual(["a-1"]);
    expect((await compare(["a-1"], "key,id,\na-1,ch_1,declined\n")).undecided).toEqual(["a-1"]);
  });

  it("is no success if a column that has words for success is empty in it", async () => {
    expect(await compare(["a", "b"], "key,Wynik\na,\nb,ok\n")).toMatchObject({ found: ["b"], undecided: ["a"] });
  });

  it("notices a status column whose name is not UTF-8", async () => {
    const file = Buffer.from("key;Type;État\na;Paiement;Refusé\n", "latin1");
    expect((await compare(["a"], file, { where: pairs("Type=Paiement") })).undecided).toEqual(["a"]);
  });

  const paypal = [
    "key,Type,Status",
    ...["paid,Payment,Completed", "denied,Payment,Denied", "pending,Payment,Pending"],
    ...["void,Void of Authorization,Completed", "refund,Payment Refund,Denied", ""],
  ].join("\n");
  it.each<[string[], string[], string[], string[]]>([
    [["Status=Completed"], ["Status=Denied"], ["paid"], ["denied"]],
    [["Type=Payment"], [], ["paid"], []],
    [["Type=Payment", "Status=Completed"], ["Status=Denied"], ["paid"], ["denied"]],
    [
      ["Type=Payment", "Status=Completed"],
      ["Status=Denied", "Type=Void of Authorization"],
      ["paid"],
      ["denied", "void"],
    ],
    [
      ["Type=Payment", "Type=Payment Refund", "Status=Completed"],
      ["Type=Payment", "Status=Denied"],
      ["paid"],
      ["denied"],
    ],
    [["Status=Completed"], ["Type=Payment", "Status=Denied"], [], ["denied"]],
  ])("takes both type and status into account with %j and failures %j", async (where, failures, found, failed) => {
    const options = { where: pairs(...where), failedWhere: pairs(...failures) };
    const keys = ["paid", "denied", "pending", "void", "refund"];
    expect(await compare(keys, paypal, options)).toMatchObject({ found, failed, missing: [] });
  });

  it("releases a record only if every try that started has failed", async () => {
    const rows = [
      "a,Received",
      "a,Refused",
      "b,Received",
      "c,Received",
      "c,Refused",
      "c,Received",
      "d,Refused",
      "d,Held",
    ];
    const options = { failedWhere: pairs("Type=Refused"), startedWhere: pairs("Type=Received") };
    const compared = await compare(["a", "b", "c", "d"], `key,Type\n${rows.join("\n")}\n`, options);
    expect(compared).toMatchObject({ failed: ["a"], undecided: ["b", "c", "d"] });
  });

  it("needs a condition on a second status column that may contradict the first", async () => {
    const rows = ["a,paid,Declined", "b,paid,OK", "c,paid,", "d,failed,Paid", "e,failed,Declined", "f,failed,"];
    const [keys, file] = [[..."abcdef"], `key,status,Result\n${rows.join("\n")}\n`];
    expect(await compare(keys, file, STATUS)).toMatchObject({
      found: ["b", "c"],
      failed: ["f"],
      undecided: [..."ade"],
    });
    const named = { ...STATUS, failedWhere: pairs("status=failed", "Result=Declined") };
    expect((await compare(keys, file, named)).failed).toContain("e");
    const address = await compare(["a", "b"], "key,status,State\na,paid,Ohio\nb,failed,Utah\n", STATUS);
    expect(address).toMatchObject({ found: ["a"], failed: ["b"] });
  });

  it("warns of a row that happened without a key before a failed record is released", async () => {
    const { result } = await compare(["a"], "key,status\na,failed\n#N/A,paid\n", STATUS);
    expect(result.warnings).toEqual([expect.stringMatching(/have no key: 1, the first is row 3/)]);
  });

  it.each<Partial<ReconcileOptions>>([{}, { allSucceeded: true }, { where: pairs("Type=Payment") }])(
    "is undecided with a plain word for success that the operator leaves undecided, and %j",
    async (options) => {
      const file = "key,Type,Status\na,Payment,Paid\nb,Payment,Completed\n";
      const { result, ...keys } = await compare(["a", "b"], file, { ...options, undecidedWhere: pairs("status=PAID") });
      expect(keys).toMatchObject({ found: ["b"], undecided: ["a"] });
      expect(result.undecided[0]?.note).toContain('Status "Paid"');
      expect(result.statuses.at(-1)?.values).toMatchObject([{ meaning: "undecided" }, { meaning: "happened" }]);
    },
  );

  it("rejects a value with two meanings", async () => {
    const options = { where: pairs("Status=Paid"), failedWhere: pairs("status=PAID") };
    await expect(compare(["a"], stripe, options)).rejects.toThrow("Status=paid has two meanings");
  });
});

describe("a column that is known only by its values", () => {
  it.each([
    ["Event Type", "Payment", "Refund", "Status"],
    ["Action", "capture", "void", "Status"],
    ["Art", "Zahlung", "Erstattung", "Status"],
    ["Type", "Payment", "Refund", "Status"],
    ["Wynik", "OK", "Odrzucona", "Type"],
  ])("is shown as %s, and prevents applying until a condition names it", async (column, plain, other, known) => {
    const file = `${column},${known},Shop,key\n${plain},x,Payment,a\n${other},x,Payment,b\n`;
    const { result } = await compare(["a"], file, { where: pairs(`${known}=x`) });
    expect(result.statuses.map((one) => one.column)).toEqual([column, known]);
    expect(whyNotApplicable(result)).toContain(`values of "${column}",`);
    const named = await compare(["a", "b"], file, { where: pairs(`${known}=x`, `${column}=${other}`) });
    expect(named).toMatchObject({ found: ["b"], undecided: ["a"], result: { unnamedStatuses: [] } });
  });
});

describe("a type column", () => {
  const where = pairs("Status=Complete");
  const exportOf = (column: string, ...types: readonly string[]) =>
    `${column},Status,key\n${types.map((type, n) => `${type},Complete,ord-${n}\n`).join("")}`;

  it.each<[string, string, Parameters<typeof compare>[2]]>([
    ["has only payments", exportOf("Type", "Payment"), {}],
    ["has only payments and a longer name", exportOf("Event Type", "Payment"), {}],
    ["has no condition, with allSucceeded", exportOf("Action", "Payment", "Refund"), { allSucceeded: true }],
    ["has unknown words, with allSucceeded", exportOf("Type", "Debit", "Credit"), { allSucceeded: true }],
    ["is named only for failures", exportOf("Action", "Payment", "Void"), { failedWhere: pairs("Action=Void") }],
  ])("prevents applying a success if it %s", async (_, file, options) => {
    const { result } = await compare(["ord-0"], file, { where, ...options });
    expect(whyNotApplicable(result)).toBeDefined();
    expect(result.statuses).toEqual(expect.arrayContaining([...result.unnamedStatuses]));
  });

  it.each([
    ["Card Type", "Visa", "Amex"],
    ["Description", "Payment", "Payment"],
  ])("is not assumed in %s", async (column, ...values) => {
    const { found, result } = await compare(["ord-0"], exportOf(column, ...values), { where });
    expect([found, whyNotApplicable(result)]).toEqual([["ord-0"], undefined]);
  });
});
