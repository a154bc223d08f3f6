import { describe, expect, it, onTestFinished, vi } from "vitest";
import { openSource, openTarget } from "../../src/app/copy-sides.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import { abortCopy, copyStore } from "../../src/store/copy/copy.ts";
import { CopyInterrupted, type CopySource, type CopyTarget } from "../../src/store/copy/port.ts";
import { LANES } from "../../src/store/redis/cluster/lanes.ts";
import { Server } from "../../src/store/redis/copy/server.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import {
  backupFile,
  copy,
  countReplays,
  DEPS,
  embedded,
  NO_DURABILITY,
  OPTIONS,
  POLL,
  readySidecar,
  redis,
  runCopy,
  runEffects,
  sidecarOn,
} from "./lab.ts";
import { killedCopy, stalledCopy, throttle } from "./valve.ts";

const RECORDS = 12_000;

describe("an interrupted onceward copy", { timeout: 180_000 }, () => {
  it("continues after SIGKILL from each kind of source, and after a lost connection by itself", async () => {
    const [server, first, second, file] = [await redis(), embedded(), embedded(), backupFile()];
    const sidecar = await readySidecar(first);
    await runEffects(sidecar, RECORDS);
    await sidecar.stop();
    await copy(first, file);
    const resume = async (from: string, to: string) => {
      const { stdout, stderr } = await runCopy([from, to, "--finish", "--json"]);
      expect(stderr).toContain("continuing the unfinished copy");
      expect(JSON.parse(stdout)).toMatchObject({ outcome: "FINISHED", records: RECORDS });
    };

    const valve = await throttle(server.socket, 4_500_000);
    await killedCopy(first, valve.url, valve);
    await expect(sidecarOn(first)).rejects.toThrow("has been moved");
    await resume(first, valve.url);
    expect(valve.bytes).toBeLessThan(4_000_000);

    Object.assign(valve, { bytes: 0, limit: 4_500_000 });
    await killedCopy(valve.url, second, valve);
    await expect(sidecarOn(second)).rejects.toThrow("holds an unfinished copy");
    await resume(valve.url, second);
    expect(await countReplays(await readySidecar(second), RECORDS)).toBe(RECORDS);

    Object.assign(valve, { bytes: 0, limit: 4_500_000 });
    const child = await stalledCopy(file, `${valve.url}?db=1`, valve);
    valve.limit = Infinity;
    valve.cut();
    expect(await child.exited, child.stderr()).toMatchObject({ code: 0 });
    expect(child.stderr()).toMatch(/; retrying\n.*continuing the unfinished copy/s);
    expect(await countReplays(await readySidecar(server.url(1)), RECORDS)).toBe(RECORDS);
  });

  it("starts again if the target was restarted and may have lost writes", async () => {
    const [source, target] = [await redis(), await redis()];
    const old = await readySidecar(source.url());
    await copy(source.url(), target.url());
    await target.client().save();
    await runEffects(old, 20);
    await copy(source.url(), target.url());
    await target.restart();
    expect((await runCopy([source.url(), target.url(), "--finish"])).stderr).toContain("starting again");
    expect(await countReplays(await readySidecar(target.url()), 20)).toBe(20);
  });
});

async function withSides<Result>(from: string, to: string, act: (a: CopySource, b: CopyTarget) => Promise<Result>) {
  const [source, target] = [await openSource(parseStore(from), DEPS, false), await openTarget(parseStore(to), DEPS)];
  try {
    return await act(source, target);
  } finally {
    await Promise.all([source.close(), target.close()]);
  }
}

