import { expect, it } from "vitest";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER } from "../../support/webhook-senders.ts";
import { eventually, onBothStores, openLab } from "../inbox/lab.ts";

const UNTYPED = { scheme: "hmac", ...HMAC_SENDER, id: "json:/id", targets: undefined };
const TYPED = { ...UNTYPED, type: "json:/kind" };
const sent = (id: string, kind = "paid") => sendNow("hmac", { id, kind });

onBothStores("a webhook whose path gets a type", (store) => {
  it.for([
    ["synchronously", undefined],
    ["through the inbox", ["upstream"]],
  ] as const)("delivers the retry of an event that failed without one, %s", async ([, targets], context) => {
    const lab = await openLab(context, store(), { webhook: UNTYPED });
    await lab.accept(sent("done"));
    lab.upstream.respond = () => 500;
    expect((await lab.post(sent("failed"))).status).toBe(500);
    await lab.restart({ webhook: { ...TYPED, targets } });
    lab.upstream.respond = () => 200;
    await lab.accept(sent("failed"));
    await eventually(() => expect(lab.upstream.attempts()).toEqual(["done@1", "failed@1", "failed@2"]));
    // This may be another event with the same id, so it must not be acknowledged as a duplicate.
    expect((await lab.post(sent("done", "refunded"))).status).toBe(422);
  });

  it("still rejects another type under the id of a failed event that had one", async (context) => {
    const lab = await openLab(context, store(), { webhook: TYPED });
    lab.upstream.respond = () => 500;
    expect([(await lab.post(sent("a"))).status, (await lab.post(sent("a", "refunded"))).status]).toEqual([500, 422]);
  });
});
