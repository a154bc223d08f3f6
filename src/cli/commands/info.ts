import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { showDuration, showSize } from "../../config/values.ts";
import { withExitCode } from "../exit.ts";
import { printable, relative, timestampToMs } from "../format.ts";
import { type ConnectionOptions, withConnection, withExample } from "../options.ts";
import { formatFields, type OutputField, paint, printAnswer } from "../output.ts";
import { withClient } from "../sidecar.ts";

export function infoCommand(): Command {
  const command = new Command("info").description("Shows the sidecar's version, store, limits, defaults and warnings.");
  return withExample(withConnection(command), "onceward info --json").action(withExitCode(info));
}

async function info(options: ConnectionOptions) {
  const response = await withClient(options, (call) => call("AdminService/GetServerInfo", {}));
  printAnswer(response, options, () => formatFields(fieldsOf(response)));
  return EXIT_CODE.done;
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
    ...leaseFields(leases),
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

/** An older sidecar does not report the format, and a new one only after it has reached the store. */
function formatField({ storeFormat, storeFormatMax }: Messages["GetServerInfoResponse"]): OutputField {
  if (storeFormat === 0) return undefined;
  const command = storeFormat < 2 ? "onceward upgrade" : `onceward upgrade --format ${storeFormat + 1}`;
  const hint = storeFormat < storeFormatMax ? ` (${command} raises it to ${storeFormat + 1})` : "";
  return ["format", `${storeFormat}${hint}`];
}

function keyFields({ encryptionKeyIds, currentEncryptionKeyId }: Messages["GetServerInfoResponse"]): OutputField[] {
  if (encryptionKeyIds.length === 0) return [];
  return [
    ["loaded keys", printable(encryptionKeyIds.join(", "))],
    ["current key", printable(currentEncryptionKeyId) || "none: new data is stored as plain text"],
  ];
}

/** What is not served; or that nothing is wrong, where no warning and no gap follows either. */
function troubleFields({ topology, leases, warnings, gapWindows }: Messages["GetServerInfoResponse"]): OutputField[] {
  const shards = (topology?.shards ?? []).filter(({ state }) => state !== "SERVING");
  const nodes = (leases?.nodes ?? []).filter(({ state }) => state !== "VOTING");
  const found = [
    ...shards.map(({ name, state, lanes, reason }) =>
      lanes === ""
        ? `shard ${name} is not served: ${state === "UNAVAILABLE" ? UNREACHABLE : reason || "no reason given"}`
        : `master ${name} does not serve all its lanes: ${reason}`,
    ),
    ...(leases?.serving === false ? [`leases are not served: ${leases.reason}`] : []),
    ...nodes.map(({ address, reason }) => `lease node ${address} does not vote: ${reason}`),
  ];
  if (found.length > 0) return found.map((trouble): OutputField => ["trouble", paint("bad", printable(trouble))]);
  return warnings.length + gapWindows.length === 0 ? [["trouble", "none known"]] : [];
}

const UNREACHABLE = "it is unreachable or not responding";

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
