/** Runs the compare-and-set recipes of docs/ordering.md and docs/reference/streams.md on every store. */
import { compileFunction } from "node:vm";
import pg from "pg";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { Fatal, type Onceward, openOnceward, Retryable, SCHEMA } from "../../clients/typescript/src/index.ts";
import type { Harness } from "../conformance/harness.ts";
import { DAY, freshNamespace, MINUTE } from "../support/commands.ts";
import { DATABASE, type RunningDatabase, startDatabase } from "../support/database.ts";
import { openEmbedded } from "../support/embedded-harness.ts";
import { openPostgres } from "../support/postgres-harness.ts";
import { openRedis } from "../support/redis-harness.ts";
import { type Served, serveStore } from "../support/sidecar.ts";
import { page } from "./followed.ts";
import { recipeOf } from "./recipes/blocks.ts";

/** Evaluates the block with this name, and returns the value of `exported`. */
function recipe(name: string, exported: string, scope: object) {
  return compileFunction(`${recipeOf(name)}\nreturn ${exported};`, Object.keys(scope))(...Object.values(scope));
}

let database: RunningDatabase;
let pool: pg.Pool;
beforeAll(async () => {
  database = await startDatabase("postgres");
  pool = new pg.Pool({ host: database.place.path, user: "test", database: DATABASE });
  await pool.query(`${SCHEMA}; CREATE TABLE stock (item text, count int, version int);
    CREATE TABLE devices (settings text, version int)`);
});
afterAll(async () => {
  await pool.end();
  await database.stop();
});

