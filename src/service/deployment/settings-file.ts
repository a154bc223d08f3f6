/** Reports protections that the settings file enables but the running sidecar lacks. It does no I/O. */
import { formatDurability } from "../../config/redis/durability.ts";
import { policiesOf, type Settings } from "../../config/settings.ts";
import { showDuration } from "../../config/values.ts";
import { type Finding, seeRunbook } from "./finding.ts";

/** Finds the settings that are safer in the file than in this process, and need a restart to apply. */
export function pendingProtections(running: Settings, file: Settings): Finding[] {
  // The empty name matches no namespace, so it selects the default policies.
  const general = [...saferStore(running, file), ...saferPolicies(running, file, "")];
  const namespaces = new Set([...running.namespaces.keys(), ...file.namespaces.keys()]);
  const ofNamespace = (namespace: string) => {
    const own = saferPolicies(running, file, namespace).filter((change) => !general.includes(change));
    return pending(own, namespace);
  };
  return [...pending(general), ...[...namespaces].flatMap(ofNamespace)];
}

function pending(changes: readonly string[], namespace?: string): Finding[] {
  if (changes.length === 0) return [];
  const where = namespace === undefined ? "" : `in namespace ${namespace}, `;
  const message = `${where}${changes.join("; ")}. Restart the sidecar. ${seeRunbook("a-safer-setting-is-not-applied")}`;
  return [{ id: `pending ${where}`, code: "PROTECTION_PENDING", message, namespace, isCertain: true }];
}

function change(name: string, inFile: string, inUse: string): string {
  return `${name} is ${inFile} in the settings file, but still ${inUse} here`;
}

function saferPolicies(running: Settings, file: Settings, namespace: string): string[] {
  const inEffect = (settings: Settings) => {
    const policies = policiesOf(settings, namespace);
    return {
      ...policies,
      tombstone_retention: Math.max(policies.retention, policies.tombstone_retention),
      unfinished_retention: policies.unfinished_retention ?? Infinity,
    };
  };
  const old = inEffect(running);
  const next = inEffect(file);
  const changes = (["retention", "tombstone_retention", "unfinished_retention"] as const)
    .filter((name) => next[name] > old[name])
    .map((name) => change(name, next[name] === Infinity ? "unset" : showDuration(next[name]), showDuration(old[name])));
  if (next.lapse_policy === "hold" && old.lapse_policy !== "hold") {
    changes.push(change("lapse_policy", next.lapse_policy, old.lapse_policy));
  }
  if (old.fail_open && !next.fail_open) changes.push(change("fail_open", "false", "true"));
  return changes;
}

const STRICTNESS = [false, undefined, true];

function saferStore({ store, strict, durability: old }: Settings, file: Settings): string[] {
  const next = file.durability;
  const isStronger = next.replicas > old.replicas || (next.kind === "synced" && old.kind !== "synced");
  const isStricter = STRICTNESS.indexOf(file.strict) > STRICTNESS.indexOf(strict);
  const changes = isStricter ? [change("strict", String(file.strict ?? "unset"), String(strict ?? "unset"))] : [];
  if (isStronger && store.kind === "redis") {
    changes.push(change("durability", formatDurability(next), formatDurability(old)));
  }
  return changes;
}
