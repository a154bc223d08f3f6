import { uniqueId } from "../../../base/random.ts";
import type { Item } from "../../copy/items.ts";
import {
  type Closing,
  CopyError,
  CopyInterrupted,
  CopyTakenOver,
  type CopyTarget,
  type Origin,
  type TargetMark,
  type TargetRoom,
  type TargetState,
} from "../../copy/port.ts";
import type { Query } from "../connection.ts";
import { Inspector, NO_PERSISTENCE, requireUsableSchema } from "../inspect.ts";
import type { Login } from "../login.ts";
import { type Found, publishMeta, raiseFormat, saveMeta, startRun } from "../meta.ts";
import { creationProblem } from "../schema.ts";
import { CopyDatabase } from "./database.ts";
import { storeToken, writeItems } from "./write.ts";

const DATA_TABLES = ["records", "index_rows", "sources", "heads", "events", "chunks", "entries", "paces"];
/** Rows that one transaction deletes. TRUNCATE would need a privilege that sidecars do not have. */
const CLEAR_ROWS = 2000;

/** Every write holds the lock on `meta`, and so sees whether another process has claimed the store. */
export class PostgresTarget implements CopyTarget {
  readonly name: string;
  readonly needsSlots = false;
  readonly #database: CopyDatabase;
  readonly #strict: boolean | undefined;
  readonly #owner = uniqueId();

  constructor(login: Login, strict: boolean | undefined) {
    this.#database = new CopyDatabase(login);
    this.#strict = strict;
    this.name = this.#database.name;
  }

  async inspect(): Promise<TargetState> {
    const found = await this.#database.read();
    if (found === undefined) return { kind: "empty" };
    const { importing, exporting, isNew, copyId } = found.meta;
    if (importing) return { kind: "importing", mark: importing.mark, isIntact: found.isSameRun, isOpening: false };
    if (exporting?.isMoved) return { kind: "in_use", copyId, movedTo: exporting.to };
    // An interrupted merge leaves records in a new store.
    const isEmpty = isNew && (await this.#database.query("SELECT FROM onceward.records LIMIT 1")).length === 0;
    return isEmpty ? { kind: "empty" } : { kind: "in_use", copyId };
  }

  async verify(): Promise<TargetRoom> {
    const { query } = this.#database;
    if ((await this.#database.read()) !== undefined) await this.#database.withMeta(requireUsableSchema);
    else {
      const problem = await creationProblem(query);
      if (problem !== undefined) throw new CopyError(`${this.name}: ${problem}`);
    }
    const { findings, replicas } = await new Inspector().inspect(query, 0);
    const unsafe = findings.find(({ code }) => code === NO_PERSISTENCE);
    if (this.#strict && unsafe) throw new CopyError(`strict sidecars would reject ${this.name}: ${unsafe.message}`);
    const warnings = findings.map(({ message }) => `${this.name}: ${message}`);
    if (replicas.risk) warnings.push(`sidecars without ONCEWARD_DURABILITY will reject ${this.name}: ${replicas.risk}`);
    return { freeBytes: Infinity, warnings };
  }

  claim(mark: TargetMark): Promise<void> {
    return this.#database.withMeta(async (query, { meta }) => {
      if (!meta.isNew && !meta.importing) throw new CopyError(`${this.name} is in use by now: run this command again`);
      // Whatever a recovery may have lost is about to be deleted.
      if (!meta.importing || mark.isAborted) await startRun(query);
      await publishMeta(query, { importing: { mark, owner: this.#owner } });
    });
  }

  async clear(): Promise<void> {
    for (const table of DATA_TABLES) {
      const sql = `DELETE FROM onceward.${table}
        WHERE ctid = ANY (ARRAY(SELECT ctid FROM onceward.${table} LIMIT ${CLEAR_ROWS})) RETURNING 1`;
      while ((await this.#claimed((query) => query(sql))).length > 0);
    }
  }

  write(items: readonly Item[]): Promise<void> {
    return this.#claimed((query, { nowUs }) => writeItems(query, items, nowUs / 1000));
  }

  saveMark(mark: TargetMark): Promise<void> {
    return this.#claimed((query) => saveMeta(query, { importing: { mark, owner: this.#owner } }));
  }

  open({ token, losses, mayHaveLeases, slotsKnownSince }: Closing & Pick<Origin, "slotsKnownSince">): Promise<void> {
    return this.#claimed(async (query, found) => {
      const { meta, nowUs } = found;
      if (meta.importing?.mark.format === 3) await raiseFormat(query, found);
      await storeToken(query, token);
      await publishMeta(query, {
        losses,
        copyId: meta.importing?.mark.id,
        slotsKnownSince: Math.min(slotsKnownSince, Math.floor(nowUs / 1000)),
        leaseNodes: mayHaveLeases ? "unknown" : undefined,
      });
    });
  }

  async close(): Promise<void> {
    this.#database.close();
  }

  #claimed<Result>(work: (query: Query, found: Found) => Promise<Result>): Promise<Result> {
    return this.#database.withMeta((query, found) => {
      if (!found.isSameRun)
        throw new CopyInterrupted(`${this.name} was recovered during the copy, and may have lost data`);
      if (found.meta.importing?.owner !== this.#owner)
        throw new CopyTakenOver(`another process has taken over the copy to ${this.name}`);
      return work(query, found);
    });
  }
}
