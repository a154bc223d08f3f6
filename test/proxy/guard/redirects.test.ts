import { describe, expect, it, vi } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { MISMATCH } from "../../../src/service/idempotency/mistakes.ts";
import { guardedService } from "../../support/guarded.ts";

function open(locations: Readonly<Record<string, string>>, status = 307) {
  return guardedService({}, ({ url }, response) => {
    const location = locations[url];
    if (location === undefined) response.end(`paid at ${url}`);
    else response.writeHead(status, { location }).end();
  });
}

describe("a redirect that repeats the request", () => {
  it.each([307, 308])("is followed with the same key, and each hop executes once: %i", async (status) => {
    const { service, guard } = await open({ "/pay": "/pay/", "/pay/": "now?a=1" }, status);
    const begin = vi.spyOn(guard.deps.store, "begin");
    for (const _ of [1, 2]) expect(await (await guard.post("/pay", "k")).text()).toBe("paid at /pay/now?a=1");
    expect(service.seen.map(({ url }) => url)).toEqual(["/pay", "/pay/", "/pay/now?a=1"]);
    expect(new Set(begin.mock.calls.map(([{ key }]) => key.slice(32)))).toEqual(new Set([":k", ".1:k", ".2:k"]));
  });

  it("frees the key for its path and query only, on any host", async () => {
    const { service, guard } = await open({ "/pay": "https://shop.example/pay/" });
    const status = async (path: string, body = "a") =>
      (await guard.post(path, "k", { body, redirect: "manual" })).status;
    expect([await status("/pay"), await status("/refund"), await status("/pay/?a=1")]).toEqual([307, 422, 422]);
    expect([await status("/pay/"), await status("/pay/", "b"), await status("/pay")]).toEqual([200, 422, 307]);
    expect(service.seen).toHaveLength(2);
  });

  it("is not logged as a reused key, unless the request is rejected", async () => {
    const { guard } = await open({ "/pay": "/pay/" });
    const begin = vi.spyOn(guard.deps.store, "begin");
    expect((await guard.post("/pay", "k", { body: "a" })).status).toBe(200);
    expect(guard.warnings).toEqual([]);
    for (const path of ["/pay/", "/refund"]) expect((await guard.post(path, "k", { body: "b" })).status).toBe(422);
    const [first, second] = new Set(begin.mock.calls.map(([at]) => locationOf(at).id));
    const logged = guard.warnings.map((line) => JSON.parse(line));
    expect(logged).toMatchObject([second, first].map((record) => ({ msg: MISMATCH, record, state: "SUCCEEDED" })));
  });

  it("is followed five times at most", async () => {
    const { guard } = await open(Object.fromEntries([6, 5, 4, 3, 2, 1].map((n) => [`/${n}`, `/${n - 1}`])));
    expect([(await guard.post("/5", "five")).status, (await guard.post("/6", "six")).status]).toEqual([200, 422]);
  });

  it("is not a 303", async () => {
    const { guard } = await open({ "/pay": "/receipt" }, 303);
    await guard.post("/pay", "k", { redirect: "manual" });
    expect((await guard.post("/receipt", "k")).status).toBe(422);
  });

  it("is recorded before the client sees it, even if its body is slow", async () => {
    const { guard } = await guardedService({}, ({ url }, response) => {
      if (url === "/pay/") return void response.end("paid");
      response.writeHead(307, { location: "/pay/" }).write("moved");
      setTimeout(() => response.end(), 200);
    });
    expect(await (await guard.post("/pay", "k")).text()).toBe("paid");
  });

  it("does not reach the service if the stored redirect cannot be read", async () => {
    const { service, guard } = await open({ "/pay": "/pay/" });
    vi.spyOn(guard.deps.store, "get").mockRejectedValue(new OncewardError("STORE_UNAVAILABLE", "timeout"));
    // A sidecar that is stopping does not retry the read for five seconds.
    guard.deps.stop();
    expect([(await guard.post("/pay", "k")).status, service.seen.length]).toEqual([503, 1]);
  });
});
