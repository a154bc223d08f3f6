import { expect, it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { openWebhookLab, sendNow } from "../../support/webhook-lab.ts";

it("an event waits at its sender while nothing can be recorded, and reaches the service once after that", async () => {
  const redis = await RedisServer.start();
  const lab = await openWebhookLab([{ path: "/hooks", scheme: "stripe" }], { settings: { store: redis.url() } });
  try {
    const sent = sendNow("stripe", { id: "evt_1" });
    await redis.kill();
    const early = await lab.deliver("/hooks", sent);
    expect([early.status, early.headers.get("retry-after"), await early.json()]).toEqual([
      503,
      expect.stringMatching(/^[1-9]\d*$/),
      expect.objectContaining({ type: expect.stringMatching(/#store-unavailable$/), retryable: true }),
    ]);
    expect(lab.received).toEqual([]);
    await redis.restart();
    const again = () => lab.deliver("/hooks", sent);
    await eventually(async () => expect((await again()).status).toBe(200), { timeout: 60_000, interval: 500 });
    expect((await again()).headers.get("idempotent-replayed")).toBe("true");
    expect(lab.received).toHaveLength(1);
  } finally {
    await lab.stop();
    await redis.remove();
  }
});

it("an event with a subscription is delivered without the store only if its namespace fails open", async () => {
  const redis = await RedisServer.start();
  const lab = await openWebhookLab(
    [
      { path: "/open", scheme: "stripe" },
      { path: "/closed", scheme: "stripe", namespace: "other" },
    ],
    { settings: { store: redis.url(), http_namespace: "shop", namespaces: { shop: { fail_open: true } } } },
  );
  try {
    await redis.kill();
    const sent = sendNow("stripe", { id: "evt_1", api_version: "2024-06-20" });
    const responses = await Promise.all([lab.deliver("/open", sent), lab.deliver("/closed", sent)]);
    expect(responses.map(({ status }) => status)).toEqual([200, 503]);
    expect(lab.received.map(({ url }) => url)).toEqual(["/open"]);
  } finally {
    await lab.stop();
    await redis.remove();
  }
});
