/** When a sidecar stops serving a store that has lost records, or is set up to lose them. */
import type { Durability } from "./redis/durability.ts";

/** ONCEWARD_STRICT. Undefined stops at what is proven, `true` also at a suspicion, and `false` at nothing. */
export type Strict = boolean | undefined;

export interface Safety {
  readonly strict: Strict;
  readonly durability: Durability;
}

/** True if a proven loss stops the store until an operator accepts it. */
export function stopsAtLoss(strict: Strict): boolean {
  return strict !== false;
}

/** True if losing only the latest writes stops the store too. An explicit durability `none` accepts that loss. */
export function stopsAtLag({ strict, durability }: Safety): boolean {
  return strict ?? (durability.isDefault === true || durability.kind !== "none");
}

/** True if a server that loses its latest writes in a failover or crash is rejected, because nobody accepted that. */
export function needsChoice({ strict, durability }: Safety): boolean {
  return stopsAtLoss(strict) && durability.isDefault === true;
}
