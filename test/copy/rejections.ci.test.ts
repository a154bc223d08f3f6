import { existsSync } from "node:fs";
import { ClassicLevel } from "classic-level";
import { describe, expect, it, onTestFinished } from "vitest";
import { onceward } from "../cli/process.ts";
import { documentedAcl } from "../support/redis-acl.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { backupFile, copy, embedded, readySidecar, redis, rejection, runCopy, runEffects, whyNoBegin } from "./lab.ts";

const directoryOf = (store: string) => store.slice("embedded:".length);

describe("onceward copy", { timeout: 180_000 }, () => {
  it("stops at an unknown kind of key in either store, but ignores the keys of other programs", async () => {
    const [server, directory] = [await redis(), embedded()];
    const client = server.client();
    await (await readySidecar(server.url())).stop();
    await client.mset("session:1", "other", "onceward:lease:counter", "1", "{ow0001}x-new", "1");
    await server.client(1).set("session:2", "other");
    expect(await rejection(server.url(), server.url(1))).toContain('has the key "{ow0001}x-new"');
    await client.rename("{ow0001}x-new", "onceward:new");
    expect(await rejection(server.url(), backupFile())).toContain('has the key "onceward:new"');
    await client.del("onceward:new");
    await copy(server.url(), server.url(1), "--finish");

    await (await readySidecar(directory)).stop();
    const level = new ClassicLevel(directoryOf(directory));
    await level.put("x-new", "1");
    await level.close();
    expect(await rejection(directory, server.url(2))).toContain('has the key "x-new"');
    expect(await server.client(2).dbsize()).toBe(0);
    await readySidecar(directory);
  });

  it("rejects a missing, running or wrongly sharded source, and a target in use", async () => {
    const [server, missing, running] = [await redis(), embedded(), embedded()];
    await Promise.all([readySidecar(running), readySidecar(`a=${server.url(1)},b=${server.url(2)}`)]);
    await readySidecar(server.url(3));
    expect(await rejection(missing, server.url())).toContain("there is no embedded store");
    expect(existsSync(directoryOf(missing))).toBe(false);
    expect(await rejection(running, server.url())).toContain("another onceward has");
    expect(await rejection(server.url(), missing)).toContain("holds no onceward store");
    expect(await rejection(server.url(1), missing)).toContain("the table of a, b");
    expect(await rejection(server.url(3), server.url(1), "--check")).toContain("is not empty");
    const shards = `a=${server.url(1)},b=${server.url(2)}`;
    expect(await rejection(shards, `${shards},c=${server.url(4)}`)).toContain("give every shard a new database");
  });

  it("backs up a source during a copy, but not once it has moved", async () => {
    const [server, directory] = [await redis(), embedded()];
    await (await readySidecar(server.url())).stop();
    await copy(server.url(), directory);
    expect(await copy(server.url(), backupFile())).toMatchObject({ outcome: "BACKED_UP" });
    await copy(server.url(), directory, "--finish");
    expect(await rejection(server.url(), backupFile())).toContain(`has been moved to ${directory}`);
    await copy(directory, server.url(1));
    expect(await rejection(directory, backupFile())).toContain("back up that store instead");
    expect(await rejection(server.url(1), directory)).toContain(`has been moved to ${server.url(1)}: merge into`);
  });

  it("reports every lane of a moved cluster as moved", async () => {
    const [cluster, to] = [await RedisCluster.start(), embedded()];
    onTestFinished(() => cluster.remove());
    const sidecar = await readySidecar(cluster.url());
    await copy(cluster.url(), to, "--finish");
    await whyNoBegin(sidecar);
    const { stdout } = await onceward(["info", "--address", sidecar.address]);
    expect(stdout).toContain("has been moved");
    expect(stdout).not.toContain("shard table");
  });

  it("names the scheme of a cluster node", async () => {
    const cluster = await RedisCluster.start();
    onTestFinished(() => cluster.remove());
    const standalone = cluster.url().replace("redis-cluster:", "redis:").replace(/,.*/, "");
    expect(await rejection(standalone, backupFile())).toContain("write redis-cluster:// in <from>");
  });

  it("keeps a damaged record, so that its effect stays blocked", async () => {
    const [server, to] = [await redis(), embedded()];
    await runEffects(await readySidecar(server.url()), 1);
    await server.client().setrange((await server.client().keys("{ow*}r*"))[0] ?? "", 1, "\x09");
    await copy(server.url(), to, "--finish");
    const begin = (await readySidecar(to)).call("IdempotencyService/Begin", { address: { key: "k0" } });
    await expect(begin).rejects.toMatchObject({ reason: "STORE_DAMAGED" });
  });

  it("keeps an embedded record blocked whose bytes are lost", async () => {
    const [from, to] = [embedded(), embedded()];
    const sidecar = await readySidecar(from);
    await runEffects(sidecar, 1);
    await sidecar.stop();
    const level = new ClassicLevel(directoryOf(from));
    await level.clear({ gte: "e", lt: "f" });
    await level.close();
    await copy(from, to);
    const begin = (await readySidecar(to)).call("IdempotencyService/Begin", { address: { key: "k0" } });
    await expect(begin).rejects.toMatchObject({ reason: "STORE_DAMAGED" });
  });

  it("names missing permissions, and neither prints nor stores a password", async () => {
    const server = await redis({ tcp: true });
    const client = server.client();
    const url = (db: number, password = "hunter2") => `redis://mover:${password}@127.0.0.1:${server.port}/${db}`;
    const grant = (rules: string) => client.call("acl", "setuser", "mover", "on", ">hunter2", ...rules.split(" "));
    await runEffects(await readySidecar(server.url()), 3);
    const printed: string[] = [];
    const run = async (...args: string[]) => {
      const { code, stdout, stderr } = await runCopy(args);
      printed.push(stdout, stderr);
      return `${code} ${stdout}${stderr}`;
    };
    await grant(documentedAcl());
    expect(await run(url(0), url(1))).toMatch(/^1 .*grant \+zcard \+zscore/);
    await grant("+zcard +zscore");
    expect(await run(url(0), url(1))).toMatch(/^1 .*grant \+scan/);
    expect(await run(url(0), url(1, "hunter2x"))).toMatch(/^1 .*WRONGPASS.*<to>/);
    expect(await run(url(0, "hunter2#"), url(1))).toMatch(/^2 .*%23/);
    expect(await run(url(0), `--to=${url(1)}`)).toMatch(/^2 .*unknown option/);
    expect(await run(url(0), url(1), url(2))).toMatch(/^2 .*too many arguments/);
    await grant(documentedAcl("copy"));
    expect(await run(url(0), url(2), "--merge")).toMatch(/^0 MERGED/);
    expect(await run(url(0), url(1))).toMatch(/^0 COPIED/);
    const marks = [await client.get("onceward:copying"), await server.client(1).get("onceward:copying")];
    expect(marks).toEqual([expect.stringContaining(`${server.port}/1`), expect.stringContaining(`${server.port}/0`)]);
    expect(await run(url(0), url(1), "--finish")).toMatch(/^0 FINISHED/);
    expect([...printed, ...marks].join()).not.toContain("hunter2");
  });
});