describe("the steps of a copy", { timeout: 180_000 }, () => {
  it.each([false, true])("can stop after any script and never leave both sides open (abort: %s)", async (aborts) => {
    const server = await redis();
    const [from, to] = [`a=${server.url(1)},b=${server.url(2)}`, `c=${server.url(3)},d=${server.url(4)}`];
    const clients = [1, 2, 3, 4].map((db) => server.client(db));
    const isOpen = async (db: number) => /^(?!copy: )./s.test((await clients[db - 1]?.get("onceward:header")) ?? "");
    const run = Server.prototype.run;
    const spy = vi.spyOn(Server.prototype, "run");
    onTestFinished(() => spy.mockRestore());
    const seen = new Set<string>();
    for (let scripts = 0, isComplete = false; !isComplete; scripts++) {
      await clients[0]?.flushall();
      const old = await readySidecar(from);
      await runEffects(old, 20);
      await old.stop();
      let left = scripts;
      spy.mockImplementation(function (this: Server, ...given) {
        return left-- > 0 ? run.apply(this, given) : Promise.reject(new Error("killed"));
      });
      isComplete = await withSides(from, to, (a, b) => copyStore(a, b, OPTIONS)).then(Boolean, () => false);
      left = Infinity;
      const open = (await Promise.all([1, 2, 3, 4].map(isOpen))).map(Number).join("");
      seen.add(open);
      if (!open.endsWith("00")) await expect(withSides(from, to, abortCopy)).rejects.toThrow("cannot be aborted");
      else if (aborts) {
        await withSides(from, to, abortCopy);
        expect([await isOpen(1), await isOpen(2)]).toEqual([true, true]);
      }
      await withSides(from, to, (a, b) => copyStore(a, b, OPTIONS));
      const next = await readySidecar(to);
      expect(await countReplays(next, 20), `after ${scripts} scripts`).toBe(20);
      await next.stop();
    }
    expect([...seen]).toEqual(["1100", "0100", "0000", "0010", "0011"]);
  });

  it("find an audit log that appears between the survey and the recording of changes", async () => {
    const server = await redis();
    const old = await readySidecar(server.url());
    await runEffects(old, 1);
    await withSides(server.url(), server.url(1), (source, target) => {
      const start = source.start.bind(source);
      source.start = async (mark) => {
        await old.call("AdminService/Forget", { address: { key: "k0" }, reason: "just in time" });
        return start(mark);
      };
      return copyStore(source, target, OPTIONS);
    });
    const { entries } = await (await readySidecar(server.url(1))).call("AdminService/ListAudit", {});
    expect(entries).toMatchObject([{ reason: "just in time" }]);
  });

  it("scan a lane again that moves to a master whose scan is over", async () => {
    const [cluster, to] = [await RedisCluster.start(), embedded()];
    onTestFinished(() => cluster.remove());
    await runEffects(await readySidecar(cluster.url()), 500);
    const interrupted = withSides(cluster.url(), to, (source, target) => {
      const read = source.readRecords.bind(source);
      source.readRecords = async function* (from) {
        let hasMoved = false;
        for await (const page of read(from)) {
          yield page;
          const { pass, done } = JSON.parse(page.position ?? "{}");
          if (hasMoved || pass !== 1 || done.length === 0) continue;
          hasMoved = true;
          await cluster.moveSlots([LANES.at(-1)?.clusterSlot ?? 0], await cluster.masterOf(0));
        }
      };
      return copyStore(source, target, OPTIONS);
    });
    await expect(interrupted).rejects.toBeInstanceOf(CopyInterrupted);
    await withSides(cluster.url(), to, (a, b) => copyStore(a, b, OPTIONS));
    expect(await countReplays(await readySidecar(to), 500)).toBe(500);
  });

  it("do not begin the pause while a replica of the source is stalled", async () => {
    const source = await redis({ tcp: true, args: ["--repl-diskless-sync-delay", "0"] });
    const replica = await redis({ args: ["--replicaof", "127.0.0.1", String(source.port)] });
    const old = await readySidecar(source.url(), NO_DURABILITY);
    const replicated = replica.client();
    await expect.poll(() => replicated.exists("onceward:header"), POLL).toBe(1);
    replica.hold();
    const finishing = withSides(source.url(), source.url(1), (a, b) => copyStore(a, b, OPTIONS));
    await expect(finishing).rejects.toThrow("does not confirm writes");
    await runEffects(old, 1);
  });

  it("do not open the target while one of its replicas is stalled", async () => {
    const [source, target] = [await redis(), await redis({ tcp: true, args: ["--repl-diskless-sync-delay", "0"] })];
    const replica = await redis({ args: ["--replicaof", "127.0.0.1", String(target.port)] });
    const master = target.client();
    await expect.poll(() => master.info("replication"), POLL).toContain("state=online");
    await runEffects(await readySidecar(source.url()), 5);
    const finish = () => withSides(source.url(), target.url(), (a, b) => copyStore(a, b, OPTIONS));
    replica.hold();
    await expect(finish()).rejects.toThrow("does not confirm writes");
    replica.letGo();
    await finish();
    expect(await countReplays(await readySidecar(target.url(), NO_DURABILITY), 5)).toBe(5);
  });

  it("shut out an earlier process that is still running", async () => {
    const server = await redis();
    const [from, to] = [server.url(), server.url(1)];
    await runEffects(await readySidecar(from), 5);
    const overtaken = withSides(from, to, (source, target) => {
      const write = target.write.bind(target);
      target.write = async (items) => {
        await withSides(from, to, (a, b) => copyStore(a, b, OPTIONS));
        return write(items);
      };
      return copyStore(source, target, OPTIONS);
    });
    await expect(overtaken).rejects.toThrow("taken over");
    expect(await countReplays(await readySidecar(to), 5)).toBe(5);
  });
});