describe.each([
  ["the embedded store", () => openEmbedded()],
  ["three Redis shards", () => openRedis(3)],
  ["PostgreSQL", () => openPostgres()],
])("on %s", (_store, open) => {
  let harness: Harness;
  let served: Served;
  let onceward: Onceward;
  let namespace: string;
  beforeAll(async () => {
    harness = await open();
    served = await serveStore(harness.store);
  });
  afterAll(async () => {
    await served.stop();
    await harness.close();
  });
  beforeEach(async () => {
    await pool.query(
      `TRUNCATE stock, devices; INSERT INTO stock VALUES ('lamp', 10, 7); INSERT INTO devices VALUES ('', 0)`,
    );
    namespace = freshNamespace();
    onceward = openOnceward({ address: served.address, namespace, timeoutMs: MINUTE });
    return () => onceward.close();
  });

  describe("a target with a version column", () => {
    const row = async () => (await pool.query("SELECT count, version FROM stock")).rows[0];
    const reserve = (key: string, count: number, version: number, client: object = onceward) =>
      recipe("version-column", "reserve", { onceward: client, pool, Fatal })(key, "lamp", count, version);
    /** The effect fails after its transaction has committed. */
    const failing = {
      once: (operation: string, key: string, effect: (attempt: unknown) => unknown, options: object) =>
        onceward.once(
          operation,
          key,
          async (attempt) => {
            await effect(attempt);
            throw new Error("timeout");
          },
          options,
        ),
    };

    it("starts at an existing version, and replays a duplicate that has read the row again", async () => {
      await reserve("a", 1, 7);
      await reserve("a", 1, 8);
      await reserve("b", 1, 8);
      await reserve("a", 1, 7);
      expect(await row()).toEqual({ count: 8, version: 9 });
    });

    it("rejects a key that is reused for another item", async () => {
      await reserve("a", 1, 7);
      const other = recipe("version-column", "reserve", { onceward, pool, Fatal })("a", "desk", 1, 0);
      await expect(other).rejects.toMatchObject({ outcome: "mismatch" });
    });

    it("fails a stale writer and an order without stock permanently, and serves the next key", async () => {
      await expect(reserve("a", 11, 7)).rejects.toThrow(Fatal);
      await reserve("b", 1, 7);
      await expect(reserve("c", 1, 7)).rejects.toThrow(Fatal);
      await expect(reserve("c", 1, 8)).rejects.toMatchObject({ outcome: "failed" });
      await reserve("d", 1, 8);
      expect(await row()).toEqual({ count: 8, version: 9 });
    });

    it.each([true, false])("serves the next key after a failure behind the commit (retried: %s)", async (isRetried) => {
      await expect(reserve("a", 1, 7, failing)).rejects.toThrow("timeout");
      await harness.advance(MINUTE);
      if (isRetried) await reserve("a", 1, 8);
      await reserve("b", 1, 8);
      expect(await row()).toEqual({ count: 8, version: 9 });
    });
  });

  describe("a target elsewhere", () => {
    const row = async () => (await pool.query("SELECT settings, version FROM devices")).rows[0];
    const device = {
      async write(settings: string, version: bigint) {
        if (settings === "invalid") return false;
        const sql = "UPDATE devices SET settings = $1, version = $2 WHERE version < $2";
        const { rowCount } = await pool.query(sql, [settings, version]);
        if (settings === "lost") throw new Error("timeout");
        return rowCount === 1;
      },
    };
    /** Reads the version first, unless one is given. */
    const configure = async (key: string, settings: string, version?: bigint) => {
      const { readVersion, configure } = recipe("stream-version", "{ readVersion, configure }", {
        onceward,
        device,
        Fatal,
        DAY,
      });
      return configure(key, settings, version ?? (await readVersion()));
    };

    it("replays a duplicate that has read the version again, and rejects a stale writer", async () => {
      await configure("a", "one");
      await configure("a", "one");
      await configure("b", "two");
      await configure("a", "one", 0n);
      await expect(configure("c", "stale", 2n)).rejects.toMatchObject({ outcome: "conflict" });
      expect(await row()).toEqual({ settings: "two", version: 3 });
    });

    it("serves the next key after a permanent failure", async () => {
      await expect(configure("a", "invalid")).rejects.toThrow(Fatal);
      await configure("b", "two");
      expect(await row()).toEqual({ settings: "two", version: 2 });
    });

    it("keeps the other writers waiting until a crashed writer is resolved", async () => {
      await expect(configure("a", "lost")).rejects.toThrow("timeout");
      await harness.advance(MINUTE);
      await expect(configure("a", "lost")).rejects.toMatchObject({ outcome: "unresolved" });
      await expect(configure("b", "two")).rejects.toMatchObject({ outcome: "inProgress" });
      expect(await row()).toEqual({ settings: "lost", version: 1 });
      const address = { namespace, operation: "configure", stream: "configure/device-7", key: "a" };
      await onceward.call("AdminService/Resolve", { address, resolution: "SUCCEEDED", reason: "the device has it" });
      await configure("b", "two");
      expect(await row()).toEqual({ settings: "two", version: 2 });
    });
  });

  describe("a counter that must lose no update", () => {
    // Readers copy the first recipe that fits.
    const [, firstForDevice = ""] = /<!-- recipe: (stream-\w+)/.exec(page("docs/ordering.md")) ?? [];
    let counter: number;
    let stalled: PromiseWithResolvers<void> | undefined;
    beforeEach(() => {
      counter = 0;
    });
    const device = {
      async write(value: number) {
        const stall = stalled;
        stalled = undefined;
        await stall?.promise;
        if (value >= 0) counter = value;
        return value >= 0;
      },
    };
    const write = async (key: string, change: () => number) => {
      const scope = { onceward, device, Fatal, DAY };
      const { readVersion, configure } = recipe(firstForDevice, "{ readVersion, configure }", scope);
      const version = await readVersion();
      return configure(key, change(), version);
    };

    it("blocks the other writers while one stalls past its lease, despite a replay and a rejected write", async () => {
      await write("a", () => 1);
      const stall = Promise.withResolvers<void>();
      stalled = stall;
      const slow = write("b", () => counter + 1);
      await expect.poll(() => stalled).toBeUndefined();
      await harness.advance(MINUTE);
      await write("a", () => 1);
      for (const change of [() => -1, () => counter + 1]) {
        await expect(write("c", change)).rejects.toMatchObject({ outcome: "conflict" });
      }
      stall.resolve();
      await slow;
      await expect(write("d", () => -1)).rejects.toThrow(Fatal);
      await write("c", () => counter + 1);
      expect(counter).toBe(3);
    });

    it("needs a new key after a reload, if another writer has passed a failed attempt", async () => {
      vi.spyOn(device, "write").mockRejectedValueOnce(new Retryable("the device is busy"));
      const scope = { onceward, device, Fatal, DAY };
      const configure = recipe(firstForDevice, "configure", scope);
      await expect(configure("a", 1, 0n)).rejects.toThrow(Retryable);
      await harness.advance(MINUTE);
      await write("b", () => counter + 1);
      await expect(configure("a", 1, 0n)).rejects.toMatchObject({ outcome: "stale" });
      await expect(write("a", () => counter + 1)).rejects.toMatchObject({ outcome: "mismatch" });
      await write("a2", () => counter + 1);
      expect(counter).toBe(2);
    });
  });

  it("sequence reset repairs a stream that took its versions from the target", async () => {
    const write = (key: string, sequence: bigint) =>
      onceward.once("write", key, () => key, { stream: "row", ordering: { mode: "exact", sequence } });
    await write("a", 0n);
    await write("a", 1n);
    await expect(write("b", 1n)).rejects.toMatchObject({ outcome: "conflict" });
    await onceward.sequences.reset({ stream: "row" }, { expectedLast: 2n, to: 1n, reason: "the row's version" });
    expect(await write("b", 1n)).toBe("b");
  });
});
