import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  backupFile,
  copy,
  countReplays,
  embedded,
  gapsOf,
  readySidecar,
  redis,
  rejection,
  runCopy,
  runEffects,
  type Sidecar,
  sidecarOn,
} from "../../copy/lab.ts";
import { openShop } from "../../copy/shop.ts";
import { killedCopy, throttle } from "../../copy/valve.ts";
import { PostgresServer } from "../../support/postgres-server.ts";
import { POLL } from "./lab.ts";

let db: PostgresServer;
beforeAll(async () => {
  db = await PostgresServer.start();
});
afterAll(() => db.remove());

const PATIENT = { ONCEWARD_POSTGRES_TIMEOUT: "30s" };
const postgres = async () => db.url(await db.newDatabase());

/** The response as text. It is a batch, because the client would retry a single Begin until its timeout. */
async function beginIn({ call }: Sidecar): Promise<string> {
  return JSON.stringify(await call("IdempotencyService/BeginBatch", { items: [{ address: { key: "never" } }] }));
}

describe("onceward copy with PostgreSQL", { timeout: 240_000 }, () => {
  it("carries everything from Redis through PostgreSQL, a backup and an embedded store, and back", async () => {
    const [shop, server, file, directory] = [await openShop(), await redis(), backupFile(), embedded()];
    const [first, second, third] = [await postgres(), await postgres(), await postgres()];
    const filled = await shop.fill(server.url());
    const { records, streams } = await copy(server.url(), first, "--finish");
    const counts = { records, streams, events: 6 };
    expect(await copy(first, file)).toMatchObject({ outcome: "BACKED_UP", ...counts });
    expect(await copy(file, second)).toMatchObject({ outcome: "FINISHED", ...counts });
    expect(await copy(second, directory, "--finish")).toMatchObject(counts);
    expect(await copy(directory, third)).toMatchObject(counts);
    expect(await copy(third, server.url(1), "--finish")).toMatchObject(counts);
    await shop.verify(await shop.start(server.url(1)), filled);
    expect(await rejection(third, backupFile())).toMatch(/has been moved to redis/);
    expect(await rejection(file, first)).toMatch(/is not empty: pass --merge/);
  });

  it("moves a store that serves, with what changes between the two steps, and stops its sidecars", async () => {
    const [shop, from, to] = [await openShop(), await postgres(), await postgres()];
    const filled = await shop.fill(from);
    const old = await readySidecar(from, PATIENT);
    await runEffects(old, 3000, "early");
    expect(await copy(from, to)).toMatchObject({ outcome: "COPIED" });
    const waiting = await sidecarOn(to, PATIENT);
    await runEffects(old, 300, "late");
    await expect.poll(() => beginIn(waiting), POLL).toContain("onceward copy is filling it");
    expect(await copy(from, to, "--finish")).toMatchObject({ outcome: "FINISHED", events: 6 });
    expect(await beginIn(old)).toContain("has been moved to postgres");
    expect(await old.readiness()).toMatch(/^503 .*has been moved to postgres/s);
    await waiting.ready();
    expect([await countReplays(waiting, 3000, "early"), await countReplays(waiting, 300, "late")]).toEqual([3000, 300]);
    expect(await gapsOf(waiting)).toEqual([]);
    await shop.verify(await shop.start(to, PATIENT), filled);
  });

  it("starts again after the source's table was rewritten, and can be aborted", async () => {
    const [database, to] = [await db.newDatabase(), await postgres()];
    const old = await readySidecar(db.url(database), PATIENT);
    await runEffects(old, 200);
    await copy(db.url(database), to);
    expect(await copy(db.url(database), to, "--abort")).toMatchObject({ outcome: "ABORTED" });
    await copy(db.url(database), to);
    await runEffects(old, 200, "later");
    await db.sql("VACUUM FULL onceward.records", database);
    expect(await copy(db.url(database), to, "--finish")).toMatchObject({ records: 400 });
    expect(await countReplays(await readySidecar(to, PATIENT), 200, "later")).toBe(200);
  });

  it("finishes a copy to and from PostgreSQL that was killed half way", async () => {
    const [records, server, database] = [12_000, await redis(), await db.newDatabase()];
    const [url, old] = [db.url(database), await readySidecar(server.url())];
    await runEffects(old, records);
    await old.stop();
    const resume = async (from: string, to: string) => {
      const { stdout, stderr } = await runCopy([from, to, "--finish", "--json"]);
      expect(stderr).toContain("continuing the unfinished copy");
      expect(JSON.parse(stdout)).toMatchObject({ outcome: "FINISHED", records });
    };

    const valve = await throttle(server.socket, 4_500_000);
    await killedCopy(valve.url, url, valve);
    const [copied] = await db.sql<{ count: number }>("SELECT count(*)::int FROM onceward.records", database);
    expect(copied?.count).toSatisfy((count) => count > 0 && count < records);
    await resume(valve.url, url);

    Object.assign(valve, { bytes: 0, limit: 4_500_000 });
    await killedCopy(url, `${valve.url}?db=1`, valve);
    await resume(url, `${valve.url}?db=1`);
    expect(await countReplays(await readySidecar(server.url(1)), records)).toBe(records);
    expect(await rejection(url, backupFile())).toMatch(/has been moved to redis/);
  });

  it("merges a backup into a database that was emptied under a sidecar with ONCEWARD_STRICT=false", async () => {
    const [shop, database, file] = [await openShop(), await db.newDatabase(), backupFile()];
    const [url, startedAt] = [db.url(database), Date.now()];
    const filled = await shop.fill(url);
    const sidecar = await readySidecar(url, { ...PATIENT, ONCEWARD_STRICT: "false" });
    await runEffects(sidecar, 700);
    await copy(url, file);
    await db.sql("DROP SCHEMA onceward CASCADE", database);
    await expect.poll(() => gapsOf(sidecar), POLL).toMatchObject([{ from: 0 }]);
    await runEffects(sidecar, 3);
    const checked = await copy(file, url, "--merge", "--check");
    expect(await copy(file, url, "--merge")).toMatchObject({ added: checked.added, ranAgainCount: 3 });
    expect(await copy(file, url, "--merge")).toMatchObject({ added: { records: 0, streams: 0, events: 0 } });
    expect(await countReplays(sidecar, 700)).toBe(700);
    expect((await gapsOf(sidecar)).map(({ from }) => from > startedAt)).toEqual([true]);
    await sidecar.stop();
    const before = { ...filled.before, hasOperation: expect.anything(), blocked: expect.anything() };
    await shop.verify(await shop.start(url, PATIENT), { ...filled, before });
  });

  it("names the fix for a missing store or privilege, before it changes anything", async () => {
    const source = await postgres();
    expect(await rejection(source, backupFile())).toMatch(/there is no store in postgres:/);
    await readySidecar(source, PATIENT);
    expect(await rejection(source, db.url("postgres"), "--check")).toMatch(/onceward schema --role sidecar/);
  });
});
