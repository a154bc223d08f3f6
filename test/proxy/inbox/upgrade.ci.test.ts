/** Events that 0.3.0 queued, with the settings whose stored digest has changed since. */
import { expect, it } from "vitest";
import { openSnapshot } from "../../contract/snapshots.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER, type Sent } from "../../support/webhook-senders.ts";
import { openLab, openReceiver, QUICK } from "./lab.ts";

const IDS = ["a", "b", "c", "d", "e", "f"];

function sent(id: string, type = "created"): Sent {
  const { headers, body } = sendNow("hmac", { id });
  return { headers: { ...headers, "x-topic": type }, body };
}

interface Notes {
  /** For each store, the deliveries that 0.3.0 attempted and the target rejected, as `<id> <webhook-id>`. */
  readonly queued: Readonly<Record<string, readonly string[]>>;
}

it.for(["embedded", "redis"] as const)(
  "events that 0.3.0 queued under id: body are delivered once, with the same webhook-id, on the %s store",
  async (kind, context) => {
    const { openStore, notes } = await openSnapshot<Notes>(context, { version: "0.3.0-bcd9580", name: "inbox", kind });
    const target = await openReceiver(context);
    const sender = { scheme: "hmac", ...HMAC_SENDER, id: "body", type: "header:x-topic" };
    const lab = await openLab(context, undefined, {
      openStore,
      webhook: { ...sender, namespace: "shop", targets: ["audit"] },
      targets: { audit: { ...QUICK, max_attempts: 0, url: target.url, secrets: "env:FIRST" } },
    });
    for (const id of IDS) expect((await lab.post(sent(id))).text).toContain("already received");
    expect((await lab.post(sent("a", "deleted"))).status).toBe(422);
    await expect.poll(async () => (await lab.inbox()).sources("shop")).toMatchObject([{ queues: [] }]);
    await lab.stop();
    const delivered = target.received.map(({ id, headers }) => `${id} ${headers["webhook-id"]}`);
    expect(delivered.sort()).toEqual(notes.queued[kind]);
  },
);
