import { expect, it } from "vitest";
import { OncewardError } from "../../src/base/errors.ts";
import type { RecordAddress } from "../../src/domain/address.ts";
import type { ServiceDeps } from "../../src/service/context.ts";
import type { IncomingEvent } from "../../src/service/inbox/accept.ts";
import type { SourceSettings } from "../../src/service/inbox/hub.ts";
import { wasDeliveredWithOtherBody } from "../../src/service/outbox/reused-key.ts";

const TOPIC = { namespace: "shop", source: "orders", targets: ["a", "b"] } as unknown as SourceSettings;
const EVENT = { details: { key: "k" }, digest: "new" } as IncomingEvent;

/** Only the second target has a record. */
function compareWith(fields: object): Promise<boolean> {
  const get = async ({ operation }: RecordAddress) =>
    operation === "orders#b" ? { kind: "found", record: { state: "succeeded", ...fields } } : { kind: "not_found" };
  return wasDeliveredWithOtherBody({ store: { get } } as unknown as ServiceDeps, TOPIC, EVENT);
}

it.for([
  ["another digest", { result: { metadata: [["webhook-sha256", "old"]] } }, true],
  ["the same digest", { result: { metadata: [["webhook-sha256", "new"]] } }, false],
  ["no digest", { result: { metadata: [["status", "200"]] } }, false],
  ["no result", {}, false],
  ["a corrupt result", { unreadable: new OncewardError("STORE_DAMAGED", "corrupt") }, false],
] as const)("decides whether a key was reused from a record with %s", async ([, fields, isReused]) => {
  expect(await compareWith(fields)).toBe(isReused);
});

it("does not guess while the record's encryption key is missing", async () => {
  await expect(compareWith({ unreadable: new OncewardError("KEY_MISSING", "no key") })).rejects.toThrow("no key");
});
