import { writeFileSync } from "node:fs";
import { describe, expect, it, vi } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { parseAddressMap } from "../../../src/config/redis/address-map.ts";
import { parseDurability } from "../../../src/config/redis/durability.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import type { RedisStoreOptions } from "../../../src/store/redis/open.ts";
import { SentinelMaster } from "../../../src/store/redis-client/sentinel/master.ts";
import { reservePort } from "../../support/ports.ts";
import { documentedAcl, documentedSentinelAcl } from "../../support/redis-acl.ts";
import { ACCEPTS_LAG, live, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisSentinel } from "../../support/redis-sentinel.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

const lab = redisLab();

const NO_FILES = { ca: "", certificate: "", privateKey: "", password: "" };

function open(url: string, parts: Partial<RedisStoreOptions> = {}) {
  const timeouts = { commandTimeout: durationMs(3000), connectTimeout: durationMs(2000) };
  return lab.open([{ name: "main", url }], {
    ...ACCEPTS_LAG,
    ...timeouts,
    firstVerifyTimeout: durationMs(10),
    ...parts,
  });
}

const serving = (store: IdempotencyStore) => expect.poll(() => store.status().serving, SOON).toBe(true);
const reasonOf = (store: IdempotencyStore) => expect.poll(() => store.status().reason, SOON);
const warningCodes = (store: IdempotencyStore) => store.status().warnings.map(({ code }) => code);

function servedBy(store: IdempotencyStore, { port }: RedisServer) {
  return expect
    .poll(() => store.status().shards, SOON)
    .toMatchObject([{ state: "serving", address: `127.0.0.1:${port}` }]);
}

async function finishedEffect(store: IdempotencyStore) {
  await serving(store);
  const effect = subjectOf(live(store));
  await effect.finish((await effect.start()).record.token);
  return effect;
}

function passwordFile({ group }: RedisSentinel, text: string): string {
  writeFileSync(group.file("password"), text);
  return group.file("password");
}

describe("a store behind Sentinel", () => {
  // `kill` terminates the master's process, and `hold` pauses it.
  it.each(["kill", "hold"] as const)("follows a failover without loss (master's fault: %s)", async (fault) => {
    const sentinel = await lab.sentinel({ replicas: 2, aof: "everysec", failAfterMs: 2000 });
    const store = await open(sentinel.url(3), { durability: parseDurability("replicas:1") });
    const effect = await finishedEffect(store);
    await (await sentinel.master())[fault]();
    const master = await sentinel.master();
    await servedBy(store, master);
    expect(await effect.begin()).toMatchObject({ kind: "replay" });
    expect(store.status().gaps).toEqual([]);
    expect((await sentinel.group.info(master, "info", "keyspace")).db3).toBeDefined();
  });

  it("does not report the new master as serving before it has connected to it", async ({ onTestFinished }) => {
    const sentinel = await lab.sentinel();
    const onChange = vi.spyOn(SentinelMaster.prototype, "onChange");
    onTestFinished(() => onChange.mockRestore());
    const store = await open(sentinel.url());
    await serving(store);
    const discovery = onChange.mock.contexts[0] as SentinelMaster;
    const atSwitch = new Promise((resolve) => discovery.onChange(() => resolve(store.status().shards)));
    const master = await sentinel.failover();
    expect(await atSwitch).not.toMatchObject([{ state: "serving", address: `127.0.0.1:${master.port}` }]);
    await servedBy(store, master);
  });

  it("switches its calls and its subscription away from an old master that still accepts writes", async () => {
    const sentinel = await lab.sentinel();
    const store = await open(sentinel.url());
    await serving(store);
    const effect = subjectOf(live(store));
    const onWake = vi.fn();
    store.watch(effect.at, onWake);
    const old = await sentinel.master();
    await sentinel.client(old).call("acl", "setuser", "default", "-slaveof", "-replicaof"); // it stays a master
    const master = await sentinel.failover();
    await servedBy(store, master);
    expect((await sentinel.group.info(old)).role).toBe("master");
    await expect.poll(() => sentinel.client(master).pubsub("CHANNELS", "onceward:*"), SOON).toHaveLength(1);
    const { token } = (await effect.start()).record;
    await effect.begin({}, { notifyWhenEnded: true });
    onWake.mockClear();
    await effect.finish(token);
    await expect.poll(() => onWake.mock.calls.length, SOON).toBeGreaterThan(0);
  });

  it("ignores a paused sentinel, and a sentinel that has missed a failover", async () => {
    const sentinel = await lab.sentinel();
    const outdated = await lab.server({
      tcp: true,
      config: [`sentinel monitor payments 127.0.0.1 ${await reservePort()} 2`],
      args: ["--sentinel"],
    });
    const master = await sentinel.failover();
    sentinel.sentinels[0]?.hold();
    await servedBy(await open(sentinel.url().replace("//", `//127.0.0.1:${outdated.port},`)), master);
  });

  it("warns about a sentinel that is down, and keeps serving even if all sentinels are down", async () => {
    const sentinel = await lab.sentinel({ aof: "everysec", config: ["min-replicas-to-write 1"] });
    await sentinel.sentinels[0]?.kill();
    const store = await open(sentinel.url());
    const effect = await finishedEffect(store);
    expect(warningCodes(store)).toEqual(["SENTINEL_UNAVAILABLE"]);
    for (const one of sentinel.sentinels) await one.kill();
    await sentinel.client(await sentinel.master()).call("client", "kill", "type", "normal");
    await expect.poll(() => store.status().warnings[0]?.message, SOON).toContain("no sentinel can be reached");
    await expect.poll(() => effect.begin().catch(String), SOON).toMatchObject({ kind: "replay" });
  });

  it("warns that a failover can lose writes, and disconnects from the sentinels when it closes", async () => {
    const sentinel = await lab.sentinel({ aof: "everysec" });
    const store = await open(sentinel.url());
    await serving(store);
    expect(warningCodes(store)).toEqual(["UNSAFE_FAILOVER"]);
    await store.close();
    for (const one of sentinel.sentinels) {
      // Only the sentinels' own connections, which have a name, remain on the TCP port.
      await expect.poll(() => sentinel.client(one).call("client", "list"), SOON).not.toMatch(/addr=127.* name= /);
    }
  });
});

