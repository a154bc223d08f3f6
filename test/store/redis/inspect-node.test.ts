import { expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { inspectNode } from "../../../src/store/redis/shards/inspect-node.ts";
import type { Connection } from "../../../src/store/redis-client/connection.ts";
import { parseRedisUrl } from "../../../src/store/redis-client/url.ts";

const LOADING = "loading:1\r\naof_enabled:0\r\n";
const LOADED = "loading:0\r\naof_enabled:1\r\n";
const WITHOUT_AOF = "loading:0\r\naof_enabled:0\r\n";

/** Inspects a server that returns these replies to INFO, in order, and forbids CONFIG. */
async function inspect(...infos: string[]) {
  const send = async (command: string) => {
    if (command === "time") return [Buffer.from("1"), Buffer.from("0")];
    if (command === "info") return Buffer.from(`# Persistence\r\n${infos.shift()}`);
    throw new Error("forbidden");
  };
  const connection = { send, keepAwake() {} } as unknown as Connection; // an inspection uses nothing else
  const { facts } = await inspectNode(connection, {
    clock: systemClock,
    endpoint: parseRedisUrl("redis+unix:///unused"),
  });
  return { lacksAof: facts?.lacksAof, unread: infos };
}

it("reads INFO again if Redis was loading its AOF, which it reports as off meanwhile", async () => {
  expect(await inspect(LOADING, LOADED)).toEqual({ lacksAof: false, unread: [] });
});

it("reads INFO once if Redis is not loading", async () => {
  expect(await inspect(WITHOUT_AOF, LOADED)).toEqual({ lacksAof: true, unread: [LOADED] });
});
