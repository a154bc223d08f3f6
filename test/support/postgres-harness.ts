import type { Client } from "pg";
import { systemClock } from "../../src/base/clock.ts";
import { durationMs, type EpochUs, epochUs } from "../../src/base/units.ts";
import { parsePostgresUrl } from "../../src/config/postgres/url.ts";
import { DEFAULT_DURABILITY } from "../../src/config/redis/durability.ts";
import { locationOf, type RecordAddress, streamLocationOf } from "../../src/domain/address.ts";
import { sourceIdOf } from "../../src/domain/inbox/entry.ts";
import { withLoss } from "../../src/domain/loss.ts";
import { packStream } from "../../src/store/format/stream.ts";
import type { IdempotencyStore, StoreCallOptions } from "../../src/store/port.ts";
import { DatabaseClock } from "../../src/store/postgres/clock.ts";
import { openPostgresStore, type PostgresOptions } from "../../src/store/postgres/open.ts";
import { idBytes, newRevision } from "../../src/store/postgres/rows.ts";
import { schemaScript } from "../../src/store/postgres/schema.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import type { Harness } from "../conformance/harness.ts";
import { DAY } from "./commands.ts";
import type { InboxHarness } from "./inbox-harness.ts";
import { PostgresServer, ROLE, startPooler } from "./postgres-server.ts";

/** Makes the store read its time from the sequence `onceward.clock`, in µs. */
export const TEST_CLOCK_SQL = `
  CREATE SEQUENCE onceward.clock; GRANT SELECT ON onceward.clock TO ${ROLE};
  CREATE OR REPLACE FUNCTION onceward.now_us() RETURNS bigint LANGUAGE sql
    AS 'SELECT last_value FROM onceward.clock';`;

export type PostgresParts = Partial<
  Omit<PostgresOptions, "login"> & Pick<PostgresOptions["login"], "timeoutMs" | "passwordFile">
>;

/** Opens a store on the real clock. On a busy machine a statement may take long. */
export function openPostgresAt(url: string, parts: PostgresParts = {}): Promise<IdempotencyStore> {
  const { timeoutMs = 30_000, passwordFile = "", ...rest } = parts;
  return openPostgresStore({
    ...{ strict: undefined, durability: DEFAULT_DURABILITY },
    ...{ retentionMax: durationMs(1000 * 365 * DAY), clock: systemClock, logger: silentLogger },
    ...{ login: { url: parsePostgresUrl(url), passwordFile, timeoutMs }, firstCheckMs: 60_000 },
    ...rest,
  });
}

export interface PostgresHarness extends Harness {
  /** A superuser's connection to the store's database. */
  readonly admin: Client;
  /** Another sidecar's store on the same database and clock. The harness closes it. */
  another(): Promise<IdempotencyStore>;
}

interface HarnessParts {
  readonly isPooled?: boolean;
  readonly settings?: readonly string[];
  /** By default it never sweeps. */
  readonly sweepMs?: number;
}

