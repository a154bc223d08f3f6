import { monotonicMs } from "../../base/clock.ts";
import type { NodeView } from "./decide-voters.ts";
import type { LeaseNode } from "./node.ts";

export interface LeaseHistoryDeps {
  readonly nodes: readonly LeaseNode[];
  readonly majority: number;
  readonly firstLeases: ((nodes: string) => Promise<boolean>) | undefined;
  readonly onAnswer: () => void;
}

/**
 * Determines whether any lease can ever have been granted, because emptied nodes look like new ones. The record store
 * knows that, because the nodes are recorded there before the first one votes.
 */
export class LeaseHistory {
  readonly #deps: LeaseHistoryDeps;
  /** When the record store was asked and reported no lease so far, by {@link monotonicMs}; otherwise undefined. */
  #firstSince: number | undefined;
  #asking = false;
  #answered = false;

  constructor(deps: LeaseHistoryDeps) {
    this.#deps = deps;
  }

  /**
   * True if no lease was ever granted. Queries the record store if it has not responded yet, and then calls `onAnswer`.
   */
  areFirst(views: readonly NodeView[]): boolean {
    const { majority } = this.#deps;
    if (views.filter(({ probe }) => probe !== undefined).length >= majority) void this.#ask();
    const since = this.#firstSince;
    if (since === undefined) return false;
    // A sidecar that has granted a lease since then has marked a majority, which a probe would have found.
    const unused = views.filter(({ probe, seenForMs }) => {
      if (probe?.marker !== undefined) return probe.marker.kind === "first"; // it has not voted
      return probe?.isMaster === true && seenForMs >= monotonicMs() - since;
    });
    return unused.length >= majority;
  }

  async #ask(): Promise<void> {
    const { firstLeases, nodes, onAnswer } = this.#deps;
    if (firstLeases === undefined || this.#asking || this.#answered) return;
    this.#asking = true;
    const askedAt = monotonicMs();
    try {
      if (await firstLeases(nodes.map(({ address }) => address).join())) this.#firstSince = askedAt;
      this.#answered = true;
      onAnswer();
    } catch {
      // The store is not serving yet, and is queried again at the next decision.
    } finally {
      this.#asking = false;
    }
  }
}
