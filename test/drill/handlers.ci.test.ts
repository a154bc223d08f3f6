/** The drill finds a handler that charges twice. handlers.long.test.ts has the other mistakes. */
import { beforeAll, describe, expect, it } from "vitest";
import { SCHEMA } from "../../clients/typescript/src/index.ts";
import { DRILL_MS_MAX, pool } from "./lab.ts";
import { drillShop, NODE_SHOP } from "./provider.ts";

beforeAll(async () => void (await pool.query(SCHEMA)));

describe.concurrent("onceward drill --only error-reply", { timeout: DRILL_MS_MAX }, () => {
  it("finds the duplicate of a handler that responds with the provider's 429", async () => {
    const { code, cases } = await drillShop(NODE_SHOP, "/copies-status", "error-reply", "5s");
    expect(cases.filter(({ verdict }) => verdict === "duplicated")).toMatchObject([
      { effects: 2, action: "Responded 429 to the 2nd request (POST) instead of provider (step 2 of 2)." },
    ]);
    expect(code).toBe(1);
  });

  it("finds the second order of a retry loop inside the transaction", async () => {
    const { code, cases } = await drillShop(NODE_SHOP, "/orders/retries-inside", "error-reply");
    expect(cases.filter(({ verdict }) => verdict !== "once")).toMatchObject([
      { verdict: "duplicated", effects: 2, action: expect.stringContaining("Responded 429 only once to the 1st") },
    ]);
    expect(code).toBe(1);
  });

  it("passes a handler that sends the provider a key and responds with 502", async () => {
    const { code, cases } = await drillShop(NODE_SHOP, "/corrected", "error-reply");
    expect([code, cases.map(({ verdict }) => verdict)]).toEqual([0, Array(8).fill("once")]);
  });
});
