import { expect, it } from "vitest";
import { OncewardError } from "../../src/base/errors.ts";
import type { RecordAddress } from "../../src/domain/address.ts";
import type { ServiceDeps } from "../../src/service/context.ts";
import type { IncomingEvent } from "../../src/service/inbox/accept.ts";
import type { SourceSettings } from "../../src/service/inbox/hub.ts";
import { wasDeliveredWithOtherBody } from "../../src/service/outbox/reused-key.ts";

const TOPIC = { namespace: "shop", source: "orders", targets: ["a", "b"] } as unknown as SourceSettings;

/** Only the second target has a record. */
function compareWith(fields: object, { type = "created", order = "arrival" } = {}): Promise<boolean> {
  const get = async ({ operation }: RecordAddress) =>
    operation === "orders#b" ? { kind: "found", record: { state: "succeeded", ...fields } } : { kind: "not_found" };
  const deps = { store: { get }, inbox: { target: () => ({ events: ["created"] }) } } as unknown as ServiceDeps;
  const event = { details: { key: "k", stream: "s", type }, digest: "new" } as IncomingEvent;
  return wasDeliveredWithOtherBody(deps, { ...TOPIC, order } as SourceSettings, event);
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

it("ignores a target that filters the event out, unless the event has to advance its stream", async () => {
  const record = { result: { metadata: [["webhook-sha256", "old"]] } };
  expect(await compareWith(record, { type: "paid" })).toBe(false);
  expect(await compareWith(record, { type: "paid", order: "next" })).toBe(true);
});
