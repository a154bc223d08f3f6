import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { integer, showDuration, showSize } from "../../config/values.ts";
import { printError, withExitCode } from "../exit.ts";
import { printable, relative, timestampToMs } from "../format.ts";
import { type ConnectionOptions, parseWith, withConnection, withExample } from "../options.ts";
import { formatFields, type OutputField, paint, printAnswer } from "../output.ts";
import { withClient } from "../sidecar.ts";
import { type CheckOptions, failuresOf, parseCodes, troublesOf } from "./info-check.ts";

const SIDECARS_SHOWN_MAX = 20;

export function infoCommand(): Command {
  const command = new Command("info")
    .description("Shows the sidecar's version, store, limits, defaults and warnings, and the sidecars of its store.")
    .option("--check", "exit with status 1 if there is any trouble or warning")
    .option("--allow <codes>", "like --check, but accept these comma-separated warnings", parseCodes)
    .option(
      "--sidecars <count>",
      "like --check, and also fail if fewer sidecars use the store",
      parseWith(integer({ min: 1, max: 10_000 })),
    );
  return withExample(withConnection(command), "onceward info --check --sidecars 2").action(withExitCode(info));
}

async function info(options: ConnectionOptions & CheckOptions) {
  const response = await withClient(options, (call) => call("AdminService/GetServerInfo", { listSidecars: true }));
  printAnswer(response, options, () => formatFields(fieldsOf(response)));
  const failures = options.check || options.allow || options.sidecars ? failuresOf(response, options) : [];
  for (const failure of failures) printError(printable(`the check failed: ${failure}`));
  return failures.length === 0 ? EXIT_CODE.done : EXIT_CODE.no;
}

function fieldsOf(response: Messages["GetServerInfoResponse"]): OutputField[] {
  const { version, storeKind, durability, topology, leases, warnings, gapWindows, defaults, limits } = response;
  const now = systemClock.now();
  const ago = (instant: (typeof warnings)[number]["since"]) =>
    instant === undefined ? "" : relative(timestampToMs(instant), now);
  return [
    ["version", printable(version)],
    ["store", `${printable(storeKind)}${familyOf(topology?.shards[0])}`],
    formatField(response),
    ...keyFields(response),
    ["durability", printable(durability)],
    ["slots", String(topology?.slots ?? 0)],
    ...(topology?.shards ?? []).map(({ name, state, address, reason, lanes, masterName }): OutputField => {
      const shown = paint(state === "SERVING" ? "good" : "bad", state);
      if (lanes !== "")
        return [`master ${printable(name)}`, `${shown} lanes ${printable(lanes)} ${printable(reason)}`.trimEnd()];
      const label = masterName === "" ? `shard ${name}` : `master ${masterName}`;
      return [printable(label), `${shown} ${printable(address)} ${printable(reason)}`.trimEnd()];
    }),
    ...sidecarFields(response, now),
    ...leaseFields(leases),
    response.lapsePolicy === "" ? undefined : ["default lapse policy", printable(response.lapsePolicy)],
    ...quantities("default", defaults),
    ...quantities("limit", limits),
    ...troubleFields(response),
    ...warnings.map(({ code, message, since }): OutputField => {
      return ["warning", `${paint("doubtful", printable(code))}: ${printable(message)} (since ${ago(since)})`];
    }),
    ...gapWindows.map(({ shard, beganAt, noticedAt }): OutputField => {
      const from = beganAt === undefined ? "an unknown time" : ago(beganAt);
      const where = /^lanes? /.test(shard) ? shard : `shard ${shard}`;
      return ["gap", paint("bad", `writes to ${printable(where)} from ${from} to ${ago(noticedAt)} may be lost`)];
    }),
  ];
}

function familyOf(shard: Messages["Shard"] | undefined): string {
  return shard?.lanes ? " (Cluster)" : shard?.masterName ? " (Sentinel)" : "";
}

/** A sidecar reports the format only after it has reached the store. */
function formatField({ storeFormat, storeFormatMax }: Messages["GetServerInfoResponse"]): OutputField {
  if (storeFormat === 0) return undefined;
  const hint = storeFormat < storeFormatMax ? " (onceward upgrade --format 3 raises it to 3)" : "";
  return ["format", `${storeFormat}${hint}`];
}

function keyFields({ encryptionKeyIds, currentEncryptionKeyId }: Messages["GetServerInfoResponse"]): OutputField[] {
  if (encryptionKeyIds.length === 0) return [];
  return [
    ["loaded keys", printable(encryptionKeyIds.join(", "))],
    ["current key", printable(currentEncryptionKeyId) || "none: new data is stored as plain text"],
  ];
}

/** What is not served; or that nothing is wrong, if no warning and no gap follows either. */
function troubleFields(response: Messages["GetServerInfoResponse"]): OutputField[] {
  const found = troublesOf(response);
  if (found.length > 0) return found.map((trouble): OutputField => ["trouble", paint("bad", printable(trouble))]);
  return response.warnings.length + response.gapWindows.length === 0 ? [["trouble", "none known"]] : [];
}

function sidecarFields({ sidecars }: Messages["GetServerInfoResponse"], now: number): OutputField[] {
  if (sidecars.length === 0) return [];
  const versions = [...Map.groupBy(sidecars, ({ version }) => version)].map(([one, all]) => `${all.length} of ${one}`);
  const hidden = sidecars.length - SIDECARS_SHOWN_MAX;
  return [
    ["sidecars", printable(`${sidecars.length}${versions.length > 1 ? ` (${versions.join(", ")})` : ""}`)],
    ...sidecars.slice(0, SIDECARS_SHOWN_MAX).map(({ name, version, deployment, seenAt }): OutputField => {
      const seen = seenAt && `seen ${relative(Math.min(timestampToMs(seenAt), now), now)}`;
      return ["sidecar", printable([name, version, deployment, seen].filter(Boolean).join(", "))];
    }),
    hidden > 0 ? ["sidecar", `and ${hidden} more, which --json lists`] : undefined,
  ];
}

function leaseFields(leases: Messages["LeaseInfo"] | undefined): OutputField[] {
  if (leases === undefined) return [];
  const { kind, serving, reason, fence, nodes } = leases;
  return [
    ["leases", `${printable(kind)}${serving ? "" : ` ${paint("bad", "UNAVAILABLE")} ${printable(reason)}`}`],
    ["lease fence", printable(fence)],
    ...nodes.map(({ address, state, reason: why }): OutputField => {
      const shown = paint(state === "VOTING" ? "good" : "bad", state);
      return ["lease node", `${printable(address)} ${shown} ${printable(why)}`.trimEnd()];
    }),
  ];
}

/** A message of numbers whose names end in their units. */
function quantities(kind: string, message: object | undefined): OutputField[] {
  return Object.entries(message ?? {}).map(([name, value]): OutputField => {
    const [, stem = name, unit] = /^(.*?)(Ms|Bytes)?$/.exec(name) ?? [];
    const words = stem.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
    const amount = Number(value);
    const shown = unit === "Ms" ? showDuration(amount) : unit === "Bytes" ? showSize(amount) : String(amount);
    return [`${kind} ${words}`, shown];
  });
}
