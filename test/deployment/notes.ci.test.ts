/** What the sidecars' notes cost a real store, and that they do not harm loss detection. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ANYONE } from "../../src/service/access/identity.ts";
import { SIDECAR_INDEX } from "../../src/store/indexes/port.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { onceward } from "../cli/process.ts";
import { server as postgres, storeAt } from "../store/postgres/lab.ts";
import { eventually } from "../support/eventually.ts";
import { ACCEPTS_LAG, live, main, redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS, NO_PERSISTENCE } from "../support/redis-server.ts";
import { subjectOf } from "../support/subject.ts";
import { joinFleet, pod } from "./fleet.ts";

const lab = redisLab();

const notesIn = (store: IdempotencyStore) => store.indexes.read(SIDECAR_INDEX, 0, { limit: 10 });

async function leaveNotes(store: IdempotencyStore) {
  const sidecar = await joinFleet(store.indexes);
  sidecar.begin();
  await sidecar.findings();
  sidecar.kill();
  await sidecar.checks.close();
}

async function openPostgres() {
  const server = await postgres();
  const database = await server.newDatabase();
  return { server, database, url: server.url(database), store: await storeAt(server.url(database)) };
}

async function openRedis() {
  const server = await lab.server({ args: AOF_ALWAYS });
  return { url: server.url(), store: await lab.open(main(server)) };
}

it("makes no more store calls per sidecar among 1,000 sidecars than among 100", { timeout: 300_000 }, async () => {
  const server = await lab.server();
  const stores = [await lab.open(main(server, 1)), await lab.open(main(server, 2))] as const;
  vi.useFakeTimers({ toFake: ["Date", "setInterval", "clearInterval", "setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const costIn = async ({ indexes }: IdempotencyStore, length: number) => {
    const fleet: Awaited<ReturnType<typeof joinFleet>>[] = [];
    for (let n = 0; n < length; n++) {
      const sidecar = await joinFleet(indexes, pod(`shop-${n}`));
      sidecar.begin();
      if (n < 3) await sidecar.findings(); // these write the shared rows
      fleet.push(sidecar);
    }
    for (let minute = 0; minute < 4; minute++) {
      // A caller without namespaces causes the comparison of each minute, and no list.
      await Promise.all(fleet.map(({ checks }) => checks.sidecars({ ...ANYONE, namespaces: new Set() })));
      if (minute === 0) for (const { link } of fleet) Object.assign(link, { calls: 0, rowsRead: 0 });
      vi.setSystemTime(Date.now() + 60_000);
    }
    const perMinute = (name: "calls" | "rowsRead") => fleet.map(({ link }) => link[name] / 3).sort((a, b) => b - a);
    const cost = { most: perMinute("calls")[0], usual: perMinute("calls")[3], rows: perMinute("rowsRead")[3] };
    return { ...cost, listed: (await fleet[0]?.checks.sidecars(ANYONE))?.length };
  };
  const costs = [await costIn(stores[0], 100), await costIn(stores[1], 1000)];
  vi.useRealTimers();
  expect(costs).toEqual([100, 1000].map((listed) => ({ most: 6, usual: 3, rows: 6, listed })));
});

describe("a lost note opens no gap window", () => {
  it("on Redis", async () => {
    const server = await lab.server({ args: NO_PERSISTENCE });
    const store = await lab.open(main(server), ACCEPTS_LAG);
    const effect = subjectOf(live(store));
    await effect.finish((await effect.start()).record.token);
    await lab.client(server).save();
    await leaveNotes(store);
    await server.restart();
    expect(await eventually(() => effect.begin())).toMatchObject({ kind: "replay" });
    expect([await notesIn(store), store.status().gaps]).toEqual([[], []]);
  });

  it("on PostgreSQL, where a loss shows only in a writer's row", async () => {
    const { server, database, store } = await openPostgres();
    await server.sql(
      `CREATE TABLE public.counted (xid xid);
      CREATE FUNCTION public.count_commit() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql
        AS $$ BEGIN INSERT INTO public.counted VALUES (pg_current_xact_id()::xid); RETURN NULL; END $$;
      CREATE TRIGGER counting AFTER UPDATE ON onceward.writers EXECUTE FUNCTION public.count_commit()`,
      database,
    );
    await leaveNotes(store);
    await store.indexes.add("operations:shop", 0, { row: "a", replaces: "a", same: "a", rowsMax: 1 });
    const counted = "SELECT name FROM onceward.index_rows r JOIN public.counted c ON r.xmin = c.xid";
    expect(await server.sql(counted, database)).toEqual([{ name: "operations:shop" }]);
    expect(await notesIn(store)).toHaveLength(3);
  });
});

it.each([
  ["Redis", openRedis],
  ["PostgreSQL", openPostgres],
])("leaves the notes out of a copy of %s", async (_, open) => {
  const { url, store } = await open();
  await leaveNotes(store);
  const target = await lab.server({ args: AOF_ALWAYS });
  expect(await onceward(["copy", url, target.url(), "--finish"])).toMatchObject({ code: 0 });
  expect(await notesIn(await lab.open(main(target)))).toEqual([]);
});
