/** Events that 0.3.0 queued, with the settings whose stored digest has changed since. */
import { join } from "node:path";
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { ROOT, treeOf } from "../../contract/tree.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER, type Sent } from "../../support/webhook-senders.ts";
import { eventually, openReceiver, post, prepareSidecar, QUICK } from "./lab.ts";

afterAll(killAll);

const tree = treeOf({ commit: "bcd9580" });
const OLD = [process.execPath, join(tree?.path ?? ROOT, "src/main.ts"), "serve"] as const;
const IDS = ["a", "b", "c", "d", "e", "f"];

function sent(id: string, type = "created"): Sent {
  const { headers, body } = sendNow("hmac", { id });
  return { headers: { ...headers, "x-topic": type }, body };
}

/** Starts 0.3.0, and has it queue events that the target rejects until `recover` is called. */
async function queueWithOld(context: TestContext, store: string | undefined) {
  const target = await openReceiver(context);
  const { environment } = await prepareSidecar(context, store, {
    webhook: { scheme: "hmac", ...HMAC_SENDER, id: "body", type: "header:x-topic", targets: ["audit"] },
    targets: { audit: { ...QUICK, backoff_cap: "200ms", max_attempts: 0, url: target.url, secrets: "env:FIRST" } },
  });
  const old = await startProcess(environment, OLD);
  target.respond = () => 503;
  for (const id of IDS) await post(old.ready.http, sent(id));
  await eventually(() => expect(new Set(target.ids()).size).toBe(IDS.length));
  const lines = (requests: typeof target.received) =>
    requests.map(({ id, headers }) => `${id} ${headers["webhook-id"]}`);
  const queued = [...new Set(lines(target.received))].sort();
  const accepted: typeof target.received = [];
  const recover = () => {
    target.respond = (request) => accepted.push(request) && 200;
  };
  return { environment, old, queued, recover, delivered: () => lines(accepted).sort() };
}

describe.skipIf(tree === undefined)("events that 0.3.0 queued under id: body", () => {
  it("are delivered once after an upgrade, with the same webhook-id", async (context) => {
    const { environment, old, queued, recover, delivered } = await queueWithOld(context, undefined);
    old.signal("SIGTERM");
    await old.exited;
    recover();
    const current = await startProcess(environment);
    for (const id of IDS) expect((await post(current.ready.http, sent(id))).text).toContain("already received");
    expect((await post(current.ready.http, sent("a", "deleted"))).status).toBe(422);
    await eventually(() => expect(delivered()).toHaveLength(IDS.length));
    current.signal("SIGTERM");
    await current.exited;
    expect(delivered()).toEqual(queued);
  });

  it("are delivered once while both versions share a store and receive each other's retries", async (context) => {
    const redis = await RedisServer.start();
    context.onTestFinished(() => redis.remove());
    const { environment, old, queued, recover, delivered } = await queueWithOld(context, redis.url());
    const current = await startProcess(environment);
    const sendToBoth = async () => {
      for (const { ready } of [current, old]) {
        for (const id of [...IDS, "new"]) expect((await post(ready.http, sent(id))).status).toBe(200);
      }
    };
    await sendToBoth();
    recover();
    await eventually(() => expect(delivered()).toHaveLength(IDS.length + 1));
    await sendToBoth();
    for (const sidecar of [current, old]) sidecar.signal("SIGTERM");
    await Promise.all([current.exited, old.exited]);
    expect(delivered()).toEqual([...queued, expect.stringMatching(/^new msg_/)]);
  });
});
