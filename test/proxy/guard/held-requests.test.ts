import { once } from "node:events";
import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { type Guarded, guardedService } from "../../support/guarded.ts";

/** Holds the next request. Resolves once it has arrived. */
async function heldRequest({ deps: { intake } }: Guarded) {
  vi.spyOn(intake, "decide").mockReturnValueOnce("wait");
  return new Promise<Parameters<typeof intake.hold>[0]>((resolve) => {
    vi.spyOn(intake, "hold").mockImplementationOnce(resolve);
  });
}

function expectingContinue({ url }: Guarded) {
  const headers = { authorization: "Bearer alice", "idempotency-key": "key-1", expect: "100-continue" };
  const sent = request(`${url}/charges`, { method: "POST", headers: { ...headers, "content-length": 1 } });
  return sent.on("continue", () => sent.end("x")).on("error", () => {});
}

describe("a guarded request that waits in the intake", { timeout: 60_000 }, () => {
  it("is not aborted by a shutdown once it has reached the upstream", async () => {
    const { guard } = await guardedService({}, (_, response) => void setTimeout(() => response.end("done"), 400));
    const holding = heldRequest(guard);
    const response = guard.post("/charges", "key-1").then((one) => one.text(), String);
    const held = await holding;
    const closed = guard.close(200);
    await sleep(1);
    held.start();
    await closed;
    expect(await response).toBe("done");
  });

  it.each([
    ["start", 200, 1],
    ["reject", 503, 0],
  ] as const)("supports Expect: 100-continue (%s)", async (action, statusCode, effects) => {
    const { guard, service } = await guardedService({});
    const holding = heldRequest(guard);
    const responded = once(expectingContinue(guard), "response");
    (await holding)[action]();
    const [response] = await responded;
    response.destroy();
    expect([response.statusCode, service.seen.length]).toEqual([statusCode, effects]);
  });

  it("holds no key if its client disconnects", async () => {
    const { guard } = await guardedService({});
    const holding = heldRequest(guard);
    const sent = expectingContinue(guard);
    const held = await holding;
    sent.destroy();
    await eventually(() => held.timeLeft() === 0, { timeout: 20_000 });
    held.start();
    expect(await (await guard.post("/charges", "key-1")).json()).toEqual({ id: "1" });
  });
});
