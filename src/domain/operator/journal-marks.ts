/**
 * Marks say which periods a journal covers. Each is a row of JSON in one index of the store, so their fields are stored
 * data. Times are in ms.
 */
import { TOMBSTONE_MS_MAX } from "../../base/limits.ts";

interface Period {
  readonly from: number;
  readonly to: number;
}

/** A period in which the journal may lack outcomes. `from` may be 0, and `to` infinite. */
export interface Hole extends Period {
  readonly reason: "NOT_STARTED" | "OFF" | "EXPIRED" | "LOST" | "NOT_WRITTEN";
}

/** A change of the setting; `keepMs` is 0 for `off`. If it is on, every sidecar writes rows from `from` on. */
export interface Switch {
  readonly kind: "switch";
  readonly namespace: string;
  readonly at: number;
  readonly keepMs: number;
  readonly from: number;
}

export type Mark =
  | Switch
  | ({ readonly kind: "hole"; readonly namespace: string } & Hole)
  /** A gap window of the store, which forgets it long before the journal may. */
  | ({ readonly kind: "lost" } & Period)
  /** Records of a merged store finished in this period, and it had a journal only in the namespaces of `except`. */
  | ({ readonly kind: "merged"; readonly except: readonly string[] } & Period)
  /** A merged store's journal covers this period, in which this store had no data yet. */
  | ({ readonly kind: "covered"; readonly namespace: string; readonly keepMs: number } & Period);

const KINDS: readonly string[] = ["switch", "hole", "lost", "merged", "covered"] satisfies Mark["kind"][];
/** In the order in which they are stored, so that equal marks are one row. */
const FIELDS = ["kind", "namespace", "reason", "at", "keepMs", "to", "from", "except"];

/** The row of a mark, and the prefix of the rows that it replaces. A merge moves the start of a loss, not its end. */
export function markRow(mark: Mark): { readonly row: string; readonly replaces: string } {
  const row = JSON.stringify(mark, FIELDS);
  return { row, replaces: mark.kind === "lost" ? row.slice(0, row.indexOf('"from"')) : row };
}

/** The marks of a store. */
export class Marks {
  readonly all: readonly Mark[];
  /** The marks of the whole store have the key undefined. */
  readonly #byNamespace: ReadonlyMap<string | undefined, readonly Mark[]>;

  constructor(all: readonly Mark[]) {
    this.all = all;
    this.#byNamespace = Map.groupBy(all, (mark) => ("namespace" in mark ? mark.namespace : undefined));
  }

  /** Leaves out the kinds of a later version. */
  static fromRows(rows: readonly string[]): Marks {
    return new Marks(rows.map((row): Mark => JSON.parse(row)).filter(({ kind }) => KINDS.includes(kind)));
  }

