import { afterAll, beforeAll } from "vitest";
import { parseDurability } from "../../src/config/redis/durability.ts";
import { RecordLeases } from "../../src/store/record-leases.ts";
import { inboxOf } from "../support/inbox-harness.ts";
import { openSentinel } from "../support/redis-harness.ts";
import { RedisSentinel } from "../support/redis-sentinel.ts";
import { inboxConformance } from "./inbox/suite.ts";
import { leaseConformance } from "./lease.cases.ts";
import { conformance } from "./suite.ts";

let sentinel: RedisSentinel;
beforeAll(async () => {
  sentinel = await RedisSentinel.start();
});
afterAll(() => sentinel.remove());

// Every call waits for a replica, so that the suite also shows that this setting changes no outcome.
const open = (db: number) => openSentinel(sentinel, db, { durability: parseDurability("replicas:1") });

conformance("Sentinel", () => open(0));
inboxConformance("Sentinel", async () => inboxOf(await open(1)));
leaseConformance("Sentinel", async () => {
  const { store, advance, close } = await open(2);
  return { leases: new RecordLeases(store), pass: advance, close };
});
