import { epochMs } from "../../base/units.ts";
import type { StoreFormat } from "../../domain/store-format.ts";
import { type FormatCheck, RUNNING_MS, type StoreFormats } from "../port.ts";
import { SHARD } from "./errors.ts";
import { FIRST_WRITER_WITH_KEYS, type Found, raiseFormat, readWriters } from "./meta.ts";
import { copyObstacle } from "./obstacles.ts";
import type { Session } from "./session.ts";

/** The format of a PostgreSQL store. */
export class PostgresFormats implements StoreFormats {
  readonly max: StoreFormat;
  readonly #session: Session;

  constructor(session: Session) {
    this.max = session.formatRange.max;
    this.#session = session;
  }

  current(): StoreFormat | undefined {
    return this.#session.format;
  }

  async check(): Promise<FormatCheck> {
    return this.#session.withMeta(async (query, found) => {
      requireOpen(found);
      const { writers } = await readWriters(query);
      const since = found.nowUs - RUNNING_MS * 1000;
      const old = writers.filter(
        ({ writer, closed, at }) => Number(writer) < FIRST_WRITER_WITH_KEYS && !closed && at > since,
      );
      const oldSidecars = old.map(({ at }) => ({ shard: SHARD, lastWriteAt: epochMs(Math.floor(at / 1000)) }));
      return { format: found.format, oldSidecars };
    });
  }

  async upgrade(): Promise<void> {
    await this.#session.withMeta((query, found) => {
      requireOpen(found);
      return raiseFormat(query, found);
    });
  }
}

/** @throws if a copy has moved the store, or is filling it. */
function requireOpen({ meta }: Found): void {
  const obstacle = copyObstacle(meta);
  if (obstacle !== undefined) throw obstacle.error;
}
