/** The drill finds mistakes in a handler that uses onceward, and passes the corrected handler. */
import { beforeAll, describe, expect, it } from "vitest";
import { SCHEMA } from "../../clients/typescript/src/index.ts";
import { CLIENT, pythonWithTools } from "../clients/python/python.ts";
import { ROOT } from "../docs/followed.ts";
import { DRILL_MS_MAX, pool } from "./lab.ts";
import { drillShop, NODE_SHOP } from "./provider.ts";

const python = await pythonWithTools();
const PYTHON_SHOP = `PYTHONPATH="${CLIENT.PYTHONPATH}" "${python}" "${ROOT}/test/clients/python/shop.py"`;

beforeAll(async () => void (await pool.query(SCHEMA)));

// Only the shop in Node retries a 429, as an SDK does.
describe.each([
  { language: "Node", start: NODE_SHOP, faults: ["crash", "lost-reply"], afterOne429: "once" },
  { language: "Python", start: PYTHON_SHOP, faults: ["lost-reply"], afterOne429: "lost" },
])("a shop in $language", { timeout: DRILL_MS_MAX }, ({ start, faults, afterOne429 }) => {
  it("duplicates a charge if it responds with the provider's status", async () => {
    const { code, findings } = await drillShop(start, "/copies-status", "error-reply", "5s");
    expect(findings).toContainEqual(expect.stringMatching(/^duplicated: Responded 429 to the 2nd request/));
    expect(code).toBe(1);
  });

  it("loses a charge if it ignores the provider's status", async () => {
    const { code, cases } = await drillShop(start, "/ignores-status", "error-reply", "1s");
    expect([code, cases.map(({ verdict }) => verdict)]).toEqual([1, ["lost", "lost", "once", afterOne429]]);
  });

  it("passes if it sends a key and responds with 502", async () => {
    expect(await drillShop(start, "/corrected", "error-reply")).toMatchObject({ code: 0, findings: [] });
  });

  it("rejects a committed payment if it checks the balance before the transaction", async () => {
    const { code, findings, scenarios } = await drillShop(start, "/db/checks-first", faults.join(), "10s");
    expect(findings).toContainEqual(expect.stringMatching(/^wrong: .* had replied to .* \(COMMIT\)/));
    expect([code, scenarios("wrong")]).toEqual([1, faults]);
  });

  it("passes if it checks the balance inside the transaction", async () => {
    expect(await drillShop(start, "/db/corrected", faults.join())).toMatchObject({ code: 0, findings: [] });
  });
});

describe("error-reply", { timeout: DRILL_MS_MAX }, () => {
  it.each([
    ["reports every error as a decline", "/declines", ["held 0", "held 0", "wrong 1", "once 1"]],
    ["reports a decline, but accepts its retry", "/forgets-decline", ["once 1", "once 1", "wrong 1", "once 1"]],
    ["refunds before it reports a decline", "/refunds", ["held 0", "held 0", "held 0", "once 1"]],
    ["ignores an error in the background", "/background", ["lost 0", "lost 0", "once 1", "once 1"]],
    ["gives 422 only after the effect", "/rejects/unknown", ["once 1", "once 1", "wrong 1", "once 1"]],
    ["gives 422 to a plain duplicate too", "/rejects/finished", ["once 1", "once 1", "held 1", "once 1"]],
    ["gives 422 to a duplicate of a stalled request too", "/rejects/running", ["once 1", "once 1", "held 1", "once 1"]],
    [
      "gives 422 to the retries of a key without an effect too",
      "/rejects/unavailable",
      ["held 0", "held 0", "held 1", "once 1"],
    ],
  ])("judges a service that %s", async (_, path, expected) => {
    const { cases } = await drillShop(NODE_SHOP, path, "error-reply", "1s");
    expect(cases.map(({ verdict, effects }) => `${verdict} ${effects}`)).toEqual(expected);
  });

  it("passes a retry loop around the transaction", async () => {
    const result = await drillShop(NODE_SHOP, "/orders/retries-outside", "error-reply");
    expect(result).toMatchObject({ code: 0, findings: [] });
  });

  it("gives no verdict without an HTTP step", async () => {
    await expect(drillShop(NODE_SHOP, "/db/corrected", "error-reply")).rejects.toThrow(
      /exited with 69: .*no plain HTTP\/1 request/s,
    );
  });
});
