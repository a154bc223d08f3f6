import { openEmbedded } from "../support/embedded-harness.ts";
import { manyAtOnce } from "../support/many-at-once.ts";
import { openRedis } from "../support/redis-harness.ts";
import { conformance } from "./suite.ts";

conformance("embedded in format 1", () => openEmbedded({ format: 1 }));
conformance("redis in format 1, with batched calls,", async () => {
  const harness = await openRedis(1, { format: 1 });
  return { ...harness, store: manyAtOnce(harness.store) };
});
conformance("redis with three shards", () => openRedis(3));
