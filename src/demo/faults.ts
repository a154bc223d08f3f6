/** What goes wrong on purpose. */

/** The place on the way of one delivery where a fault strikes. */
export type FaultPoint = "begun" | "before-effect" | "effect-done" | "completed" | "answered";

/** What happens there. `change-payload`: the sender uses the id again, for another payload. */
export type Fault = "lose-reply" | "kill" | "pause" | "slow" | "change-payload";

interface FaultKind {
  readonly at: FaultPoint;
  readonly fault: Fault;
  /** Part of all events that meet it; at least one does. */
  readonly share: number;
  /** For the story of one event, and for the table. */
  readonly word: string;
  readonly label: string;
  /** See `Webhook.hold`. */
  readonly hold?: true;
}

export const FAULTS = {
  "begin-reply-lost": {
    at: "begun",
    fault: "lose-reply",
    share: 0.05,
    word: "Begin response lost",
    label: "Begin response lost",
  },
  "effect-reply-lost": {
    at: "effect-done",
    fault: "lose-reply",
    share: 0.04,
    word: "ledger response lost",
    label: "ledger response lost",
  },
  "complete-reply-lost": {
    at: "completed",
    fault: "lose-reply",
    share: 0.05,
    word: "Complete response lost",
    label: "Complete response lost",
  },
  "answer-lost": {
    at: "answered",
    fault: "lose-reply",
    share: 0.05,
    word: "response to the sender lost",
    label: "response to the sender lost",
  },
  slow: {
    at: "before-effect",
    fault: "slow",
    share: 0.03,
    word: "slow",
    label: "effect exceeds the sender's timeout",
  },
  "killed-before": {
    at: "before-effect",
    fault: "kill",
    share: 0.025,
    word: "killed before the effect",
    label: "client killed before the effect",
  },
  "killed-after": {
    at: "effect-done",
    fault: "kill",
    share: 0.025,
    word: "killed after the effect",
    label: "client killed after the effect",
  },
  "held-before": {
    at: "before-effect",
    fault: "kill",
    share: 0.01,
    word: "killed before the effect",
    label: "killed before it, under HOLD",
    hold: true,
  },
  "held-after": {
    at: "effect-done",
    fault: "kill",
    share: 0.01,
    word: "killed after the effect",
    label: "killed after it, under HOLD",
    hold: true,
  },
  "paused-before": {
    at: "before-effect",
    fault: "pause",
    share: 0.02,
    word: "paused before the effect",
    label: "client paused before the effect",
  },
  "paused-after": {
    at: "effect-done",
    fault: "pause",
    share: 0.02,
    word: "paused after the effect",
    label: "client paused after the effect",
  },
  "payload-changed": {
    at: "answered",
    fault: "change-payload",
    share: 0.04,
    word: "its id is reused for another payload",
    label: "id reused, payload changed",
  },
} as const satisfies Record<string, FaultKind>;

export type FaultName = keyof typeof FAULTS;
// Object.keys loses the names; the table above is closed.
export const FAULT_NAMES = Object.keys(FAULTS) as FaultName[];
