import { afterAll, beforeAll } from "vitest";
import { openCluster } from "../support/cluster-harness.ts";
import { inboxOf } from "../support/inbox-harness.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { inboxConformance } from "./inbox/suite.ts";
import { conformance } from "./suite.ts";

let cluster: RedisCluster;
beforeAll(async () => {
  cluster = await RedisCluster.start({ masters: 3, replicas: 1 });
});
afterAll(() => cluster.remove());

conformance("Redis Cluster", () => openCluster(cluster));
inboxConformance("Redis Cluster", async () => inboxOf(await openCluster(cluster)));
