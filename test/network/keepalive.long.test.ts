/** Keepalive fails no call: the four clients, with their defaults, through stalls and an idle time. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { GO_MS_MAX } from "../clients/go/go.ts";
import { type ProxyProgram, startProxy } from "../docs/proxies/program.ts";
import { MINUTE, SECOND } from "../support/commands.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder, killAll, type RunningSidecar, startReadyProcess } from "../support/sidecar.ts";
import { type Caller, callerCommand, LANGUAGES, startCaller } from "./callers.ts";

const folder = freshFolder();
const callers = new Map<string, Caller>();
const proxies: ProxyProgram[] = [];
const addresses = new Map<string, string>();
let redis: RedisServer;
let current: RunningSidecar;

beforeAll(async () => {
  redis = await RedisServer.start();
  const env = { ONCEWARD_STORE: redis.url() };
  const other = await startReadyProcess(env);
  current = await startReadyProcess(env);
  addresses.set("direct", current.ready.listen);
  for (const name of ["nginx", "HAProxy", "Envoy"] as const) {
    const proxy = await startProxy(name, [current.ready, other.ready]);
    proxies.push(proxy);
    addresses.set(name, proxy.address);
  }
  for (const language of LANGUAGES) callers.set(language, startCaller(await callerCommand(language, folder.path)));
}, GO_MS_MAX);
afterAll(async () => {
  for (const caller of callers.values()) caller.stop();
  for (const proxy of proxies) await proxy.stop();
  await killAll();
  await redis.remove();
  folder.remove();
});

/** Starts a call from each client to each address. Resolves with the failures. */
async function callAll(round: string): Promise<string[]> {
  const calls = [...callers].flatMap(([language, caller]) =>
    [...addresses].map(async ([way, address]) => {
      const key = `${round}/${language}/${way}`;
      const outcome = await caller.charge(address, key);
      const runs = caller.ran.filter((one) => one === key).length;
      return outcome === "ok" && runs === 1 ? [] : [`${key} ran ${runs} times: ${outcome}`];
    }),
  );
  return (await Promise.all(calls)).flat();
}

it("every client reaches every address", async () => {
  await expect.poll(() => callAll(`first-${performance.now()}`)).toEqual([]);
});

// After 18 s without traffic, a ping is due during the stall.
it.each([2, 10])("running effects complete after a stall of %i s", { timeout: 3 * MINUTE }, async (seconds) => {
  await sleep(18 * SECOND);
  const ranBefore = [...callers.values()].flatMap(({ ran }) => ran).length;
  const running = callAll(`stall-${seconds}`);
  const started = () => [...callers.values()].flatMap(({ ran }) => ran).length - ranBefore;
  await expect.poll(started, { interval: 5 }).toBe(callers.size * addresses.size);
  current.signal("SIGSTOP");
  // A Begin that outlasts its 5 s timeout fails with or without keepalive.
  await sleep((seconds - 2) * SECOND);
  const begun = callAll(`during-${seconds}`);
  await sleep(2 * SECOND);
  current.signal("SIGCONT");
  expect([...(await running), ...(await begun)]).toEqual([]);
});

it("a connection still serves after five idle minutes", { timeout: 7 * MINUTE }, async () => {
  await sleep(5 * MINUTE);
  expect(await callAll("idle")).toEqual([]);
});