/** A store on a server of its own, under a clock that only the test moves. An administrator has created its schema. */
export async function openPostgres({
  isPooled,
  settings = [],
  sweepMs = 2 ** 31 - 1,
}: HarnessParts = {}): Promise<PostgresHarness> {
  const server = await PostgresServer.start({ settings: ["fsync = off", ...settings] });
  const [pooler, admin] = [isPooled ? await startPooler(server) : undefined, await server.connect()];
  let nowUs = Date.now() * 1000;
  await admin.query(schemaScript(ROLE));
  await admin.query(`
    SET default_transaction_isolation = 'read committed'; ${TEST_CLOCK_SQL}
    SELECT setval('onceward.clock', ${nowUs})`);
  const time = new (class extends DatabaseClock {
    override nowUs = (): EpochUs => epochUs(nowUs);
  })();
  const stores: IdempotencyStore[] = [];
  const another = async () => {
    const store = await openPostgresAt((pooler ?? server).url("postgres"), {
      time,
      periods: { sweepMs, duplicatesMs: 10 },
    });
    stores.push(store);
    return store;
  };
  const store = await another();
  return {
    ...{ store, admin, another },
    nowUs: () => nowUs,
    advance: async (ms) => {
      // Sidecars commit every few seconds. After a jump of days, one would delete the other's row as abandoned.
      if (stores.length > 1) await admin.query("UPDATE onceward.writers SET at = at + $1", [ms * 1000]);
      nowUs += ms * 1000;
      await admin.query("SELECT setval('onceward.clock', $1)", [nowUs]);
    },
    lose: async (at) =>
      void (await admin.query("DELETE FROM onceward.records WHERE id = $1", [idBytes(locationOf(at).id)])),
    noticeLoss: async (from) => {
      await admin.query("BEGIN");
      const { rows } = await admin.query(
        "SELECT state, (SELECT max(token) FROM onceward.writers) FROM onceward.meta FOR UPDATE",
      );
      const meta = JSON.parse(rows[0].state);
      const loss = {
        from: epochUs(from * 1000),
        to: epochUs(Math.max(nowUs, Number(rows[0].max))),
        what: "a test lost it",
      };
      await admin.query("UPDATE onceward.meta SET state = $1", [
        { ...meta, losses: withLoss(meta.losses ?? [], loss) },
      ]);
      await admin.query("UPDATE onceward.writers SET stale = true; COMMIT");
    },
    putStream: async (at, stream) => {
      const id = idBytes(streamLocationOf(at).id);
      await admin.query("DELETE FROM onceward.records WHERE id = $1", [id]);
      const insert = "INSERT INTO onceward.records (rev, id, data) VALUES ($1, $2, $3)";
      if (stream !== undefined) await admin.query(insert, [newRevision(), id, packStream(stream)]);
    },
    close: async () => {
      await Promise.all([admin.end(), ...stores.map((one) => one.close())]);
      await Promise.all([pooler?.remove(), server.remove()]);
    },
  };
}

/** Like {@link openPostgres}, but two sidecars take turns at each record, so that they write on an outdated view. */
export async function openAlternating(parts: HarnessParts): Promise<PostgresHarness> {
  const harness = await openPostgres(parts);
  const other = await harness.another();
  const alternating: readonly (string | symbol)[] = ["begin", "renew", "checkpoint", "release", "complete"];
  const forOther = new Set<string>();
  const store = new Proxy(harness.store, {
    get(first, name) {
      const on = (target: IdempotencyStore) => {
        const member = Reflect.get(target, name);
        return typeof member === "function" ? member.bind(target) : member;
      };
      if (!alternating.includes(name)) return on(first);
      return async (at: RecordAddress, command: unknown, options?: StoreCallOptions) => {
        const { id } = locationOf(at);
        // Waiters and the count of duplicates belong to one sidecar, so such calls keep their turn.
        const outcome = await on(forOther.has(id) && !options?.notifyWhenEnded ? other : first)(at, command, options);
        const isDuplicate = name === "begin" && outcome.kind !== "started";
        if (!isDuplicate && !forOther.delete(id)) forOther.add(id);
        return outcome;
      };
    },
  });
  return { ...harness, store };
}

export async function openPostgresInbox(parts: HarnessParts = {}): Promise<InboxHarness & PostgresHarness> {
  const harness = await openPostgres(parts);
  const { admin } = harness;
  return {
    ...harness,
    inbox: await harness.store.inbox.open(),
    overwrite: async (at, { position, uploadId }, part, value) => {
      const [table, column, where, values] =
        part === "head"
          ? ["heads", "head", "event = $2", [position.eventId]]
          : ["chunks", "bytes", `upload = $2 AND index = ${part}`, [uploadId]];
      const change =
        value === undefined ? `DELETE FROM onceward.${table}` : `UPDATE onceward.${table} SET ${column} = $3`;
      await admin.query(`${change} WHERE source = $1 AND ${where}`, [
        sourceIdOf(at),
        ...values,
        ...(value ? [value] : []),
      ]);
    },
    chunkCount: async () => Number((await admin.query("SELECT count(*) FROM onceward.chunks")).rows[0].count),
  };
}
