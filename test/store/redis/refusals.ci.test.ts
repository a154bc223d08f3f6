import dns from "node:dns";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, it, vi } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import type { Logger } from "../../../src/telemetry/logger.ts";
import { reservePort } from "../../support/ports.ts";
import { live, redisLab, SOON } from "../../support/redis-lab.ts";
import { StrangeRedis } from "../../support/strange-redis.ts";
import { subjectOf } from "../../support/subject.ts";

const lab = redisLab();
/** How long opening waits for a store that is not served. It allows several connection attempts. */
const BRIEF = durationMs(1500);

type LookupCallback = (fault: Error) => void;

const effectOn = (store: IdempotencyStore) => subjectOf(live(store));

/** Opens a store, and collects the reasons that it logs for its shard. */
async function opened(url: string) {
  const said: string[] = [];
  const line = ({ reason, code }: { readonly reason?: string; readonly code?: string }, what: string) => {
    if (code === undefined) said.push(reason ?? what); // skips configuration warnings, which have a code
  };
  const logger = { info: line, warn: line, error: line, debug: () => {} } as unknown as Logger;
  return { store: await lab.open([{ name: "main", url }], { firstVerifyTimeout: BRIEF, logger }), said };
}

/** Expects the same reason in a call's error, in the store's status, and once in the log. */
async function expectNotServed({ store, said }: Awaited<ReturnType<typeof opened>>, reason: string, refusal: string) {
  const told = { code: "STORE_UNAVAILABLE", refusal, message: `shard main is not served: ${reason}` };
  await expect
    .poll(
      () =>
        effectOn(store)
          .begin()
          .catch((fault: unknown) => fault),
      SOON,
    )
    .toMatchObject(told);
  expect(store.status()).toMatchObject({ serving: false, reason: `shard main: ${reason}` });
  expect(store.status().warnings).toContainEqual(expect.objectContaining({ message: `shard main: ${reason}` }));
  expect(said.filter((line) => line === reason)).toHaveLength(1);
}

describe("a Redis that rejects writes", () => {
  it.each([
    ["OOM", { maxmemory: "1" }, { maxmemory: "0" }, "Redis is out of memory (OOM): raise its maxmemory"],
    [
      "NOREPLICAS",
      { "min-replicas-to-write": "1" },
      { "min-replicas-to-write": "0" },
      "too few replicas are reachable (NOREPLICAS): restore them, or lower min-replicas-to-write on the master",
    ],
  ])(
    "is reported with %s, still replays results, and recovers automatically",
    async (errorCode, breakingConfig, fixedConfig, cause) => {
      const server = await lab.server();
      const { store, said } = await opened(server.url());
      const [done, next] = [effectOn(store), effectOn(store)];
      await done.finish((await done.start()).record.token);
      const client = lab.client(server);
      const set = async (settings: object) => {
        for (const [name, value] of Object.entries(settings)) await client.config("SET", name, value);
      };
      await set(breakingConfig);
      const refused = {
        code: "STORE_UNAVAILABLE",
        refusal: errorCode,
        message: `shard main rejected the call: ${cause}`,
      };
      await expect(next.begin()).rejects.toMatchObject(refused);
      const reason = `it rejects writes: ${cause}. Results are still replayed`;
      await expect.poll(() => store.status(), SOON).toMatchObject({ serving: false, reason: `shard main: ${reason}` });
      expect(store.status().warnings.map(({ code }) => code)).toContain("WRITES_REFUSED");
      expect((await done.begin()).kind).toBe("replay");
      for (let n = 0; n < 20; n++) await expect(next.begin()).rejects.toMatchObject({ ...refused, isNotStored: true });
      const later = await opened(server.url());
      expect(later.store.status().reason).toContain(cause);
      await set(fixedConfig);
      await expect.poll(() => store.status().serving, SOON).toBe(true);
      expect((await next.begin()).kind).toBe("started");
      expect(said).toEqual(["the shard is served", reason, "the shard is served"]);
    },
  );
});

describe("a Redis that is out of memory", () => {
  it("accepts Complete, Renew, Checkpoint and Release, and rejects only new attempts", async () => {
    const server = await lab.server();
    const { store } = await opened(server.url());
    const [ran, runs, other] = [effectOn(store), effectOn(store), effectOn(store)];
    const [first, second, third] = [await ran.start(), await runs.start(), await other.start()];
    await lab.client(server).config("SET", "maxmemory", "1");
    const calls = [
      ran.complete(first.record.token),
      runs.renew(second.record.token),
      runs.checkpoint(second.record.token),
      other.release(third.record.token),
    ];
    expect((await Promise.all(calls)).map(({ kind }) => kind)).toEqual(["stored", "renewed", "saved", "released"]);
    expect((await runs.complete(second.record.token)).kind).toBe("stored");
    expect((await ran.begin()).kind).toBe("replay");
    await expect(effectOn(store).begin()).rejects.toMatchObject({ refusal: "OOM" });
  });
});

