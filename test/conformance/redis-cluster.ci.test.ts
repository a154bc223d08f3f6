import { afterAll, beforeAll } from "vitest";
import { parseDurability } from "../../src/config/redis/durability.ts";
import { RecordLeases } from "../../src/store/record-leases.ts";
import { openCluster } from "../support/cluster-harness.ts";
import { inboxOf } from "../support/inbox-harness.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { inboxConformance } from "./inbox/suite.ts";
import { leaseConformance } from "./lease.cases.ts";
import { conformance } from "./suite.ts";

let cluster: RedisCluster;
beforeAll(async () => {
  cluster = await RedisCluster.start({ masters: 3, replicas: 1 });
});
afterAll(() => cluster.remove());

const open = () => openCluster(cluster, { durability: parseDurability("none") });

conformance("Redis Cluster", open);
inboxConformance("Redis Cluster", async () => inboxOf(await open()));
leaseConformance("Redis Cluster", async () => {
  const { store, advance, close } = await open();
  return { leases: new RecordLeases(store), pass: advance, close };
});
