import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { openQuorumLeases } from "../../../src/store/quorum/open.ts";
import type { Logger } from "../../../src/telemetry/logger.ts";
import { HOUR } from "../../support/commands.ts";
import { storeOptions } from "../../support/redis-harness.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { subjectOf } from "../../support/subject.ts";

const lab = redisLab();
/** A short timeout for tests that wait for it. */
const BRIEF = durationMs(300);
/** Long enough for several attempts at a connection. */
const A_WHILE = durationMs(2000);
const refusalIn = (setting: string) =>
  `Redis rejected database 99 (ERR DB index is out of range): set an existing database in ${setting}`;

describe("a database number that Redis rejects", () => {
  it("is not served, is logged once, and causes no write to another database", async () => {
    const server = await lab.server();
    const logged: string[] = [];
    const logger = { warn: (about: { reason?: string }) => logged.push(about.reason ?? "") } as unknown as Logger;
    const store = await lab.open(main(server, 99), { firstVerifyTimeout: A_WHILE, logger });
    expect(store.status()).toMatchObject({ serving: false, reason: `shard main: ${refusalIn("ONCEWARD_STORE")}` });
    const subject = subjectOf(live(store));
    const watch = store.watch(subject.at, () => {});
    const message = `shard main is not served: ${refusalIn("ONCEWARD_STORE")}`;
    await expect(subject.begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", message });
    watch.close();
    expect(logged).toEqual([refusalIn("ONCEWARD_STORE")]);
    expect(await lab.client(server).info("keyspace")).toBe("# Keyspace\r\n");
    expect(await lab.client(server).info("commandstats")).not.toContain("cmdstat_get:");
  });

  it("keeps a lease node from voting, and causes no write to another database", async () => {
    const nodes = await Promise.all([lab.server(), lab.server(), lab.server()]);
    const { logger, clock, random, connectTimeout } = storeOptions([]);
    const leases = await openQuorumLeases({
      ...{ logger, clock, random, connectTimeout, clockFloor: true, firstVerifyTimeout: BRIEF },
      ...{ nodes: nodes.map((node) => node.url(99)), nodeTimeout: durationMs(10_000), ttlMax: durationMs(HOUR) },
    });
    try {
      const reasons = () => leases.status().nodes.map(({ reason }) => reason);
      await expect.poll(reasons, SOON).toEqual(Array(3).fill(refusalIn("ONCEWARD_LEASE_NODES")));
      for (const node of nodes) expect(await lab.client(node).info("keyspace")).toBe("# Keyspace\r\n");
    } finally {
      await leases.close();
    }
  });

  it("is also detected after a reconnect to a server with fewer databases, which gets no writes", async () => {
    const [many, few] = [await lab.server(), await lab.server({ args: ["--databases", "1"] })];
    const proxy = await lab.proxy(many);
    const store = await lab.open(main(proxy, 3));
    await subjectOf(live(store)).start();
    expect(await lab.client(many).info("keyspace")).toMatch(/^# Keyspace\r\ndb3:keys=\d+/);
    proxy.retarget(few.socket);
    proxy.cut();
    await expect.poll(() => store.status().reason, SOON).toContain("Redis rejected database 3");
    expect(await lab.client(few).info("keyspace")).toBe("# Keyspace\r\n");
    proxy.retarget(many.socket);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
  });
});
