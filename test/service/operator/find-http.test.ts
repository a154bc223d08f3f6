import { describe, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { findRecords } from "../../../src/service/admin/find-records.ts";
import { type Guarded, guardedService } from "../../support/guarded.ts";
import { caller, received } from "../../support/service.ts";
import { openWebhookLab, sendNow } from "../../support/webhook-lab.ts";
import { openLab } from "../inbox/lab.ts";

async function statesOf({ deps }: Guarded, request: object) {
  const response = await findRecords(
    deps,
    received("AdminService", "FindRecords", { key: "k1", ...request }),
    caller(),
  );
  return response.records?.map(({ state }) => state);
}

describe("FindRecords", () => {
  it("finds an Idempotency-Key by its client's scope, with each redirect that it followed", async () => {
    const { guard } = await guardedService({}, ({ url }, response) => {
      response.writeHead(url === "/old" ? 307 : 200, { location: "/new" }).end();
    });
    await (await guard.post("/old", "k1")).arrayBuffer();
    expect(await statesOf(guard, { scope: "Bearer alice" })).toHaveLength(2);
    expect(await statesOf(guard, { scope: "Bearer bob" })).toEqual([]);
    expect(await statesOf(guard, {})).toEqual([]);
  });

  it("finds it under a scope of several parts, and under one path of the preset acp", async () => {
    const env = { ONCEWARD_HTTP_SCOPE: "header:x-user,header:x-tenant" };
    const { guard } = await guardedService({ env, http: { routes: [{ match: { path: "/*" }, preset: "acp" }] } });
    await (await guard.post("/checkout", "k1", { headers: { "x-user": "42", "x-tenant": "7" } })).arrayBuffer();
    const scope = { scope: "42", path: "/checkout" };
    expect(await statesOf(guard, { ...scope, scopeParts: { "header:x-tenant": "7" } })).toEqual(["SUCCEEDED"]);
    expect(await statesOf(guard, scope)).toEqual([]);
  });

  it("finds a webhook's event id, also one that is too long for a key or in a stream", async () => {
    const lab = await openWebhookLab([
      { path: "/plain", scheme: "stripe" },
      { path: "/ordered", scheme: "stripe", stream: "json:/order", sequence: "json:/at", order: "newer" },
    ]);
    const client = openOnceward({ address: lab.listen });
    onTestFinished(() => {
      client.close();
      return lab.stop();
    });
    const long = "e".repeat(600);
    await lab.deliver("/plain", sendNow("stripe", { id: long }));
    await lab.deliver("/ordered", sendNow("stripe", { id: "evt_1", order: "o-1", at: 5 }));
    expect((await client.admin.find(long)).records).toMatchObject([{ address: { operation: "/plain" } }]);
    const { records } = await client.admin.find("evt_1", { stream: "o-1" });
    expect(records).toMatchObject([{ address: { operation: "/ordered" }, state: "succeeded" }]);
  });

  it("finds an inbox event's record for each target", async () => {
    const lab = await openLab({ topic: { targets: ["a", "b"] } });
    await lab.enqueue("k1", "s");
    await lab.settle();
    const { records } = await lab.client().admin.find("k1", { namespace: lab.namespace, stream: "s" });
    expect(records.map(({ address }) => address.operation)).toEqual(["orders#a", "orders#b"]);
  });
});
