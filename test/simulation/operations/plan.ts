/** The procedures, and the order and deployment that a seed gives. */
import { seeded, shuffled } from "../../../src/demo/webhooks.ts";
import { CLIENTS } from "../system/check.ts";
import type { SiteOptions } from "./site.ts";

const UPGRADED = ["upgrade-again"] as const;

/** Each procedure with those that must come before it. Some need the current version, and some need Redis. */
export const PREREQUISITES = {
  upgrade: [],
  rollback: ["upgrade"],
  "upgrade-again": ["rollback"],
  "webhook-secret": UPGRADED,
  token: [],
  certificates: [],
  "fingerprint-secret": [],
  "redis-password": [],
  encrypt: UPGRADED,
  "encryption-key": ["encrypt"],
  loss: ["encryption-key"],
  move: ["encrypt", "encryption-key", "redis-password", "loss"],
  "postgres-password": ["move"],
  outage: UPGRADED,
  reconcile: UPGRADED,
} as const;
export type Procedure = keyof typeof PREREQUISITES;
export const PROCEDURES = Object.keys(PREREQUISITES) as Procedure[]; // it has no other keys

export interface Plan extends Pick<SiteOptions, "version" | "store" | "isStrict" | "certified"> {
  readonly order: readonly Procedure[];
}

const ROLLOUTS: readonly Procedure[] = ["upgrade", "rollback", "upgrade-again"];
/** The rollouts come early, so that most procedures run on the current version. */
const ROLLOUT_SHARE = 0.25;

/** With `only`, the deployment starts in the state that these procedures need. */
export function drawPlan(seed: number, only: readonly Procedure[] = PROCEDURES): Plan {
  const random = seeded(seed);
  const certified = shuffled(CLIENTS, random).slice(0, CLIENTS.length / 2);
  // Each procedure gets a time from 0 to 1, after those of its prerequisites, which the table lists before it.
  const times = new Map<Procedure, number>();
  const timeOf = (procedure: Procedure) => times.get(procedure) ?? 0;
  for (const procedure of PROCEDURES) {
    const earliest = Math.max(0, ...PREREQUISITES[procedure].map(timeOf));
    times.set(procedure, earliest + random() * (1 - earliest) * (ROLLOUTS.includes(procedure) ? ROLLOUT_SHARE : 1));
  }
  const order = only.toSorted((a, b) => timeOf(a) - timeOf(b));
  const needsRedis = [...ROLLOUTS, ...PREREQUISITES.move, "move"].some((name) => only.some((one) => one === name));
  return {
    order,
    certified,
    isStrict: seed % 2 === 0,
    version: order.find((name) => ROLLOUTS.includes(name))?.startsWith("upgrade") ? "released" : "current",
    store: only.includes("postgres-password") && !needsRedis ? "postgres" : "redis",
  };
}
