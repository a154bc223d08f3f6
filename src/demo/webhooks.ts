/** What is sent: real webhooks, several times each. The same seed gives the same plan. */
import { hash, randomUUID } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { brotliDecompressSync } from "node:zlib";
import type { WebhookDefinition } from "@octokit/webhooks-examples";
import { FAULT_NAMES, FAULTS, type FaultName } from "./faults.ts";

/** An example of GitHub's documentation. */
export interface Payload {
  /** Type and action, such as `issues.opened`. */
  readonly name: string;
  /** The repository, organisation or user that it is about; `-` if it names none. No spaces. */
  readonly about: string;
  /** The JSON text. */
  readonly body: string;
}

export interface Webhook extends Payload {
  /** GitHub's `X-GitHub-Delivery`: the same however often the webhook is sent. */
  readonly id: string;
  /** Absent where order does not matter. */
  readonly place?: Place;
  /** When its worker dies nobody takes over: an operator finds out whether the effect happened. */
  readonly hold: boolean;
}

/** Where a webhook belongs among those of the same issue. */
export interface Place {
  /** Word characters and dashes. */
  readonly stream: string;
  /** What people call the issue. */
  readonly title: string;
  /** 1, 2, 3 … */
  readonly number: number;
}

/** What the sender of a webhook is told. */
export type Answer =
  /** `receipt`: number of the effect's line in the ledger, as far as the worker knows it. */
  | { readonly kind: "done"; readonly receipt?: number; readonly skipped?: "skipped" | "skipped-older" }
  | { readonly kind: "again"; readonly afterMs: number }
  | { readonly kind: "refused" }
  | { readonly kind: "unresolved" }
  | { readonly kind: "failed"; readonly why: string };

/** `fault` strikes once, whichever delivery gets there first. */
export interface PlannedEvent {
  readonly webhook: Webhook;
  readonly fault: FaultName | undefined;
}

export interface Delivery {
  readonly event: PlannedEvent;
  /** The webhook's JSON with its members in this or that order, or another payload. */
  readonly body: string;
  /** The id is used for another payload. */
  readonly changed?: true;
  /** It reaches no worker before all others have been answered once. */
  readonly late?: boolean;
}

export interface Plan {
  readonly events: readonly PlannedEvent[];
  /** In the order in which they are sent. */
  readonly deliveries: readonly Delivery[];
}

/** How many of the second copies come right behind the first, and so meet it on its way. */
const HURRIED_SHARE = 0.3;
/** How far behind the first the other copies may come, as part of all events. */
const COPIES_SPREAD = 0.3;

/** The payloads as the build packs them, for where the package that they come from is not installed. */
export const PACKED_PAYLOADS = new URL("payloads.json.br", import.meta.url);

/** What the payloads have in common, as far as it is read here. */
interface Common {
  readonly action?: string;
  readonly repository?: { readonly full_name?: string };
  readonly organization?: { readonly login?: string };
  readonly sender?: { readonly login?: string };
}

export function loadPayloads(): Payload[] {
  if (existsSync(PACKED_PAYLOADS)) return JSON.parse(brotliDecompressSync(readFileSync(PACKED_PAYLOADS)).toString());
  // Required, since an import would put its 4 MB into every start.
  const webhooks: WebhookDefinition[] = createRequire(import.meta.url)("@octokit/webhooks-examples");
  return webhooks.flatMap(({ name, examples }) =>
    (examples as readonly Common[]).map((example) => ({
      name: example.action === undefined ? name : `${name}.${example.action}`,
      about: example.repository?.full_name ?? example.organization?.login ?? example.sender?.login ?? "-",
      body: JSON.stringify(example),
    })),
  );
}

/** Plans `events` webhooks, each sent `copies` times, with every kind of fault among them. */
export function makePlan(
  { seed, events: count, copies }: { readonly seed: number; readonly events: number; readonly copies: number },
  payloads: readonly Payload[],
): Plan {
  const random = seeded(seed);
  const mixed = shuffled(payloads, random);
  const used = range(Math.ceil(count / mixed.length)).flatMap(() => mixed);
  const faults = faultsFor(count, random);
  const events = used.slice(0, count).map((payload, index) => plannedEvent(payload, faults[index]));
  const deliveries = events.flatMap((event, index) => {
    const isHurried = random() < HURRIED_SHARE;
    return range(copies).map((copy) => {
      const behind = copy === 0 || (copy === 1 && isHurried) ? 0 : random() * count * COPIES_SPREAD;
      return { at: index + behind, copy, delivery: deliveryOf(event, copy) };
    });
  });
  deliveries.sort((a, b) => a.at - b.at || a.copy - b.copy);
  return { events, deliveries: deliveries.map(({ delivery }) => delivery) };
}

function faultsFor(events: number, random: () => number): (FaultName | undefined)[] {
  const faults = FAULT_NAMES.flatMap((name) => {
    return range(Math.max(1, Math.round(FAULTS[name].share * events))).map(() => name);
  });
  const none = range(Math.max(0, events - faults.length)).map(() => undefined);
  return shuffled([...faults, ...none].slice(0, events), random);
}

/** Ids are fresh, so that a second demo beside the same sidecar is not taken for a repetition of the first. */
export function plannedEvent(payload: Payload, fault: FaultName | undefined, place?: Place): PlannedEvent {
  const hold = fault !== undefined && "hold" in FAULTS[fault];
  return { webhook: { ...payload, id: randomUUID(), hold, ...(place && { place }) }, fault };
}

/** Every other copy is written as another program would write it, which is no other payload. */
export function deliveryOf(event: PlannedEvent, copy: number): Delivery {
  const { body } = event.webhook;
  return { event, body: copy % 2 === 0 ? body : rewritten(body) };
}

/** The same JSON with its members in another order. */
export function rewritten(body: string): string {
  return JSON.stringify(Object.fromEntries(Object.entries(JSON.parse(body)).reverse()));
}

/** Another payload. */
export function changed(body: string): string {
  return JSON.stringify({ ...JSON.parse(body), action: "forged" });
}

/** Names a payload, whatever the order of its members. */
export function digestOf(body: string): string {
  const members = Object.entries(JSON.parse(body)).sort(([a], [b]) => (a < b ? -1 : 1));
  return hash("sha256", JSON.stringify(members), "hex").slice(0, 16);
}

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

export function shuffled<T>(items: readonly T[], random: () => number): T[] {
  const drawn = items.map((item) => ({ item, at: random() }));
  return drawn.sort((a, b) => a.at - b.at).map(({ item }) => item);
}

/** mulberry32: a small generator whose numbers are the same on every machine. */
export function seeded(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
