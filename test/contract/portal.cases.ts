import { expect, it } from "vitest";
import { CAUSE, FAILED, sendEvent, upload, withPortal } from "./portal.ts";
import type { Opened } from "./stored.cases.ts";

/** Another build continues what `storePortal` wrote. */
export function portalCases(on: () => Opened): void {
  it("keeps a cause, and tells a retry from another event type or another large body", () =>
    withPortal(on().serving, async (shop) => {
      const { record } = await shop.call("IdempotencyService/Get", { address: FAILED });
      expect(record?.checkpoint?.name).toBe(CAUSE);
      expect([await sendEvent(shop, "created"), await sendEvent(shop, "deleted")]).toEqual([200, 422]);
      expect([await upload(shop, "first"), await upload(shop, "other")]).toEqual([200, 422]);
      expect(shop.received).toEqual([]);
    }));
}
