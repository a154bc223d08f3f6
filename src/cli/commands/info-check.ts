/** Decides whether `onceward info --check` passes. */
import { InvalidArgumentError } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { nearest } from "../../base/nearest.ts";
import { seeRunbook } from "../../service/deployment/finding.ts";

type Info = Messages["GetServerInfoResponse"];

export interface CheckOptions {
  readonly check?: true;
  readonly allow?: readonly string[];
  readonly sidecars?: number;
}

const UNREACHABLE = "it is unreachable or not responding";

/** Any code is accepted, because a newer sidecar may have more. The option can be repeated. */
export function parseCodes(text: string, earlier: readonly string[] = []): readonly string[] {
  const codes = text.toUpperCase().match(/[^\s,]+/g) ?? [];
  if (codes.every((code) => /^[A-Z]\w*$/.test(code))) return [...earlier, ...codes];
  throw new InvalidArgumentError("It must be warning codes, separated by commas, such as NO_AOF,VOLATILE_STORE.");
}

/** What is not served. */
export function troublesOf({ topology, leases }: Info, { withCause = false } = {}): string[] {
  const shards = (topology?.shards ?? []).filter(({ state }) => state !== "SERVING");
  const nodes = (leases?.nodes ?? []).filter(({ state }) => state !== "VOTING");
  const isUnreachable = (state: string) => state === "UNAVAILABLE" && !withCause;
  return [
    ...shards.map(({ name, state, lanes, reason }) =>
      lanes === ""
        ? `shard ${name} is not served: ${isUnreachable(state) ? UNREACHABLE : reason || "no reason given"}`
        : `master ${name} does not serve all its lanes: ${reason}`,
    ),
    ...(leases?.serving === false ? [`leases are not served: ${leases.reason}`] : []),
    ...nodes.map(({ address, reason }) => `lease node ${address} does not vote: ${reason}`),
  ];
}

/** Empty if the check passes. */
export function failuresOf(info: Info, { allow = [], sidecars }: CheckOptions): string[] {
  const codes = new Set(info.warnings.map(({ code }) => code));
  const unmatched = allow.filter((code) => !codes.has(code));
  const warnings = [...codes.difference(new Set(allow))].map((code) => {
    const typo = nearest(code, unmatched);
    return `${code}: follow that warning, or accept its risk with --allow ${code}${typo ? ` (not ${typo})` : ""}`;
  });
  return [...troublesOf(info, { withCause: true }), ...warnings, ...comparisonFailures(info, sidecars)];
}

function comparisonFailures({ compared, sidecars }: Info, wanted = 0): string[] {
  if (!compared) return ["the sidecars were not compared, because the store was slow or rejected a call: try again"];
  if (sidecars.length >= wanted) return [];
  if (sidecars.length === 0) return ["only a caller with the namespace * can count sidecars: use such a credential"];
  return [
    `only ${sidecars.length} of ${wanted} sidecars use this store. The others are stopped, or have ` +
      `another ONCEWARD_STORE, where each effect runs again. ${seeRunbook("replicas-have-separate-stores")}`,
  ];
}