describe("a Redis that rejects the login", () => {
  it("is reported with what to check, and never with the password", async () => {
    const server = await lab.server({ tcp: true, args: ["--requirepass", "right"] });
    const wrong = await opened(`redis://:wr0ng@127.0.0.1:${server.port}`);
    const reason = "Redis authentication failed (WRONGPASS): check the user and password in ONCEWARD_STORE";
    await expectNotServed(wrong, reason, "WRONGPASS");
    const none = await opened(server.tcpUrl());
    const missing = "Redis requires a password (NOAUTH): add it to ONCEWARD_STORE";
    await expectNotServed(none, missing, "NOAUTH");
    expect(JSON.stringify([wrong.said, wrong.store.status()])).not.toContain("wr0ng");
  });

  it("never lets effects run without deduplication, unlike a Redis that is down or out of connections", async () => {
    const server = await lab.server({ tcp: true, args: ["--requirepass", "right"] });
    const address = `127.0.0.1:${server.port}`;
    const urls = [":wrong@ADDRESS", "ADDRESS", "nobody:right@ADDRESS", ":right@ADDRESS/99"];
    const stores = await Promise.all(
      urls.map(async (url) => (await opened(`redis://${url.replace("ADDRESS", address)}`)).store),
    );
    const expectAll = async (some: readonly IdempotencyStore[], reason: RegExp, neverFailOpen: boolean) => {
      for (const store of some) {
        await expect.poll(() => store.status().reason, SOON).toMatch(reason);
        expect(store.status().isUnsupported).toBe(neverFailOpen);
        await expect(effectOn(store).begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", neverFailOpen });
      }
    };
    await expectAll(stores, /WRONGPASS|NOAUTH|rejected database/, true);
    await server.stop();
    await expectAll(stores, /ECONNREFUSED/, false);
    const full = await lab.server();
    await lab.client(full).config("SET", "maxclients", "1");
    await expectAll([(await opened(full.url())).store], /max number of clients/, false);
  });
});

describe("a Redis that requires no password", () => {
  it("is served, with one warning that the configured password protects nothing", async () => {
    const server = await lab.server({ tcp: true });
    const { store, said } = await opened(`redis://:secret@127.0.0.1:${server.port}`);
    await lab.client(server).call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
    await expect.poll(() => store.status().serving, SOON).toBe(false);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    const told = "a password is configured, but Redis requires none: anyone who can reach it has access";
    expect(said.filter((line) => line !== "the shard is served")).toEqual([told]);
  });
});

describe("a host and port, or a socket, where no Redis listens", () => {
  it("is named in the error, and served once Redis starts", async () => {
    const port = await reservePort();
    const nobody = await opened(`redis://127.0.0.1:${port}`);
    const reason = `nothing is listening at 127.0.0.1:${port} (ECONNREFUSED): start Redis, or fix ONCEWARD_STORE`;
    await expectNotServed(nobody, reason, "ECONNREFUSED");
    const server = await lab.server();
    await server.stop();
    const stopped = await opened(server.url());
    const missing = `nothing is listening at ${server.socket} (ENOENT): start Redis, or fix ONCEWARD_STORE`;
    await expectNotServed(stopped, missing, "ENOENT");
    await server.restart();
    await expect.poll(() => stopped.store.status().serving, SOON).toBe(true);
    expect(stopped.said).toEqual([missing, "the shard is served"]);
  });

  it("is reported if its host name cannot be resolved", async () => {
    const port = await reservePort();
    // Imitates the system resolver's error without a real lookup.
    const unknown = Object.assign(new Error("getaddrinfo ENOTFOUND localhost"), {
      code: "ENOTFOUND",
      syscall: "getaddrinfo",
    });
    const lookup = vi.spyOn(dns, "lookup").mockImplementation(((
      _host: string,
      _options: object,
      told: LookupCallback,
    ) => {
      process.nextTick(told, unknown);
    }) as typeof dns.lookup);
    try {
      const reason = "the name localhost cannot be resolved (ENOTFOUND): fix it in ONCEWARD_STORE";
      await expectNotServed(await opened(`redis://localhost:${port}`), reason, "ENOTFOUND");
    } finally {
      lookup.mockRestore();
    }
  });

  it("is reported if another kind of server listens there", async () => {
    const web = createServer((_request, response) => response.end("hello")).listen(0, "127.0.0.1");
    await once(web, "listening");
    try {
      const { port } = web.address() as AddressInfo; // a TCP listener
      const { store } = await opened(`redis://127.0.0.1:${port}`);
      const reason = `the server at 127.0.0.1:${port} is not Redis: check ONCEWARD_STORE`;
      await expect.poll(() => store.status().reason, SOON).toBe(`shard main: ${reason}`);
    } finally {
      web.close();
      web.closeAllConnections();
    }
  });
});

describe("an error from Redis that onceward has no specific advice for", () => {
  it("is reported with the error code only, without command arguments", async () => {
    const strange = await StrangeRedis.start("MOONPHASE is wrong for key order-1 and password hunter2");
    try {
      const reason = "Redis returned an error (MOONPHASE): see its log and documentation";
      await expectNotServed(await opened(strange.url), reason, "MOONPHASE");
    } finally {
      await strange.close();
    }
  });

  it("is reported with its full message if that message is known to be informative", async () => {
    const server = await lab.server();
    const client = lab.client(server);
    await client.config("SET", "maxclients", "1");
    const full = await opened(server.url());
    const reason = "Redis returned an error (ERR max number of clients reached): see its log and documentation";
    await expectNotServed(full, reason, "ERR");
    await client.config("SET", "maxclients", "100");
    await expect.poll(() => full.store.status().serving, SOON).toBe(true);
  });
});

describe("a read-only replica that is configured as the store", () => {
  it("is logged once, however often the store reconnects", async () => {
    const master = await lab.server({ tcp: true });
    const replica = await lab.server({ args: ["--replicaof", "127.0.0.1", String(master.port)] });
    const found = await opened(replica.url());
    await expect.poll(() => found.store.status().reason, SOON).toContain("it is a read-only replica");
    const client = lab.client(replica);
    const connections = async () => Number(/connections_received:(\d+)/.exec(await client.info("stats"))?.[1]);
    await expect.poll(connections, SOON).toBeGreaterThan(3); // the store has reconnected
    expect(found.said.filter((line) => line.includes("replica"))).toHaveLength(1);
  });
});

describe("a replica that has lost its master", () => {
  it("makes the store reconnect until its address leads to a master", async () => {
    const master = await lab.server();
    const args = ["--replicaof", "127.0.0.1", String(await reservePort()), "--replica-serve-stale-data", "no"];
    const proxy = await lab.proxy(await lab.server({ args }));
    const replica = await opened(proxy.url());
    const reason = "it is a replica that has lost its master (MASTERDOWN): set ONCEWARD_STORE to the master";
    await expectNotServed(replica, reason, "MASTERDOWN");
    proxy.retarget(master.socket);
    await expect.poll(() => replica.store.status().serving, SOON).toBe(true);
    expect(replica.said).toEqual([reason, "the shard is served"]);
  });
});

describe("a Redis that closes idle connections", () => {
  it("never closes the store's connection, because the store keeps it active", async () => {
    const server = await lab.server({ args: ["--timeout", "4"] });
    const { store, said } = await opened(server.url());
    const before = said.length;
    const client = lab.client(server);
    const own = `id=${await client.client("ID")} `;
    const others = async () =>
      String(await client.client("LIST"))
        .split("\n")
        .filter((line) => !line.startsWith(own));
    const [id] = /^id=\d+ /.exec((await others())[0] ?? "") ?? ["none"];
    const ofStore = async () => (await others()).find((line) => line.startsWith(id));
    const age = async () => Number(/ age=(\d+)/.exec((await ofStore()) ?? "")?.[1]);
    await expect.poll(age, { ...SOON, interval: 500 }).toBeGreaterThan(8); // twice the idle timeout
    expect(store.status()).toMatchObject({ serving: true });
    expect(said).toHaveLength(before);
  });
});

describe("a lost connection that reconnects immediately", () => {
  it("is not logged", async () => {
    const server = await lab.server();
    const { store, said } = await opened(server.url());
    const before = said.length;
    await lab.client(server).call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
    await expect.poll(() => store.status().serving, SOON).toBe(false);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(said).toHaveLength(before);
  });
});
