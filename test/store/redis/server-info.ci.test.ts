import { describe, expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { epochMs } from "../../../src/base/units.ts";
import { loadSettings } from "../../../src/config/load.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { findingsOf, type ServerFacts, serverFacts } from "../../../src/store/redis/shards/server-info.ts";
import { ACCEPTS_LAG, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, NO_PERSISTENCE } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

const lab = redisLab();

function warnings(store: IdempotencyStore): Record<string, string> {
  return Object.fromEntries(store.status().warnings.map(({ code, message }) => [code, message]));
}

describe("a correctly configured Redis", () => {
  it("gets no warning, and is reported as durable on disk", async () => {
    const server = await lab.server({ args: AOF_ALWAYS });
    await lab.accept(server);
    const store = await lab.open(main(server), { strict: true });
    expect(warnings(store)).toEqual({});
    expect(store.status()).toMatchObject({ serving: true, durability: expect.stringContaining("on disk") });
  });
});

describe("the store's inspection of the Redis configuration", () => {
  it("warns about an eviction policy", async () => {
    const server = await lab.server({ args: [...AOF_ALWAYS, "--maxmemory-policy", "allkeys-lru"] });
    const { MAXMEMORY_POLICY } = warnings(await lab.open(main(server)));
    expect(MAXMEMORY_POLICY).toContain("maxmemory-policy is allkeys-lru");
  });

  it.each([
    ["nothing is persisted", NO_PERSISTENCE, true, "none: a restart loses everything"],
    ["snapshots are taken", [...NO_PERSISTENCE, "--save", "3600 1"], false, "snapshots only"],
    ["AOF is synced every second", ["--appendfsync", "everysec"], false, "aof everysec"],
    [
      "AOF syncing is left to the operating system",
      ["--appendonly", "yes", "--appendfsync", "no"],
      false,
      "operating system",
    ],
  ])("reports how much a crash loses when %s", async (_what, args, warned, durability) => {
    const store = await lab.open(main(await lab.server({ args })), ACCEPTS_LAG);
    expect("NO_PERSISTENCE" in warnings(store)).toBe(warned);
    expect(store.status().durability).toContain(durability);
  });

  it("advises AOF for the stock configuration, and serves it in strict mode with an explicit none", async () => {
    const server = await lab.server({ args: [...NO_PERSISTENCE, "--save", "3600 1 300 100 60 10000"] });
    await lab.accept(server);
    const store = await lab.open(main(server), { ...ACCEPTS_LAG, strict: true });
    expect(warnings(store)).toEqual({ NO_AOF: expect.stringContaining("CONFIG SET appendonly yes") });
    expect((await subjectOf(live(store)).start()).record.attempts).toBe(1);
  });

  it("advises a durability for a replica that is added later, unless none was chosen, and still serves", async () => {
    const master = await lab.server({ tcp: true, args: [...AOF_ALWAYS, "--repl-diskless-sync-delay", "0"] });
    await lab.accept(master);
    const open = (env = {}) =>
      lab.open(main(master), { strict: true, durability: loadSettings(env).settings.durability });
    expect(warnings(await open())).toEqual({});
    await lab.server({ args: ["--replicaof", "127.0.0.1", String(master.port)] });
    const client = lab.client(master);
    await expect.poll(() => client.info("replication"), SOON).toContain("state=online");
    const store = await open();
    expect(warnings(store)).toEqual({
      UNCONFIRMED_REPLICAS: expect.stringContaining("ONCEWARD_DURABILITY=replicas:1"),
    });
    expect((await subjectOf(live(store)).start()).record.attempts).toBe(1);
    expect(warnings(await open({ ONCEWARD_DURABILITY: "none" }))).toEqual({});
  });

  it("warns that the server is a replica, and Begin then fails", async () => {
    const primary = await lab.server({ tcp: true, args: ["--repl-diskless-sync-delay", "0"] });
    await (await lab.open(main(primary))).close();
    const args = ["--replicaof", "127.0.0.1", String(primary.port)];
    const replica = await lab.server({ args });
    const client = lab.client(replica);
    await expect.poll(() => client.info("replication"), SOON).toContain("master_link_status:up");
    const store = await lab.open(main(replica));
    expect(warnings(store).NOT_MASTER).toContain("its role is slave");
    await expect(subjectOf(live(store)).begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  });

  it.each([
    [5000, "ahead of"],
    [-5000, "behind"],
  ])("warns about a clock that is %i ms off", async (ms, way) => {
    const clock = { ...systemClock, now: () => epochMs(systemClock.now() + ms) };
    const server = await lab.server({ args: AOF_ALWAYS });
    await lab.accept(server);
    const store = await lab.open(main(server), { clock, strict: true });
    expect(Object.keys(warnings(store))).toEqual(["CLOCK_SKEW"]);
    expect(warnings(store).CLOCK_SKEW).toMatch(new RegExp(`about [456] s ${way} the server's`));
    expect(store.status().serving).toBe(true);
  });

  it("warns if INFO is denied, but not if only CONFIG is denied", async () => {
    const server = await lab.server({ args: AOF_ALWAYS });
    const client = lab.client(server);
    const as = (user: string) => [{ name: "main", url: `redis+unix://${user}:pw@localhost${server.socket}` }];
    await client.acl("SETUSER", "plain", "on", ">pw", "~*", "&*", "+@all", "-config");
    const plain = await lab.open(as("plain"));
    expect(warnings(plain)).toEqual({});
    expect(plain.status().durability).toContain("sync policy unknown");
    await client.acl("SETUSER", "blind", "on", ">pw", "~*", "&*", "+@all", "-config", "-info");
    const blind = await lab.open(as("blind"));
    expect(Object.keys(warnings(blind))).toEqual(["NOT_INSPECTED"]);
    expect((await subjectOf(live(blind)).start()).record.attempts).toBe(1);
  });
});

describe("the facts that the store collects about a Redis server", () => {
  const facts = (parts: Partial<ServerFacts>): ServerFacts => ({
    ...{
      runId: "r",
      version: "7.2.4",
      role: "master",
      replicas: 0,
      requiresReplicas: false,
      maxmemoryPolicy: "noeviction",
    },
    ...{ persistence: "aof_always", history: "h", historyBefore: "" },
    ...{ hasReplica: false, isUnlimited: false, lacksAof: false },
    ...{ removed: { expired: 0, evicted: 0 }, ...parts },
  });
  const codes = (parts: Partial<ServerFacts>) => findingsOf(facts(parts), 0, 0).map(({ code }) => code);

  it.each([
    ["5.0.14", true],
    ["6.0.20", true],
    ["6.2.0", false],
    ["7.0.15", false],
    ["10.1.0", false],
    ["", false],
  ])("show whether version %j is too old: %s", (version, old) => {
    expect(codes({ version })).toEqual(old ? ["OLD_VERSION"] : []);
  });

  it("are read from INFO, and from CONFIG if it is allowed", () => {
    const info = "# Server\r\nrun_id:abc\r\nredis_version:7.2.4\r\nrole:master\r\naof_enabled:1\r\n";
    expect(serverFacts(info, new Map([["appendfsync", "no"]]))).toMatchObject({
      ...{
        runId: "abc",
        version: "7.2.4",
        role: "master",
        replicas: 0,
        requiresReplicas: false,
        persistence: "aof_no",
      },
    });
    expect(serverFacts(info, undefined).persistence).toBe("aof_unknown");
    const paused = new Map(Object.entries({ appendfsync: "always", "no-appendfsync-on-rewrite": "yes" }));
    expect(serverFacts(info, paused).persistence).toBe("aof_paused");
    expect(serverFacts("aof_enabled:0\r\nrdb_saves:0", undefined).persistence).toBe("unknown");
    expect(serverFacts("aof_enabled:0", new Map([["save", ""]])).persistence).toBe("none");
    expect(serverFacts("aof_enabled:0\r\nrdb_saves:2", undefined).persistence).toBe("unknown");
  });

  it("cause only the warning NOT_INSPECTED if they are missing, and are not assumed to be unsafe", () => {
    const found = findingsOf(serverFacts("run_id:abc", undefined), 0, 0);
    const message =
      "INFO does not report maxmemory_policy: cannot check whether a full Redis evicts records; " +
      "CONFIG is unavailable: cannot check whether snapshots are enabled; " +
      "see docs/reference/redis.md#managed-redis-services for what your service offers";
    expect(found).toEqual([{ code: "NOT_INSPECTED", message }]);
  });

  it("cause no CLOCK_SKEW warning for a clock offset that the round-trip time can explain", () => {
    expect(findingsOf(facts({}), 1500, 600)).toEqual([]);
    expect(findingsOf(facts({}), 1700, 600).map(({ code }) => code)).toEqual(["CLOCK_SKEW"]);
  });
});
