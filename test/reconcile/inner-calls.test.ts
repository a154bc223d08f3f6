import { expect, it } from "vitest";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { compare, DAY, unknown } from "./compare.ts";

const OPTIONS = {
  where: [["status", "sent"]],
  failedWhere: [["status", "failed"]],
  retryMissing: DAY,
  trustKeyColumn: true,
} as const;
const outer = (key: string) => ({ ...unknown(key).address, operation: "paid" });
const inner = (key: string, parent = "inv-3") => ({ ...unknown(key), parent: outer(parent) });
const csv = (...rows: string[]) => `key,status,subject\n${rows.join("\n")}\n`;

it.each([
  ["as its key", "inv-3", "inv-3,sent,"],
  ["and has failed", "inv-3", "inv-3,failed,"],
  ["in a changed form", "inv-3", "INV 3,sent,"],
  ["in a text", "inv-3", "Invoice inv-3,sent,"],
  ["in another column", "inv-3", "msg_a,sent,Your invoice inv-3"],
  ["and no key of its own", "inv-3", ",sent,inv-3"],
  ["as a spreadsheet saves it", "0012345", '"12,345",sent,'],
  ["without the guard's scope", `${"ab".repeat(16)}:inv-3`, "inv-3,sent,"],
  ["as a downstream key", "inv-3", `${downstreamKeyOf(outer("inv-3"), undefined)},sent,`],
])("leaves inner calls undecided if a row has their outer key %s", async (_, parent, row) => {
  const records = [inner("receipt", parent), inner("copy", parent), inner("other", "inv-30")];
  const report = await compare(records, csv(row, "inv-700,sent,"), OPTIONS);
  expect(report).toMatchObject({ undecided: ["receipt", "copy"], missing: ["other"], result: { keyHints: [] } });
  expect(report.result.undecided[0]?.note).toContain(`outer record, ${parent}`);
});

it.each([
  ["the downstream key of a part", { part: "card" }, downstreamKeyOf(outer("inv-3"), "card")],
  ["a part of it in a text", { keyInText: true }, "Invoice 48213957 of March"],
])("leaves an inner call undecided if a row has, for its outer key, %s", async (_, options, cell) => {
  const parent = "part" in options ? "inv-3" : "inv-48213957";
  const report = await compare([inner("receipt", parent)], csv(`${cell},sent,`), { ...OPTIONS, ...options });
  expect(report).toMatchObject({ undecided: ["receipt"], missing: [] });
});

it("lets a record's own key decide, although a row has the outer key", async () => {
  const records = [inner("receipt"), inner("copy"), inner("reminder"), "inv-3"];
  const report = await compare(records, csv("inv-3,sent,", "receipt,sent,", "copy,failed,"), OPTIONS);
  expect(report).toMatchObject({ found: ["receipt", "inv-3"], failed: ["copy"], undecided: ["reminder"] });
});

it("does not count the row of one inner call against another", async () => {
  const report = await compare([inner("receipt"), inner("copy")], csv("receipt,sent,inv-3"), OPTIONS);
  expect(report).toMatchObject({ found: ["receipt"], missing: ["copy"] });
});

it("warns only if an inner call is released for having no row", async () => {
  const warnings = async (record: ReturnType<typeof unknown>, options = {}) =>
    (await compare([record, "sent-1"], csv("sent-1,sent,"), { ...OPTIONS, ...options })).result.warnings;
  expect(await warnings(inner("receipt"))).toEqual([expect.stringMatching(/^Inner calls .* no row: 1\./)]);
  expect(await warnings(inner("receipt"), { retryMissing: undefined })).toEqual([]);
  expect(await warnings(unknown("receipt"))).toEqual([]);
});
