/** Copies with servers that are full, restricted, lagging or behind TLS. */
import { cpSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { runCopy as runInProcess } from "../../src/cli/copy/run.ts";
import { loadSettings } from "../../src/config/load.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { CopyError } from "../../src/store/copy/port.ts";
import { Server } from "../../src/store/redis/copy/server.ts";
import { authority } from "../support/certificates.ts";
import { openClient } from "../support/grpc.ts";
import { reservePort } from "../support/ports.ts";
import {
  backupFile,
  copy,
  countReplays,
  embedded,
  folder,
  gapsOf,
  NO_DURABILITY,
  POLL,
  readySidecar,
  redis,
  rejection,
  runCopy,
  runEffects,
  type Sidecar,
  sidecarOn,
} from "./lab.ts";

const without = (...commands: string[]) => commands.flatMap((command) => ["--rename-command", command, ""]);
const MASTER = ["--repl-diskless-sync-delay", "0"];
const TOPIC = {
  topics: [{ name: "files", namespace: "default", targets: ["a"] }],
  targets: { a: { url: "http://127.0.0.1:1/", sign: "none" } },
};

async function withReplica(args: readonly string[] = []) {
  const master = await redis({ tcp: true, args: [...MASTER, ...args] });
  const replica = await redis({ args: ["--replicaof", "127.0.0.1", String(master.port)] });
  const client = master.client();
  await expect.poll(() => client.info("replication"), POLL).toContain("state=online");
  return { master, replica };
}

/** The queue is paused, so nothing is sent. */
async function fillInbox({ call, client }: Sidecar, megabytes: number): Promise<void> {
  await call("InboxService/PauseQueue", { source: "files", target: "a" });
  for (let n = 0; n < 2 * megabytes; n++) await client.enqueue("files", `f${n}`, Buffer.alloc(500_000, n));
}

/** Runs `--finish` in this process, and calls `act` before each of its scripts. */
async function finishWith(from: string, to: string, act: (args: string) => Promise<unknown>): Promise<void> {
  const run = Server.prototype.run;
  const spy = vi.spyOn(Server.prototype, "run").mockImplementation(async function (this: Server, ...given) {
    await act(given[2].join());
    return run.apply(this, given);
  });
  const { settings } = loadSettings({}, parseYaml);
  const request = { from: parseStore(from), to: parseStore(to), flags: { finish: true, actor: "" }, settings } as const;
  await runInProcess(request).finally(() => spy.mockRestore());
}

describe("the checks before the pause", { timeout: 180_000 }, () => {
  it("reject a target that is too small, has no WAIT or lacks a command, and leave the source serving", async () => {
    const [source, small] = [await redis(), await redis({ args: ["--maxmemory", "5mb"] })];
    const [{ master }, limited] = [await withReplica(without("wait")), await redis({ args: without("time") })];
    const noCalls = await redis({ args: without("setrange") });
    const old = await readySidecar(source.url(), {}, TOPIC);
    await fillInbox(old, 10);
    const targets = [
      [small, /free memory, and the copy needs about 10\.\d MB: raise its maxmemory/],
      [master, /WAIT failed: .*unknown command/],
      [limited, /TIME failed/],
      [noCalls, /cannot run onceward's scripts: it rejects SETRANGE/],
    ] as const;
    const checks = targets.map(async ([target, message]) => {
      for (const flag of ["--check", "--finish"])
        expect(await rejection(source.url(), target.url(), flag)).toMatch(message);
      expect(await target.client().dbsize()).toBe(0);
    });
    await Promise.all(checks);
    expect(await rejection(source.url(), noCalls.url(), "--merge", "--check")).toContain("it rejects SETRANGE");
    await runEffects(old, 1);
  });

  it("warn about a target that evicts, and reject it in strict mode", async () => {
    const source = await redis();
    const target = await redis({ args: ["--maxmemory-policy", "volatile-lru", "--appendonly", "yes"] });
    const old = await readySidecar(source.url());
    const [warned, strict] = await Promise.all([
      runCopy([source.url(), target.url(), "--check"]),
      runCopy([source.url(), target.url(), "--finish"], { ONCEWARD_STRICT: "true" }),
    ]);
    expect(warned).toMatchObject({ code: 0, stderr: expect.stringContaining("set noeviction") });
    expect(strict).toMatchObject({ code: 1, stderr: expect.stringMatching(/strict: .*set noeviction/) });
    await runEffects(old, 1);
  });
});

describe("an error in the pause", { timeout: 180_000 }, () => {
  it("reopens the source while the target is closed", async () => {
    const [source, target] = [await redis(), await redis()];
    const old = await readySidecar(source.url(), {}, TOPIC);
    await fillInbox(old, 1);
    const fillTarget = async (args: string) => {
      if (args.includes("copy: moved away")) await target.client().config("SET", "maxmemory", "1");
    };
    await expect(finishWith(source.url(), target.url(), fillTarget)).rejects.toThrow(/OOM.*the source serves again/);
    await runEffects(await readySidecar(source.url()), 1);
  });

  it("says that neither side serves once a shard is open, and a closed shard is then refilled alone", async () => {
    const [source, first, second] = [await redis(), await redis(), await redis()];
    const to = `a=${first.url()},b=${second.url()}`;
    await runEffects(await readySidecar(source.url()), 40);
    const failSecondOpening = async (args: string) => {
      if (args.includes("copyId") && args.includes('"shard":"b"')) throw new CopyError("it failed");
    };
    await expect(finishWith(source.url(), to, failSecondOpening)).rejects.toThrow(/it failed\. Neither side serves/);
    const [client, waiting] = [second.client(), await sidecarOn(to)];
    const opened = await first.client().get("onceward:generation");

    // As after a failover to a replica that has the mark, but lacks records.
    await client.del(await client.keys("{ow*}r*"));
    await client.save();
    await second.restart();
    const failWrites = async (args: string) => {
      if (args.includes("PXAT") && !args.includes("XX")) throw new CopyError("it failed again");
    };
    await expect(finishWith(source.url(), to, failWrites)).rejects.toThrow("it failed again");
    expect((await runCopy([source.url(), to, "--finish"])).stderr).toContain("refilling the shards");
    await waiting.ready();
    expect(await countReplays(waiting, 40)).toBe(40);
    expect(await first.client().get("onceward:generation")).toBe(opened);
    expect(await gapsOf(waiting)).toEqual([{ from: expect.toSatisfy((at) => at > 0), to: expect.anything() }]);

    await waiting.stop();
    await client.flushall();
    expect(await copy(source.url(), to, "--finish")).toMatchObject({ outcome: "FINISHED" });
    expect(await countReplays(await readySidecar(to), 40)).toBe(40);
  });
});

describe("the source of a copy", { timeout: 180_000 }, () => {
  it("is stopped first if it is full, although calls go on", async () => {
    const [source, target] = [await redis(), await redis()];
    const old = await readySidecar(source.url());
    await runEffects(old, 200);
    await copy(source.url(), target.url());
    await source.client().config("SET", "maxmemory", "1");
    const client = openClient(old.address);
    onTestFinished(() => client.close());
    const call = () => client.begin({ address: { key: "k0" } });
    await call();
    const calling = (async () => {
      for (; ; await sleep(1)) await call();
    })().catch((error: Error) => error.message);
    const { code, stderr } = await runCopy([source.url(), target.url(), "--finish"]);
    expect([code, stderr]).toEqual([0, expect.stringContaining("--finish stops it first")]);
    expect(await calling).toContain("its data has been moved");
    expect(await countReplays(await readySidecar(target.url()), 200)).toBe(200);
  });

  it("can be a single endpoint without CLUSTER or INFO, and a rejected command is named", async () => {
    const [proxy, limited] = [
      await redis({ tcp: true, args: without("cluster", "info") }),
      await redis({ args: without("scan") }),
    ];
    const [url, file, to] = [`redis-cluster://127.0.0.1:${proxy.port}`, backupFile(), embedded()];
    await runEffects(await readySidecar(url), 50);
    await copy(url, file);
    await copy(file, to);
    expect(await countReplays(await readySidecar(to), 50)).toBe(50);
    await readySidecar(limited.url());
    expect(await rejection(limited.url(), backupFile())).toContain("SCAN failed");
  });

  it.each(["replica", "snapshot"])("gives a gap window that has the effects that a %s lacks", async (kind) => {
    const pair = kind === "replica" ? await withReplica() : undefined;
    const [store, snapshot, file, to] = [pair?.master.url() ?? embedded(), embedded(), backupFile(), embedded()];
    const sidecar = await readySidecar(store, NO_DURABILITY);
    const startedAt = Date.now();
    await runEffects(sidecar, 3);
    if (pair === undefined) {
      const path = (side: string) => side.slice("embedded:".length);
      cpSync(path(store), path(snapshot), { recursive: true });
    } else {
      const client = pair.replica.client();
      await pair.master.client().set("other", 1);
      await expect.poll(() => client.exists("other"), POLL).toBe(1);
      await client.replicaof("127.0.0.1", await reservePort());
    }
    const missedAt = Date.now();
    await runEffects(sidecar, 1, "missed");
    await copy(pair?.replica.url() ?? snapshot, file);
    await copy(file, to);
    const restored = await readySidecar(to);
    expect([await countReplays(restored, 3), await countReplays(restored, 1, "missed")]).toEqual([3, 0]);
    const from = expect.toSatisfy((at) => startedAt <= at && at <= missedAt);
    expect(await gapsOf(restored)).toEqual([{ from, to: expect.toSatisfy((at) => at > missedAt) }]);
  });
});

it("backs up, merges and moves over TLS with a client certificate", { timeout: 180_000 }, async () => {
  const [directory, ca, port, file] = [folder(), authority("a CA"), await reservePort(), backupFile()];
  const [host, user] = [ca.issue("localhost"), ca.issue("onceward")];
  const saved = (name: string, text: string) => {
    writeFileSync(`${directory}/${name}`, text);
    return `${directory}/${name}`;
  };
  const env = {
    ONCEWARD_REDIS_CA: saved("ca", ca.certificate),
    ONCEWARD_REDIS_CERTIFICATE: saved("user", user.certificate),
    ONCEWARD_REDIS_PRIVATE_KEY: saved("user-key", user.privateKey),
  };
  await redis({
    args: [
      ...["--tls-port", String(port), "--tls-ca-cert-file", env.ONCEWARD_REDIS_CA],
      ...["--tls-cert-file", saved("host", host.certificate), "--tls-key-file", saved("host-key", host.privateKey)],
    ],
  });
  const url = (db: number) => `rediss://localhost:${port}/${db}`;
  await runEffects(await readySidecar(url(0), env), 10);
  const untrusted = await runCopy([url(0), file]);
  expect([untrusted.code === 0, untrusted.stderr]).toEqual([false, expect.stringContaining("ONCEWARD_REDIS_CA")]);
  for (const args of [
    [url(0), file],
    [file, url(1), "--merge"],
    [url(0), url(2), "--finish"],
  ]) {
    expect(await runCopy(args, env)).toMatchObject({ code: 0 });
  }
  for (const db of [1, 2]) expect(await countReplays(await readySidecar(url(db), env), 10)).toBe(10);
});
