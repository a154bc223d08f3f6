import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient } from "../support/grpc.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, type RunningSidecar, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { fresh } from "../support/wire.ts";

/** Longest time to wait for a condition, ms. */
const LONG_WAIT = { timeout: 25_000 };
/** Time limit of tests that start several processes, ms. Each start may be slow on a busy machine. */
const SEVERAL_STARTS = { timeout: 120_000 };
/** A lease that outlasts every test, ms. */
const LEASE = 600_000;
/** Runs a command in its own mount namespace, so that no other process sees its mounts. */
const UNSHARE = ["unshare", "--mount"] as const;
const mayMount = spawnSync(UNSHARE[0], [UNSHARE[1], "mount", "-t", "tmpfs", "none", tmpdir()]).status === 0;

let folder: ReturnType<typeof freshFolder>;
let env: Record<string, string>;
const clients: Client[] = [];
beforeEach(() => {
  folder = freshFolder();
  env = { ONCEWARD_STORE: `embedded:${folder.path}/store` };
});
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await killAll();
  folder.remove();
});

function clientOf({ ready }: RunningSidecar): Client {
  const client = openClient(ready.listen);
  clients.push(client);
  return client;
}

async function readiness({ ready }: RunningSidecar): Promise<[number, string]> {
  const response = await fetch(`http://${ready.ops}/readyz`);
  return [response.status, await response.text()];
}

/** Runs `onceward serve` after some shell commands, in which `$1` is the test's folder. */
function serveAfter(lines: string): readonly [string, ...string[]] {
  const script = `set -e; ${lines}; shift; exec "$@"`;
  return [...UNSHARE, "sh", "-c", script, "sh", folder.path, process.execPath, MAIN, "serve"];
}

describe("a sidecar whose store directory is deleted", SEVERAL_STARTS, () => {
  it("is not ready, and fails a Begin that a second sidecar started in the recreated directory", async () => {
    const first = await startProcess(env);
    rmSync(join(folder.path, "store"), { recursive: true });
    const second = await startProcess(env);
    const begin = { address: fresh(), leaseMs: LEASE };
    expect(await clientOf(second).begin(begin)).toMatchObject({ outcome: "STARTED" });
    await expect(clientOf(first).begin(begin)).rejects.toMatchObject({
      details: expect.stringMatching(/^the embedded store cannot serve: .* was removed or replaced/),
    });
    expect(await readiness(first)).toEqual([503, expect.stringContaining("was removed or replaced")]);
    expect(await readiness(second)).toEqual([200, "ok\n"]);
  });
});

describe.runIf(mayMount)(
  "a sidecar on a disk of its own (skipped where only root may mount one)",
  SEVERAL_STARTS,
  () => {
    it("reports that it cannot create its directory on a read-only file system", async () => {
      const sidecar = spawnSidecar(env, serveAfter('mount -t tmpfs -o ro none "$1"'));
      expect(await sidecar.exited).toEqual({ code: 78, signal: null });
      expect(sidecar.stderr()).toBe(
        `onceward cannot start: cannot create the directory ${folder.path}/store: the file system is read-only: ` +
          "mount a volume there, or set ONCEWARD_STORE to another directory\n",
      );
    });

    it("reports that an existing store is on a read-only file system", async () => {
      const before = await startProcess(env);
      before.signal("SIGKILL");
      await before.exited;
      const files = readdirSync(join(folder.path, "store"));
      const sidecar = spawnSidecar(env, serveAfter('mount --bind "$1" "$1"; mount -o remount,bind,ro "$1"'));
      expect(await sidecar.exited).toEqual({ code: 78, signal: null });
      expect(sidecar.stderr()).toContain(`${folder.path}/store: the file system is read-only: mount a volume there`);
      expect(readdirSync(join(folder.path, "store"))).toEqual(files);
    });

    it("is not ready while the disk is full, and has its records again once the space it names is free", async () => {
      // In strict mode, the store would not reopen if it mistook the failed write for corruption.
      const strict = { ...env, ONCEWARD_STRICT: "true", NODE_OPTIONS: "--max-old-space-size=160" };
      const sidecar = await startProcess(strict, serveAfter('mount -t tmpfs -o size=24m none "$1"'));
      const client = clientOf(sidecar);
      const kept = { address: fresh(), leaseMs: LEASE };
      expect(await client.begin(kept)).toMatchObject({ outcome: "STARTED" });
      for (let n = 0; n < 100; n++) {
        const items = Array.from({ length: 200 }, () => ({ address: fresh(), leaseMs: LEASE }));
        await client.beginBatch({ items });
      }
      const ballast = `/proc/${sidecar.pid}/root${folder.path}/ballast`;
      expect(() => writeFileSync(ballast, Buffer.alloc(24 * 2 ** 20))).toThrow("ENOSPC");
      // Data that fits into the last page of LevelDB's log can still be written.
      const beginFails = async () =>
        client.begin({ address: fresh(), leaseMs: LEASE }).then(
          () => false,
          () => true,
        );
      await eventually(beginFails, { ...LONG_WAIT, interval: 0 });
      const [status, reason] = await readiness(sidecar);
      const neededMib = Number(/the disk is full: free at least (\d+) MiB/.exec(String(reason))?.[1]);
      expect([status, neededMib > 3]).toEqual([503, true]);
      truncateSync(ballast, statSync(ballast).size - neededMib * 2 ** 20);
      await eventually(async () => (await readiness(sidecar))[0] === 200, LONG_WAIT);
      expect(await client.begin(kept)).toMatchObject({ outcome: "IN_PROGRESS" });
    });

    it("does not start on a full disk, and leaves the store's files unchanged", async () => {
      const before = await startProcess(env);
      await clientOf(before).begin({ address: fresh(), leaseMs: LEASE });
      before.signal("SIGKILL");
      await before.exited;
      const disk = join(folder.path, "disk");
      mkdirSync(disk);
      // LevelDB's own file LOG is left out. It is renamed at each start and contains no records.
      const list = "(cd $1/disk/store && sha256sum CURRENT MANIFEST* *.log)";
      const fill = "(cat /dev/zero > $1/disk/ballast || true)";
      const lines = `mount -t tmpfs -o size=1m none $1/disk; cp -r $1/store $1/disk; ${fill}; ${list}`;
      const start = `ONCEWARD_STORE=embedded:${disk}/store "$2" "$3" serve || echo "code $?"; ${list}; exit 0`;
      const sidecar = spawnSidecar(env, serveAfter(`${lines}; ${start}`));
      expect(await sidecar.exited).toEqual({ code: 0, signal: null });
      const [files = "", left] = sidecar.stdout().split("code 78\n");
      expect(files).toMatch(/^\w{64} {2}CURRENT\n/);
      expect(left).toBe(files);
      expect(sidecar.stderr()).toContain(
        `cannot open the database in ${disk}/store: the disk is full: free at least 2 MiB`,
      );
    });
  },
);
