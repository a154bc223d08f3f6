/** The background cleanup after a real Redis outage. */

import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { backlogOf } from "../../../clients/typescript/src/backlog.ts";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { eventually } from "../../support/eventually.ts";
import { untilReady } from "../../support/ready.ts";
import { AOF_ALWAYS, RedisServer } from "../../support/redis-server.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { stateOf } from "./lab.ts";

const POLL = { timeout: 60_000, interval: 100 };
const SLOW = { timeout: 180_000 };
const LEASE_MS = 1000;

let redis: RedisServer;
beforeEach(async () => {
  redis = await RedisServer.start({ args: AOF_ALWAYS });
});
afterEach(() => killAll().finally(() => redis.remove()));

async function startInstance() {
  const sidecar = await startProcess({ ONCEWARD_STORE: redis.url() });
  const client = openOnceward({ address: sidecar.ready.listen });
  onTestFinished(() => client.close());
  await untilReady(sidecar.ready.ops);
  return { sidecar, client };
}

it(
  "stores all 20 effects that finished in an outage, although their retries failed on another client",
  SLOW,
  async () => {
    const [first, second] = await Promise.all([startInstance(), startInstance()]);
    const addresses = Array.from({ length: 20 }, (_, n) => ({ operation: "charge", key: `payment-${n}` }));
    const options = { repeatable: true, leaseMs: LEASE_MS };
    const finished = Promise.withResolvers<string>();
    const effect = vi.fn(() => finished.promise);
    const calls = Promise.allSettled(addresses.map(({ key }) => first.client.once("charge", key, effect, options)));
    await expect.poll(() => effect.mock.calls.length, POLL).toBe(20);

    await redis.stop();
    // The Completes then arrive after the cleanup, which is the worse order.
    first.sidecar.signal("SIGSTOP");
    finished.resolve("receipt");
    const retries = addresses.map(({ key }) => second.client.once("charge", key, effect, options));
    await Promise.all(retries.map((retry) => expect(retry).rejects.toMatchObject({ outcome: "noAnswer" })));
    await sleep(LEASE_MS);
    await redis.restart();
    await eventually(() => Promise.all(addresses.map((address) => backlogOf(second.client)?.flush(address))));
    first.sidecar.signal("SIGCONT");
    await calls;

    const states = () => Promise.all(addresses.map((address) => stateOf(second.client, address)));
    await expect.poll(states, POLL).toEqual(addresses.map(() => "succeeded"));
    expect(effect).toHaveBeenCalledTimes(20);
  },
);
