/** A Begin that Redis executes after the sidecar has reported it as failed. */

import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { type Address, type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { eventually } from "../../support/eventually.ts";
import { type Client, openClient, refusalOf } from "../../support/grpc.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { killAll, startReadyProcess } from "../../support/sidecar.ts";
import { anAddress, started, stateOf } from "./lab.ts";

const HOLD = { lapsePolicy: "hold", leaseMs: 600_000, attemptId: "attempt-1" } as const;
const POLL = { timeout: 60_000, interval: 100 };

let redis: RedisServer;
let withoutRetries: Client;
let first: Onceward;
let second: Onceward;
beforeAll(async () => {
  redis = await RedisServer.start();
  const env = { ONCEWARD_STORE: redis.url(), ONCEWARD_REDIS_COMMAND_TIMEOUT: "1s" };
  const start = async () => (await startReadyProcess(env)).ready.listen;
  const address = await start();
  withoutRetries = openClient(address);
  [first, second] = [openOnceward({ address }), openOnceward({ address: await start() })];
});
afterAll(async () => {
  for (const client of [withoutRetries, first, second]) client.close();
  await killAll();
  await redis.remove();
});

async function failedBegin({ operation = "", key }: Address, leaseMs: number): Promise<void> {
  await eventually(() => started(first, anAddress())); // Redis is served, and has the script.
  const address = { operation, key };
  redis.hold();
  const begin = withoutRetries.begin({ address, leaseMs, lapsePolicy: "HOLD", attemptId: HOLD.attemptId });
  const { errorInfo } = await refusalOf(begin).finally(() => redis.letGo());
  expect(errorInfo?.reason).toBe("STORE_UNAVAILABLE");
}

const becomes = (address: Address, state: string) => expect.poll(() => stateOf(first, address), POLL).toBe(state);

it("is held under HOLD if its caller has given up, although nothing ran", async () => {
  const address = anAddress();
  await failedBegin(address, 100);
  await becomes(address, "unknown");
  const effect = vi.fn();
  await expect(first.run(address, {}, effect)).rejects.toMatchObject({ outcome: { kind: "unresolved" } });
  expect(effect).not.toHaveBeenCalled();
});

// The first sidecar sees the same as above, which is why it must not release the attempt by itself.
it("stays held if its caller got the attempt from another sidecar and then crashed", async () => {
  const address = anAddress();
  await failedBegin(address, HOLD.leaseMs);
  await becomes(address, "inProgress");
  const attempt = await started(second, address, HOLD);
  expect(attempt.resumed).toBe(true);
  await second.renew(address, { token: attempt.token, endLease: true });
  expect((await first.begin(address, HOLD)).kind).toBe("unresolved");
});
