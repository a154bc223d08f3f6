import { expect, it, onTestFinished } from "vitest";
import { openEmbeddedInbox, openRedisInbox } from "../support/inbox-harness.ts";
import { playRandomCalls, SEED } from "./inbox/random.cases.ts";
import { inboxConformance } from "./inbox/suite.ts";

// Each test has its own namespace, so the tests spread over the shards.
inboxConformance("Redis", () => openRedisInbox(2));

it.each([SEED + 2, SEED + 3])("the embedded and Redis inboxes agree on random calls (seed %i)", async (seed) => {
  const harnesses = await Promise.all([openEmbeddedInbox(), openRedisInbox()]);
  onTestFinished(async () => void (await Promise.all(harnesses.map(({ close }) => close()))));
  const [embedded, redis] = await Promise.all(harnesses.map((harness) => playRandomCalls(harness, seed)));
  expect(redis).toEqual(embedded);
});
