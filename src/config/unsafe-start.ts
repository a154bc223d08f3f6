/** Finds the settings with which a sidecar would repeat effects or expose records. It does not start with them. */

import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { isAbsolute, join, resolve, sep } from "node:path";
import { isExposed } from "../base/listen-host.ts";
import { volatileFileSystem } from "../base/volatile-path.ts";
import { isSeedUrl, parseSeedUrl } from "./redis/seed-url.ts";
import { needsChoice } from "./safety.ts";
import type { Settings } from "./settings.ts";
import { IMAGE_STORE, MOVE_FIRST } from "./store-setting.ts";
import { variableName } from "./variables.ts";

const STORE = variableName("store");

/**
 * @param values a value is undefined if it is invalid itself
 * @param file the content of the settings file
 */
export function unsafeStart(
  values: Partial<Settings>,
  environment: NodeJS.ProcessEnv,
  file: { store?: unknown },
): string[] {
  const isOverridden = environment[STORE] === IMAGE_STORE && (file.store ?? IMAGE_STORE) !== IMAGE_STORE;
  const store = isOverridden ? [OVERRIDDEN_STORE] : newVolatileStore(values, STORE);
  return [...openListeners(values), ...store, ...unchosenFailover(values)];
}

/** Sentinel exists to fail over, although its master has no replica for a moment in each failover. */
function unchosenFailover({ store, strict, durability }: Partial<Settings>): string[] {
  const url = store?.kind === "redis" ? (store.shards[0]?.url ?? "") : "";
  const isSentinel = isSeedUrl(url) && parseSeedUrl(url).family === "sentinel";
  if (!isSentinel || durability === undefined || !needsChoice({ strict, durability })) return [];
  return [
    `${variableName("durability")}: is required with Sentinel, because a failover can lose the latest records: set ` +
      "replicas:1 and run two replicas, or set none to accept that",
  ];
}

const OVERRIDDEN_STORE =
  `store (in the file): the image's default for ${STORE} overrides it, so each replica would have its own records: ` +
  `remove it, and set ${STORE} to that store if you meant it. ${MOVE_FIRST}`;

function openListeners(values: Partial<Settings>): string[] {
  if (values.access !== "" || values.tls_client_ca !== "" || values.open_access !== false) return [];
  return (["listen", "web_listen"] as const)
    .filter((name) => isExposed(values[name] ?? ""))
    .map(
      (name) =>
        `${variableName(name)}: anyone who can connect to ${values[name]} could read and delete every record: ` +
        "set ONCEWARD_ACCESS (see docs/security.md), or ONCEWARD_OPEN_ACCESS=true if the network admits only " +
        "trusted callers",
    );
}

/**
 * A trial uses a relative or a temporary directory. An existing store still opens, so that it can be moved.
 * @param label names the variable or argument that has the store
 */
export function newVolatileStore(values: Partial<Settings>, label: string): string[] {
  const { store, ephemeral_store, event_loss_acknowledged } = values;
  if (store?.kind !== "embedded" || ephemeral_store !== false || event_loss_acknowledged !== false) return [];
  const path = resolve(store.directory);
  const isTrial = !isAbsolute(store.directory) || [tmpdir(), "/tmp"].some((one) => path.startsWith(resolve(one) + sep));
  // LevelDB has this file from its first start on.
  const fileSystem = isTrial || existsSync(join(path, "CURRENT")) ? undefined : volatileFileSystem(path);
  if (fileSystem === undefined) return [];
  return [
    `${label}: ${store.directory} is on ${fileSystem}, so a restart can lose the records and repeat every effect: ` +
      "mount a volume there, or set ONCEWARD_EPHEMERAL_STORE=true if the records may be lost",
  ];
}