  /** The namespaces that may have rows. */
  namespaces(): string[] {
    return [...this.#byNamespace.keys()].filter((name) => name !== undefined);
  }

  /** The namespace's current setting. */
  lastSwitch(name: string): Switch | undefined {
    return this.#switches(name).at(-1);
  }

  /** How long rows are kept; 0 if the namespace has never had a journal. Turning it off does not shorten that. */
  keepMs(name: string): number {
    const own = this.#switches(name).findLast(({ keepMs }) => keepMs > 0);
    return own?.keepMs ?? Math.max(0, ...this.#of(name, "covered").map(({ keepMs }) => keepMs));
  }

  /** The switches that give each namespace its setting and its retention: the last that is on, and a later `off`. */
  settings(): Switch[] {
    return this.namespaces().flatMap((name) => {
      const switches = this.#switches(name);
      const lastOn = switches.findLast(isOn);
      return switches.filter((one) => one === lastOn || one === switches.at(-1));
    });
  }

  /** True if one of {@link settings} would be missing or older without this switch. */
  lacks(change: Switch): boolean {
    return !this.#switches(change.namespace).some((one) => one.at >= change.at && (isOn(one) || !isOn(change)));
  }

  /** The holes that were recorded for this namespace alone. */
  recorded(name: string, reason: Hole["reason"]): Hole[] {
    return this.#of(name, "hole").filter((hole) => hole.reason === reason);
  }

  /** Every period that the namespace's journal does not cover, by their start. */
  holes(name: string, now: number): Hole[] {
    const keepMs = this.keepMs(name);
    if (keepMs === 0) return [{ reason: "NOT_STARTED", from: 0, to: Infinity }];
    const merged = this.#of(undefined, "merged").filter(({ except }) => !except.includes(name));
    const expired = Math.max(now - keepMs, ...this.recorded(name, "EXPIRED").map(({ to }) => to));
    const holes = [
      ...this.#of(name, "covered").reduce(withoutCovered, holesOfSwitches(this.#switches(name))),
      ...this.#of(name, "hole"),
      ...this.#of(undefined, "lost").map((mark) => ({ ...mark, reason: "LOST" }) as const),
      ...merged.map((mark) => ({ ...mark, reason: "NOT_WRITTEN" }) as const),
    ].filter(({ to }) => to > expired);
    const start = holes.find(({ from, reason }) => from === 0 && reason === "NOT_STARTED");
    if (start === undefined) return joined([{ reason: "EXPIRED", from: 0, to: expired }, ...holes]);
    // Nobody had to write rows before the start.
    return joined(holes.filter(({ reason, to }) => reason !== "NOT_WRITTEN" || to > start.to));
  }

  /** The marks that no longer change any result. */
  redundant(now: number): Mark[] {
    const old = this.all.filter((mark) => mark.kind !== "covered" && "to" in mark && mark.to < now - TOMBSTONE_MS_MAX);
    const replaced = this.namespaces().flatMap((name) => {
      const holes = this.#of(name, "hole");
      const contained = holes.filter((a) =>
        holes.some((b) => a !== b && a.reason === b.reason && b.from <= a.from && a.to <= b.to),
      );
      const between = this.#switches(name).filter((one, n, all) => [all[n - 1], one, all[n + 1]].every(isOn));
      return [...contained, ...between];
    });
    return [...new Set([...old, ...replaced])];
  }

  #switches(name: string): Switch[] {
    return this.#of(name, "switch").sort((a, b) => a.at - b.at);
  }

  #of<Kind extends Mark["kind"]>(name: string | undefined, kind: Kind): Extract<Mark, { kind: Kind }>[] {
    return (this.#byNamespace.get(name) ?? []).filter((mark): mark is Extract<Mark, { kind: Kind }> => {
      return mark.kind === kind;
    });
  }
}

export function isOn(change: Switch | undefined): boolean {
  return change !== undefined && change.keepMs > 0;
}

function holesOfSwitches(switches: readonly Switch[]): Hole[] {
  const holes: Hole[] = [];
  let open: Omit<Hole, "to"> | undefined = { reason: "NOT_STARTED", from: 0 };
  for (const change of switches) {
    if (!isOn(change)) open ??= { reason: "OFF", from: change.at };
    else if (open !== undefined) {
      holes.push({ ...open, to: change.from });
      open = undefined;
    }
  }
  return open === undefined ? holes : [...holes, { ...open, to: Infinity }];
}

function withoutCovered(holes: readonly Hole[], covered: Period): Hole[] {
  return holes.flatMap((hole) => {
    if (hole.reason !== "NOT_STARTED" || covered.to <= covered.from) return [hole];
    const before = { ...hole, to: Math.min(hole.to, covered.from) };
    const after = { ...hole, from: Math.max(hole.from, covered.to) };
    return [before, after].filter(({ from, to }) => from < to);
  });
}

/** Joins the holes that overlap and have the same reason. */
function joined(holes: readonly Hole[]): Hole[] {
  const result: Hole[] = [];
  for (const { reason, from, to } of holes.toSorted((a, b) => a.from - b.from)) {
    const at = result.findLastIndex((hole) => hole.reason === reason);
    const last = result[at];
    if (last === undefined || last.to < from) result.push({ reason, from, to });
    else result[at] = { ...last, to: Math.max(last.to, to) };
  }
  return result;
}
