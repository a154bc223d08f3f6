/** The background cleanup after a real Redis outage. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { backlogOf } from "../../../clients/typescript/src/backlog.ts";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { LATEST_RELEASE } from "../../contract/releases.ts";
import { treeOf } from "../../contract/tree.ts";
import { MAIN } from "../../support/program.ts";
import { AOF_ALWAYS, RedisServer } from "../../support/redis-server.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { anAddress, started, stateOf } from "./lab.ts";

const POLL = { timeout: 60_000, interval: 100 };
const SLOW = { timeout: 180_000 };
const LEASE_MS = 1000;
const released = LATEST_RELEASE && treeOf(LATEST_RELEASE);

let redis: RedisServer;
beforeEach(async () => {
  redis = await RedisServer.start({ args: AOF_ALWAYS });
});
afterEach(() => killAll().finally(() => redis.remove()));

async function startInstance(main = MAIN) {
  const sidecar = await startProcess({ ONCEWARD_STORE: redis.url() }, [process.execPath, main, "serve"]);
  const client = openOnceward({ address: sidecar.ready.listen });
  onTestFinished(() => client.close());
  await vi.waitFor(() => started(client, anAddress()), POLL);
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
    await vi.waitFor(() => Promise.all(addresses.map((address) => backlogOf(second.client)?.flush(address))), POLL);
    first.sidecar.signal("SIGCONT");
    await calls;

    const states = () => Promise.all(addresses.map((address) => stateOf(second.client, address)));
    await expect.poll(states, POLL).toEqual(addresses.map(() => "succeeded"));
    expect(effect).toHaveBeenCalledTimes(20);
  },
);

it.skipIf(released === undefined)(
  "releases its attempt through the latest release (needs git's history)",
  SLOW,
  async () => {
    const { client } = await startInstance(join(released!.path, "src/main.ts"));
    const effect = vi.fn(() => "receipt");
    redis.hold();
    const failed = client.once("charge", "k", effect, { fingerprint: "a" }).finally(() => redis.letGo());
    await expect(failed).rejects.toMatchObject({ outcome: "noAnswer" });
    await expect.poll(() => stateOf(client, { operation: "charge", key: "k" }), POLL).toBe("retryable");
    expect(await client.once("charge", "k", effect, { fingerprint: "a" })).toBe("receipt");
    expect(effect).toHaveBeenCalledOnce();
  },
);
