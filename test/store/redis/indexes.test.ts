import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { openRedisStore } from "../../../src/store/redis/open.ts";
import { operatorCases } from "../../conformance/operator/rpcs.cases.ts";
import { operatorOver, WHO } from "../../support/operator.ts";
import { CLOCK_SNIPPET, openRedis, type RedisHarness, storeOptions } from "../../support/redis-harness.ts";

/** The rules that the first releases documented. They must stay enough. */
const RELEASED_ACL = [
  "on >password ~onceward:* ~{ow* &onceward:ended -@all +evalsha +script|load +time +info",
  "+config|get +select +get +exists +getrange +mget +set +del +setrange +pexpireat",
  "+zadd +zrem +zrange +publish +subscribe",
];

describe("the audit and lookup indexes, with the ACL of the first releases,", () => {
  let harness: RedisHarness;
  let store: IdempotencyStore;
  beforeAll(async () => {
    harness = await openRedis(1);
    await harness.call("ACL", "SETUSER", "onceward", ...RELEASED_ACL.join(" ").split(" "), "~test:clock");
    const url = `redis+unix://onceward:password@localhost${harness.servers[0]?.socket}`;
    store = await openRedisStore(storeOptions([{ name: "main", url }], { clockSnippet: CLOCK_SNIPPET }));
  });
  afterAll(async () => {
    await store.close();
    await harness.close();
  });

  operatorCases(() => ({ store, advance: harness.advance }));

  it("do not fail an operator's action if an index key has the wrong Redis type", async () => {
    const { namespace, call, at, fail, deps } = await operatorOver(store);
    for (const kind of ["audit", "operations"]) await harness.call("SET", `onceward:index:${kind}:${namespace}`, "x");
    await fail({ key: "k" });
    await deps.indexer.flush();
    const forgotten = await call("AdminService/Forget", { address: at({ key: "k" }), ...WHO });
    expect(forgotten).toMatchObject({ outcome: "FORGOTTEN" });
  });

  it("caused no denied Redis command in the tests above", async () => {
    expect(await harness.call("ACL", "LOG")).toEqual([]);
  });
});
