import { type AuditWrite, auditTime } from "../../src/domain/operator/audit.ts";
import type { IndexName, IndexStore, NewRow, RowRange } from "../../src/store/indexes/port.ts";

const compare = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));

/** The indexes of the reference store: sorted arrays. */
export class ReferenceIndexes implements IndexStore {
  readonly parts = 1;
  readonly #rows = new Map<IndexName, readonly string[]>();
  readonly #nowUs: () => number;

  constructor(nowUs: () => number) {
    this.#nowUs = nowUs;
  }

  partOf(): number {
    return 0;
  }

  async add(name: IndexName, _part: number, { row, rowsMax, replaces, same }: NewRow): Promise<boolean> {
    const rows = this.#rows.get(name) ?? [];
    if (rows.some((one) => one.startsWith(same))) return true;
    const others = rows.filter((one) => !one.startsWith(replaces));
    if (others.length >= rowsMax) return false;
    this.#rows.set(name, [...others, row].sort(compare));
    return true;
  }

  async audit(_part: number, { log, time, text, rowsMax }: AuditWrite): Promise<void> {
    const rows = [...(this.#rows.get(`audit:${log}`) ?? []), (time ?? auditTime(this.#nowUs())) + text];
    this.#rows.set(`audit:${log}`, rows.sort(compare).slice(-rowsMax));
  }

  async read(name: IndexName, _part: number, { after, before, reverse, limit }: RowRange) {
    const rows = (this.#rows.get(name) ?? [])
      .filter((row) => after === undefined || compare(row, after) > 0)
      .filter((row) => before === undefined || compare(row, before) < 0);
    return (reverse ? rows.reverse() : rows).slice(0, limit);
  }

  async remove(name: IndexName, _part: number, removed: readonly string[]): Promise<void> {
    this.#rows.set(name, this.#rows.get(name)?.filter((row) => !removed.includes(row)) ?? []);
  }
}
