/**
 * A node's marker is a stored value that shows whether it still has all its data (marker.ts). A probe reads a node's
 * settings and marker.
 */
import { monotonicMs } from "../../base/clock.ts";
import type { NodeView } from "./decide-voters.ts";
import type { LeaseNode } from "./node.ts";

export interface LeaseHistoryDeps {
  readonly nodes: readonly LeaseNode[];
  readonly majority: number;
  /** Records the nodes in the record store, and returns true if no lease was granted before. */
  readonly firstLeases: ((nodes: string) => Promise<boolean>) | undefined;
  readonly onResponse: () => void;
}

/**
 * Determines whether any lease can ever have been granted, because emptied nodes look like new ones. The record store
 * knows that, because the nodes are recorded there before the first one votes.
 */
export class LeaseHistory {
  readonly #deps: LeaseHistoryDeps;
  /** When the record store was asked and reported no lease so far, by {@link monotonicMs}; otherwise undefined. */
  #noLeaseAsOf: number | undefined;
  #isQuerying = false;
  #hasResponded = false;

  constructor(deps: LeaseHistoryDeps) {
    this.#deps = deps;
  }

  /** True if no lease was ever granted. Queries the record store until it responds, and then calls `onResponse`. */
  areFirst(views: readonly NodeView[]): boolean {
    const { majority } = this.#deps;
    if (views.filter(({ probe }) => probe !== undefined).length >= majority) void this.#request();
    const since = this.#noLeaseAsOf;
    if (since === undefined) return false;
    // Another sidecar may have granted a lease since the query. It would have marked a majority of the nodes as voting,
    // so the response still holds if a majority shows no sign of that.
    const unused = views.filter(({ probe, seenForMs }) => {
      if (probe?.marker !== undefined) return probe.marker.kind === "first"; // it has not voted
      return probe?.isMaster === true && seenForMs >= monotonicMs() - since;
    });
    return unused.length >= majority;
  }

  async #request(): Promise<void> {
    const { firstLeases, nodes, onResponse } = this.#deps;
    if (firstLeases === undefined || this.#isQuerying || this.#hasResponded) return;
    this.#isQuerying = true;
    const sentAt = monotonicMs();
    try {
      if (await firstLeases(nodes.map(({ address }) => address).join())) this.#noLeaseAsOf = sentAt;
      this.#hasResponded = true;
      onResponse();
    } catch {
      // The store is not serving yet, and is queried again at the next decision.
    } finally {
      this.#isQuerying = false;
    }
  }
}
