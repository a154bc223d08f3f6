/** Decides whether a server is set up to lose records, so that a sidecar does not use it. */
import { needsChoice, type Safety, type Strict, stopsAtLoss } from "../../../config/safety.ts";
import type { NodeReport } from "./inspect-node.ts";
import {
  ADVISORY_FINDINGS,
  evicts,
  hidesConfig,
  replicaRisk,
  SEE_SERVICES,
  type ServerFacts,
  TURN_ON_AOF,
} from "./server-info.ts";

/** Why the server is rejected whatever the durability; undefined if it is not. */
export function unsafeSettings({ facts, findings }: Omit<NodeReport, "now">, strict: Strict): string | undefined {
  const rejectsEviction = stopsAtLoss(strict) && evicts(facts);
  const blocking = findings.filter(({ code }) =>
    strict ? !ADVISORY_FINDINGS.includes(code) : rejectsEviction && code === "MAXMEMORY_POLICY",
  );
  if (blocking.length === 0) return undefined;
  return `${strict ? "strict: " : ""}${blocking.map(({ message }) => message).join("; ")}`;
}

/** Why the server needs a value for ONCEWARD_DURABILITY; undefined if it does not, or if that is set. */
export function missingDurability(facts: ServerFacts | undefined, safety: Safety): string | undefined {
  if (facts === undefined || !needsChoice(safety)) return undefined;
  if (facts.hasReplica) return replicaRisk(facts);
  if (!facts.lacksAof) return undefined;
  const fix = hidesConfig(facts.persistence) ? SEE_SERVICES : TURN_ON_AOF;
  return `AOF is off, so a crash loses records: ${fix}, or set ONCEWARD_DURABILITY=none to accept that`;
}
