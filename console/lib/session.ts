import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { PageSettings } from "../../src/server/console/page.ts";
import type { Messages } from "./api.ts";

/** What every page knows about the sidecar and the user. */
export interface Session {
  readonly settings: PageSettings;
  readonly info: Messages["GetServerInfoResponse"];
  /** False if the last request for `info` failed, so that it is from before. */
  readonly isCurrent: boolean;
  readonly namespaces: readonly Messages["NamespaceSummary"][];
  /** False while the store cannot list its namespaces. */
  readonly isListed: boolean;
  /** The selected namespace. */
  readonly namespace: string;
  /** May read results, events and the audit log. The server enforces this; the page only hides what would fail. */
  readonly isOperator: boolean;
  /** May change things. */
  readonly canAct: boolean;
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  return useContext(SessionContext) as Session; // pages render only inside the provider
}

export function summaryOf({ namespaces, namespace }: Session): Messages["NamespaceSummary"] | undefined {
  return namespaces.find((summary) => summary.namespace === namespace);
}

/** The unknown records that wait for an operator. */
export function heldIn(summary: Messages["NamespaceSummary"] | undefined): number {
  const unknown = summary?.unfinished.find(({ state }) => state === "UNKNOWN");
  return Number(unknown?.held ?? 0);
}

export function unfinishedIn(
  summary: Messages["NamespaceSummary"] | undefined,
  state: Messages["Record"]["state"],
): { readonly count: number; readonly oldestMs: number } {
  const found = summary?.unfinished.find((one) => one.state === state);
  return { count: Number(found?.count ?? 0), oldestMs: Number(found?.oldestAgeMs ?? 0) };
}
