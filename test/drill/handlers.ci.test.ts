/** The drill finds a handler that charges twice. handlers.long.test.ts has the other mistakes. */
import { describe, expect, it } from "vitest";
import { DRILL_MS_MAX } from "./lab.ts";
import { drillShop, NODE_SHOP } from "./provider.ts";

describe.concurrent("onceward drill --only error-reply", { timeout: DRILL_MS_MAX }, () => {
  it("finds the duplicate of a handler that responds with the provider's 429", async () => {
    const { code, cases } = await drillShop(NODE_SHOP, "/copies-status", "error-reply", "5s");
    expect(cases.filter(({ verdict }) => verdict === "duplicated")).toMatchObject([
      { effects: 2, action: "Responded 429 to the 2nd request (POST) instead of provider (step 2 of 2)." },
    ]);
    expect(code).toBe(1);
  });

  it("passes a handler that sends the provider a key and responds with 502", async () => {
    const { code, cases } = await drillShop(NODE_SHOP, "/corrected", "error-reply");
    expect([code, cases.map(({ verdict }) => verdict)]).toEqual([0, Array(6).fill("once")]);
  });
});