describe("authentication with Sentinel", () => {
  it("uses TLS and the documented ACL users for the master and the sentinels", async () => {
    const sentinel = await lab.sentinel({
      ...{ tls: true, password: "admin", acl: documentedAcl(), sentinelPassword: "sentinel-admin" },
      sentinelConfig: [`user watcher on >watching ${documentedSentinelAcl()}`],
    });
    const files = { ...NO_FILES, ca: sentinel.group.caFile, sentinelPassword: passwordFile(sentinel, "watching\r\n") };
    const store = await open(sentinel.url(), { files, sentinelUsername: "watcher" });
    const effect = await finishedEffect(store);
    await sentinel.settled(1);
    await servedBy(store, await sentinel.failover());
    expect(await effect.begin()).toMatchObject({ kind: "replay" });
    expect(warningCodes(store)).not.toContain("SENTINEL_UNAVAILABLE");
    for (const one of sentinel.sentinels) expect(await sentinel.client(one).call("acl", "log")).toEqual([]);

    await reasonOf(await open(sentinel.url())).toContain("set ONCEWARD_REDIS_CA");
    await reasonOf(await open(sentinel.url().replace("rediss", "redis"))).toContain("write rediss-sentinel://");
  });

  it("tells wrong sentinel and master passwords apart, and reloads the sentinel password file", async () => {
    const sentinel = await lab.sentinel({ password: "data", sentinelPassword: "sentinels" });
    const setting = "ONCEWARD_REDIS_SENTINEL_PASSWORD_FILE";
    await reasonOf(await open(sentinel.url())).toContain(`it requires a password (NOAUTH): set ${setting}`);
    const files = { ...NO_FILES, sentinelPassword: passwordFile(sentinel, "data") };
    const store = await open(sentinel.url(), { files });
    await reasonOf(store).toContain(`authentication failed (WRONGPASS): check ${setting}`);
    expect(store.status().isUnsupported).toBe(true);
    passwordFile(sentinel, "sentinels\n\n");
    await reasonOf(store).toContain("_USERNAME. The password file has a blank line after the password");
    passwordFile(sentinel, "sentinels");
    await serving(store);
    expect(store.status().isUnsupported).toBe(false);
    const wrong = await open(sentinel.url().replace(":data@", ":sentinels@"), { files });
    await reasonOf(wrong).toContain("(WRONGPASS): check the user and password in ONCEWARD_STORE");
    expect(wrong.status().isUnsupported).toBe(true);
  });
});

describe("a mistake in a Sentinel setup", () => {
  it("gets an error that names the fix", async () => {
    const sentinel = await lab.sentinel({ replicas: 0 });
    const [master, first] = [(await sentinel.master()).port, sentinel.sentinels[0]?.port];
    const closed = await reservePort();
    const mistakes = [
      [sentinel.url(0, "paymnts"), "no master named paymnts (it monitors payments): correct the master name"],
      [`redis-sentinel://127.0.0.1:${closed}/payments`, "no sentinel can be reached"],
      [`redis-sentinel://127.0.0.1:${closed},127.0.0.1:${master}/payments`, "it is not a sentinel: use the sentinels'"],
      [`redis://127.0.0.1:${first}`, "if it is a sentinel, write redis-sentinel://host:port/master-name"],
      [`redis://127.0.0.1:${first}/1`, "if it is a sentinel, write redis-sentinel://host:port/master-name"],
      [sentinel.url().replace("redis", "rediss"), "redis-sentinel://"],
    ] as const;
    await Promise.all(mistakes.map(async ([url, fix]) => reasonOf(await open(url)).toContain(fix)));
  });

  it("names a master address that is unreachable, and works once that address is remapped", async () => {
    const [master, announced] = [await lab.server({ tcp: true }), `127.0.0.1:${await reservePort()}`];
    const config = [`sentinel monitor payments ${announced.replace(":", " ")} 1`];
    const sentinel = await lab.server({ tcp: true, config, args: ["--sentinel"] });
    const url = `redis-sentinel://127.0.0.1:${sentinel.port}/payments`;
    await reasonOf(await open(url)).toMatch(new RegExp(`announced address ${announced} .*ONCEWARD_REDIS_ADDRESS_MAP`));
    const addressMap = parseAddressMap(`${announced}=127.0.0.1:${master.port}`);
    await servedBy(await open(url, { addressMap }), master);
  });
});
