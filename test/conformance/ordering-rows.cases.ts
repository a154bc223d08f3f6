import { describe, expect, it } from "vitest";
import type { Ordering, OrderingMode } from "../../src/domain/stream.ts";
import { LEASE } from "../support/commands.ts";
import { type DecisionRow, decisionRows, inWords } from "../support/decision-rows.ts";
import { streamOf } from "../support/ordered.ts";
import type { Harness } from "./harness.ts";
import { MOVES, type Move } from "./ordering-moves.ts";

// Each generated title starts with the name of a row in the decision tables of docs/reference/streams.md, followed by
// the expected outcome and then the ordering mode or the situation. An epoch numbers a producer's restarts: a higher
// epoch starts the sequence again.

const PAGE = "docs/reference/streams.md";

/** The streams start in this epoch, so that a lower one exists. */
const EPOCH = 2n;

type ByMode = Readonly<Record<OrderingMode, bigint>>;
const inEveryMode = (place: bigint): ByMode => ({
  ...{ strict_next: place, monotonic: place, last_write_wins: place, exact: place },
});
/** The sequence numbers that attempts hold in the page's examples. */
const HELD: ByMode = { strict_next: 5n, monotonic: 6n, last_write_wins: 6n, exact: 4n };
/** The sequence numbers right after those in HELD. */
const LATER: ByMode = { strict_next: 6n, monotonic: 7n, last_write_wins: 7n, exact: 5n };
/** The sequence number that a stream accepts next. */
const NEXT: ByMode = { strict_next: 5n, monotonic: 5n, last_write_wins: 5n, exact: 4n };
/** The first sequence number of a stream or an epoch. */
const INITIAL: ByMode = { ...inEveryMode(1n), exact: 0n };

/** An event that arrives at a stream. */
interface Arrival {
  /**
   * The stream's initial state. By default it is at sequence 4, with no running attempt. Otherwise an attempt holds
   * the number in HELD, a reset has revoked that attempt's reservation, its lease has lapsed, or the stream is new.
   */
  readonly found?: "held" | "revoked" | "lapsed" | "unknown";
  readonly sequence: ByMode;
  readonly parts?: Partial<Ordering>;
  /** By default the event has its own key. */
  readonly key?: string;
}

const ARRIVALS: Readonly<Record<string, Arrival>> = {
  "order-old-epoch": { sequence: NEXT, parts: { epoch: 1n } },
  "order-new-epoch": { sequence: INITIAL, parts: { epoch: 3n } },
  "order-next": { sequence: inEveryMode(5n) },
  "order-ahead": { sequence: inEveryMode(6n) },
  "order-current": { sequence: inEveryMode(4n) },
  "order-tie": { sequence: inEveryMode(4n), parts: { tiebreak: 1n } },
  "order-passed": { sequence: inEveryMode(3n) },
  "held-same": { found: "held", sequence: HELD },
  "held-later": { found: "held", sequence: LATER },
  "held-earlier": { found: "held", sequence: inEveryMode(5n) },
  "held-new-epoch": { found: "held", sequence: INITIAL, parts: { epoch: 3n } },
  "held-revoked": { found: "revoked", sequence: NEXT },
  "lapsed-own": { found: "lapsed", sequence: HELD, key: "holder" },
  "lapsed-same": { found: "lapsed", sequence: HELD },
  "lapsed-later": { found: "lapsed", sequence: LATER },
  "lapsed-earlier": { found: "lapsed", sequence: inEveryMode(5n) },
  "unknown-initial": { found: "unknown", sequence: INITIAL, parts: { onUnknownStream: "require_initial" } },
  "unknown-required": { found: "unknown", sequence: inEveryMode(3n), parts: { onUnknownStream: "require_initial" } },
  "unknown-adopted": { found: "unknown", sequence: inEveryMode(3n), parts: { onUnknownStream: "adopt" } },
};

/** Checks every row of the page's decision tables: the call's outcome, and its effect on the stream. */
export function orderingRowCases(on: () => Harness): void {
  describe(PAGE, () => {
    const rows = decisionRows(PAGE);
    it("has a test for each row of its decision tables, and a row for each test", () => {
      expect(rows.map(({ name }) => name).sort()).toEqual([...Object.keys(ARRIVALS), ...Object.keys(MOVES)].sort());
    });
    for (const row of rows) {
      const turn = ARRIVALS[row.name];
      if (turn !== undefined) arrivalCases(on, row, turn);
      moveCases(on, row, MOVES[row.name] ?? []);
    }
  });
}

/** Checks an arriving event in each mode. */
function arrivalCases(on: () => Harness, { name, answers }: DecisionRow, turn: Arrival): void {
  for (const [column, words] of answers) {
    const mode = column.toLowerCase() as OrderingMode; // the headings are the API's mode names
    it(`${name}: ${words.join(", ")} in ${column}`, async () => {
      const stream = await found(on(), mode, turn.found);
      const [sequence, epoch] = [turn.sequence[mode], turn.parts?.epoch ?? EPOCH];
      const before = await stream.read();
      const outcome = await stream.effect(sequence, { ...turn.parts, epoch }, turn.key ?? "comer").begin();
      expect(inWords(outcome)).toEqual(words);
      const after = await stream.read();
      if (outcome.kind === "started") expect(after).toMatchObject({ reservation: { sequence, revoked: false } });
      else if (epoch > EPOCH) expect(after).toMatchObject({ epoch, last: 0n, reservation: { revoked: true } });
      else expect(after).toEqual(before);
    });
  }
}

/** Sets up a stream in the initial state that the page's tables assume. */
async function found(harness: Harness, mode: OrderingMode, how: Arrival["found"]) {
  const stream = streamOf(harness, mode);
  if (how === "unknown") return stream;
  await stream.reset(undefined, 3n, EPOCH);
  await stream.commit(mode === "exact" ? 3n : 4n, { epoch: EPOCH });
  if (how === undefined) return stream;
  await stream.effect(HELD[mode], { epoch: EPOCH }, "holder").start();
  if (how === "revoked") await stream.reset(4n, 4n);
  if (how === "lapsed") await harness.advance(LEASE);
  return stream;
}

/** Checks the tables with a single outcome column, which define whether a call advances the stream. */
function moveCases(on: () => Harness, { name, answers, leaves }: DecisionRow, moves: readonly Move[]): void {
  const [[, words] = ["", []]] = answers;
  it.each(moves)(`${name}: ${words.join(", ")}, $is`, async ({ mode = "strict_next", to = 5n, ready }) => {
    const stream = streamOf(on(), mode);
    const call = await ready(stream, on());
    const before = await stream.last();
    expect(inWords(await call())).toEqual(words);
    expect(await stream.last()).toBe(leaves.startsWith("stays") ? before : to);
  });
}
