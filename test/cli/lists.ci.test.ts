import Papa from "papaparse";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { type Beside, labels, onceward, startBeside } from "./process.ts";

const FORMULA = '=HYPERLINK("x")\u001b[2J';
const SHOP = ["--namespace", "shop"];

const csvRows = (text: string) => Papa.parse<Record<string, string>>(text.trimEnd(), { header: true }).data;

describe("the lookup commands:", { timeout: 120_000 }, () => {
  /** A running sidecar, with functions that run the CLI against it. */
  let beside: Beside;
  beforeAll(async () => {
    beside = await startBeside();
    const client = openOnceward({ address: beside.address });
    const run = async (operation: string, key: string, end: object) => {
      const address = { namespace: "shop", operation, key };
      const fencingToken = (await client.call("IdempotencyService/Begin", { address })).attempt?.fencingToken;
      await client.call("IdempotencyService/Complete", { address, fencingToken, kind: "RETRYABLE", ...end });
    };
    await run("charge", "order-1", { error: "timeout after 30s" });
    await run("charge", FORMULA, { error: "timeout after 5s" });
    await run("mail", "order-2", { error: "mailbox full" });
    await run("mail", "order-1", { kind: "SUCCEEDED", result: { body: "sent\n" } });
    await client.sequences.advance({ namespace: "shop", stream: "cart-7" }, { mode: "strictNext", sequence: 1n });
    await client.sequences.advance({ namespace: "shop", stream: "cart-7" }, { mode: "strictNext", sequence: 3n });
    client.close();
  });
  afterAll(() => beside.stop());

  it("`namespaces` shows record counts, and `sequence list` shows a stream that is blocked by a gap", async () => {
    const overview = await beside.onceward("namespaces");
    expect(overview.stdout).toMatch(/^shop +0 +0 +3 +0 +\S+ +1 +.*charge, mail$/m);
    const streams = await beside.onceward("sequence", "list", ...SHOP);
    expect(streams.stdout).toMatch(/^cart-7 +GAP +.* 1 +2 +3$/m);
  });

  it("`list` groups records by error, and exports a group as CSV with spreadsheet formulas escaped", async () => {
    const { stdout } = await beside.onceward("list", "--group", ...SHOP);
    const [, id = ""] = /^([\da-f]{12}) +2 retryable +charge +timeout after \* /m.exec(stdout) ?? [];
    expect(stdout).not.toContain("\u001b");
    const csv = await beside.onceward("list", "--group-id", id, "--csv", ...SHOP);
    const keys = csvRows(csv.stdout).map(({ key }) => key);
    expect(keys.sort()).toEqual([`'${FORMULA}`, "order-1"]);
    const filtered = await beside.json("list", "-o", "mail", "--error", "FULL", ...SHOP);
    expect(filtered.value).toMatchObject({ address: { key: "order-2" } });
  });

  it("`find` shows a key's records without result bodies, or the operations searched if it finds none", async () => {
    const found = await beside.onceward("find", "order-1", ...SHOP);
    expect(found.stdout.split("\n\n").map(labels)).toMatchObject([
      { operation: "charge", state: "RETRYABLE" },
      { operation: "mail", state: "SUCCEEDED", result: "5 bytes", hidden: expect.stringContaining("onceward result") },
    ]);
    const env = { ONCEWARD_ADDRESS: beside.address };
    const missing = await onceward(["find", "order-9", "--scope-file", "-", ...SHOP], { env, stdin: "\ufeffu1\r\n" });
    expect(missing).toMatchObject({ code: 1, stdout: expect.stringMatching(/^NOT_FOUND: .*does not prove/) });
    expect(labels(missing.stdout)).toMatchObject({ "operations tried": "(none), charge, mail" });
  });

  it("`result` prints a result's body, and `audit` shows who read it", async () => {
    const read = (operation: string) =>
      beside.onceward("result", "order-1", "-o", operation, "--raw", "--reason", FORMULA, "--actor", "desk", ...SHOP);
    expect(await read("mail")).toEqual({ code: 0, stdout: "sent\n", stderr: "" });
    expect(await read("charge")).toMatchObject({ code: 1, stdout: "", stderr: expect.stringContaining("unfinished") });
    const table = await beside.onceward("audit", "--limit", "1", "--since", "1h", ...SHOP);
    expect(table.stdout).toMatch(/^TIME .*\n\S+ +read_result +done +desk +operation=charge key=order-1 +=HYPER.*\n$/);
    const csv = await beside.onceward("audit", "--csv", "--subject", "order-1", ...SHOP);
    const row = { actor: "desk", reason: `'${FORMULA}` };
    expect(csvRows(csv.stdout)).toMatchObject([row, row]);
  });
});
