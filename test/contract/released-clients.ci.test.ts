/** Sidecars are updated before their clients: the four clients of the latest release, against today's sidecar. */
import { spawn } from "node:child_process";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ask, type Driver } from "../../clients/conformance/src/play.ts";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { GO_MS_MAX, HAS_GO } from "../clients/go/go.ts";
import { HAS_JAVA } from "../clients/java/java.ts";
import { lineDriver } from "../clients/line-driver.ts";
import { pythonWithTools } from "../clients/python/python.ts";
import { drive } from "../clients/typescript/driver.ts";
import { openRelay } from "../clients/typescript/relay.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { releasedGo, releasedJava } from "./released-programs.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { releasedClient, releasedPath, treeOf } from "./tree.ts";

const LANGUAGES = ["TypeScript", "Python", ...(HAS_GO ? ["Go"] : []), ...(HAS_JAVA ? ["Java"] : [])];
const DONE = { returns: "receipt", effect_runs: 1 };
const REPLAYED = { returns: "receipt", effect_runs: 0 };

const folder = freshFolder();
const closing: (() => unknown)[] = [folder.remove];
afterAll(async () => {
  await killAll();
  for (const close of closing.reverse()) close();
});

function startLines([file, ...args]: readonly [string, ...string[]], env = {}): Driver {
  const driver = lineDriver(spawn(file, [...args, "lines"], { env: { ...process.env, ...env } }));
  closing.push(driver.stop);
  return driver.drive;
}

describe.skipIf(treeOf(LATEST_RELEASE) === undefined)(`the clients of ${LATEST_RELEASE.version}`, () => {
  const drivers = new Map<string, Driver>();
  let address: string;
  beforeAll(async () => {
    const client = await releasedClient();
    const released: { drive: typeof drive } = await import(releasedPath("test/clients/typescript/driver.ts"));
    drivers.set("TypeScript", (at, calls) => released.drive(client.openOnceward({ address: at }), calls));
    const python = [await pythonWithTools(), releasedPath("clients/python/conformance.py"), "aio"] as const;
    drivers.set("Python", startLines(python, { PYTHONPATH: releasedPath("clients/python/src") }));
    if (HAS_GO)
      drivers.set("Go", await releasedGo(folder.path, { module: "clients/go", name: "./internal/conformance" }));
    if (HAS_JAVA) drivers.set("Java", startLines(await releasedJava(folder.path, "Driver")));
    address = (await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` })).ready.listen;
  }, GO_MS_MAX);

  const play = async (language: string, calls: readonly object[], at = address) =>
    JSON.parse(await ask(drivers.get(language)!, at, JSON.stringify(calls)));

  it.each(LANGUAGES)("%s runs an effect once although responses are lost, and all replay it", async (language) => {
    const call = (effect: object) => ({ once: { operation: "charge", key: language, repeatable: true, effect } });
    const relay = await openRelay(address);
    closing.push(relay.close);
    relay.fate = ({ rpc }) => (relay.asked.filter((asked) => asked.rpc === rpc).length === 1 ? "lose" : "pass");
    expect(await play(language, [call({ returns: "receipt" })], relay.address)).toEqual([DONE]);
    expect(relay.asked.filter(({ rpc }) => rpc.startsWith("Complete")).length).toBeGreaterThan(1);
    const retry = [call({ returns: "a second charge" })];
    for (const other of LANGUAGES) expect(await play(other, retry), other).toEqual([REPLAYED]);
    expect(JSON.parse(await drive(openOnceward({ address }), JSON.stringify(retry)))).toEqual([REPLAYED]);
  });

  it.each(LANGUAGES)("%s runs no effect after its retry window", async (language) => {
    const at = { operation: "charge", key: `late-${language}`, repeatable: true };
    const call = (retry_window_ms: number, effect: object) =>
      play(language, [{ once: { ...at, retry_window_ms, effect } }]);
    const timeout = { takes_ms: 20, fails: "the provider timed out" };
    for (const _ of [1, 2]) expect(await call(3_600_000, timeout)).toMatchObject([{ error: "effect", effect_runs: 1 }]);
    expect(await call(10, { returns: "a second charge" })).toMatchObject([{ outcome: "UNRESOLVED", effect_runs: 0 }]);
  });

  it.each(LANGUAGES)("%s runs an inner call once", async (language) => {
    const group = { operation: `outer-${language}`, within: "attempt", calls: [{ name: "mail" }, { name: "mail" }] };
    expect(await play(language, [{ group }])).toMatchObject([{ effect_runs: 1 }]);
  });

  it.skipIf(!HAS_GO)("Go holds a lease", async () => {
    const lease = { resource: "report", ttl_ms: 60_000, wait_ms: 0, effect: { returns: "receipt" } };
    expect(await play("Go", [{ lease }])).toEqual([DONE]);
  });
});
