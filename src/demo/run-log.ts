/** What is counted while webhooks are sent, and what happened to single events. */
import { FAULTS, type Fault, type FaultName, type FaultPoint } from "./faults.ts";
import type { PlannedEvent } from "./webhooks.ts";

interface CountKind {
  /** Section of the closing table. */
  readonly at: "sidecar" | "ledger" | "sender";
  readonly label: string;
  /** For the story of one event. */
  readonly word: string;
}

export const COUNTS = {
  started: { at: "sidecar", word: "started", label: "started" },
  resumed: { at: "sidecar", word: "resumed its attempt", label: "resumed, the response was lost" },
  "taken-over": { at: "sidecar", word: "took over", label: "taken over from a lost client" },
  replayed: { at: "sidecar", word: "replayed", label: "replayed" },
  "in-progress": { at: "sidecar", word: "in progress", label: "in progress, retry later" },
  gap: { at: "sidecar", word: "out of order: requeued", label: "out of order (GAP), requeued" },
  stale: { at: "sidecar", word: "outdated: dropped", label: "outdated (STALE), dropped" },
  mismatched: { at: "sidecar", word: "rejected: different payload", label: "rejected, different payload" },
  unresolved: { at: "sidecar", word: "unresolved", label: "unresolved, under HOLD" },
  "settled-succeeded": {
    at: "sidecar",
    word: "operator finds it in the file: SUCCEEDED",
    label: "operator: SUCCEEDED",
  },
  "settled-retry": { at: "sidecar", word: "operator does not find it in the file: RETRY", label: "operator: RETRY" },
  stored: { at: "sidecar", word: "completed", label: "completed" },
  "stored-late": { at: "sidecar", word: "completed late", label: "completed late" },
  "already-stored": { at: "sidecar", word: "already stored", label: "already stored, the response was lost" },
  fenced: { at: "sidecar", word: "fenced", label: "fenced after a takeover" },
  "call-repeated": { at: "sidecar", word: "call retried", label: "calls retried, no response" },
  appended: { at: "ledger", word: "appended", label: "appended" },
  "refused-by-target": { at: "ledger", word: "the ledger rejected its old token", label: "rejected, an older token" },
  "asked-there": { at: "ledger", word: "checked the ledger: found", label: "checked first: found, not run" },
  "asked-absent": { at: "ledger", word: "checked the ledger: not found", label: "checked first: not found, run" },
  skipped: { at: "sender", word: "skipped: marked", label: "skipped, the id was marked" },
  "skipped-older": { at: "sender", word: "skipped: older", label: "skipped, a later event was seen" },
  "timed-out": { at: "sender", word: "sender timed out", label: "timed out at the sender" },
} as const satisfies Record<string, CountKind>;

export type Count = keyof typeof COUNTS;
// Object.keys loses the names; the table above is closed.
export const COUNT_NAMES = Object.keys(COUNTS) as Count[];

/** The sender was told that the event is done, and which effect that was. */
interface DoneAnswer {
  readonly event: PlannedEvent;
  readonly receipt: number | undefined;
  /** What was sent was another payload than the first. */
  readonly changed: boolean;
}

/** Some reasons why workers failed are enough to find the cause. */
const FAILURES_KEPT = 5;
/** How much of an id tells it apart for the eye. */
const ID_SHOWN = 8;

/** What one run has seen. It says nothing about the effects: those are counted in their file. */
export class RunLog {
  readonly counts: Partial<Record<Count, number>> = {};
  /** How often each fault has struck. */
  readonly struck: Partial<Record<FaultName, number>> = {};
  readonly done: DoneAnswer[] = [];
  readonly failures: string[] = [];
  /** Deliveries that are answered for good, and all. */
  settled = 0;
  total = 0;
  /** How often a delivery was handed to a worker. */
  handed = 0;
  refusedChanged = 0;
  /** Refused although the payload was the one that was sent first: must not happen. */
  refusedWrongly = 0;
  unanswered = 0;
  readonly #spent = new Set<PlannedEvent>();
  readonly #steps = new Map<PlannedEvent, { readonly who: string; readonly words: string[] }[]>();
  readonly #told = new Set<FaultName>();

  /** `pid`: the worker that it happened to; left out = the sender or the operator. */
  count(event: PlannedEvent, what: Count, pid?: number): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
    this.step(event, COUNTS[what].word, pid);
  }

  failed(why: string): void {
    if (this.failures.length < FAILURES_KEPT && !this.failures.includes(why)) this.failures.push(why);
  }

  /** Returns what goes wrong here: the event's fault, where it belongs, and only once. */
  strike(event: PlannedEvent, at: FaultPoint, pid: number): Fault | undefined {
    const { fault } = event;
    if (fault === undefined || FAULTS[fault].at !== at || this.#spent.has(event)) return undefined;
    this.#spent.add(event);
    this.struck[fault] = (this.struck[fault] ?? 0) + 1;
    this.step(event, FAULTS[fault].word, pid);
    return FAULTS[fault].fault;
  }

  step(event: PlannedEvent, word: string, pid?: number): void {
    const who = pid === undefined ? "" : `#${pid}`;
    const steps = this.#steps.get(event) ?? [];
    this.#steps.set(event, steps);
    const last = steps.at(-1);
    if (last?.who === who) last.words.push(word);
    else steps.push({ who, words: [word] });
  }

  /** What happened to the event, for people; undefined if nothing went wrong, or the same fault was told before. */
  tell(event: PlannedEvent): readonly [title: string, text: string] | undefined {
    const { fault, webhook } = event;
    const steps = this.#steps.get(event) ?? [];
    this.#steps.delete(event);
    if (fault === undefined || this.#told.has(fault)) return undefined;
    this.#told.add(fault);
    const { name, id, place } = webhook;
    const which = place === undefined ? ` ${id.slice(0, ID_SHOWN)}` : `, number ${place.number} of ${place.title}`;
    const parts = steps.map(({ who, words }) => `${who} ${counted(words)}`.trim());
    return [FAULTS[fault].label, `${name}${which}: ${parts.join(" → ")}`];
  }
}

/** `a, a, b` as `a ×2, b`. */
function counted(words: readonly string[]): string {
  const runs: { readonly word: string; times: number }[] = [];
  for (const word of words) {
    const last = runs.at(-1);
    if (last?.word === word) last.times += 1;
    else runs.push({ word, times: 1 });
  }
  return runs.map(({ word, times }) => (times === 1 ? word : `${word} ×${times}`)).join(", ");
}
