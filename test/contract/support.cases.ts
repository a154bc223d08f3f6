import { expect, it } from "vitest";
import { SOON } from "../support/redis-lab.ts";
import { REFUNDS, WHO, withShop } from "./shop.ts";
import type { Opened } from "./stored.cases.ts";
import { ERASED } from "./support.ts";

/** Another build continues what `storeSupport` wrote. Run these after cases that deliver, which must skip the queue. */
export function supportCases(on: () => Opened): void {
  it("replays an erased record without its result", () =>
    withShop(on().serving, async ({ call }) => {
      const response = await call("IdempotencyService/Begin", { address: ERASED, fingerprint: { json: "100" } });
      expect(response).toMatchObject({ outcome: "REPLAY", record: { state: "SUCCEEDED", resultOmitted: true } });
    }));

  it("keeps a queue paused, and delivers its event once when it is resumed", () =>
    withShop(on().serving, async ({ call, deliver, received }) => {
      const queues = async () => (await call("InboxService/ListQueues", { namespace: REFUNDS.namespace })).queues;
      expect(await queues()).toMatchObject([{ waiting: "1", paused: true }]);
      expect(await call("InboxService/ResumeQueue", { ...REFUNDS, ...WHO })).toMatchObject({ changed: true });
      await deliver();
      await expect.poll(queues, SOON).toMatchObject([{ waiting: "0", dead: "0" }]);
      expect(received.map(({ source, id }) => ({ source, id }))).toEqual([{ source: REFUNDS.source, id: "paused" }]);
    }));
}
