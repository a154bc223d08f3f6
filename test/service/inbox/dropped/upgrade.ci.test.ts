/** 0.7.0 was the last release without lists of fields and the stale state. */

import { expect, it } from "vitest";
import { openOnceward } from "../../../../clients/typescript/src/index.ts";
import { startGrpcServer } from "../../../../src/server/grpc/server.ts";
import { openSnapshot } from "../../../contract/snapshots.ts";
import { openLab, PATH } from "../../../proxy/inbox/lab.ts";
import { ACCEPTS_LAG } from "../../../support/redis-lab.ts";
import { sendNow } from "../../../support/webhook-lab.ts";
import { HMAC } from "./steps.ts";

const webhook = {
  ...HMAC,
  namespace: "shop",
  secrets: "env:github",
  stream: "json:/stream",
  sequence: "json:/at",
  order: "newer",
};
const QUEUE = { namespace: "shop", source: PATH, target: "upstream" };

// 0.7.0 has delivered the event 5, dropped 4, paused the queue and queued 6.
it.for(["embedded", "redis", "postgres"] as const)(
  "delivers what 0.7.0 queued, lists what it dropped and shares its keys, on the %s store",
  async (kind, context) => {
    // The recorded Redis had no AOF, and its sidecar did not shut down, so the defaults would suspect a loss.
    const recorded = { version: "0.7.0-1171254", name: "inbox", kind, safety: ACCEPTS_LAG };
    const { openStore } = await openSnapshot(context, recorded);
    const lab = await openLab(context, undefined, { webhook, openStore });
    const server = await startGrpcServer(lab.deps, "127.0.0.1:0");
    const client = openOnceward({ address: server.address, timeoutMs: 60_000 });
    context.onTestFinished(() => {
      client.close();
      return server.stop(0);
    });
    const list = async (fields = {}) =>
      (await client.call("InboxService/ListDeliveries", { ...QUEUE, ...fields })).deliveries.map(({ key }) => key);
    const send = (at: number) => lab.post(sendNow("github", { id: `%,${at}`, stream: "a,b%", at }));

    for (const at of [5, 6]) expect((await send(at)).text).toContain("already received");
    await send(7);
    await client.call("InboxService/ResumeQueue", QUEUE);
    for (const at of [7, 8]) await send(at);
    await expect.poll(() => list()).toEqual([]);
    expect(lab.upstream.ids()).toEqual(["%,6", "%,7", "%,8"]);
    expect(await list({ state: "STALE" })).toEqual(["%,4"]);
  },
);
