/** Finds the environment variables that look like settings, but are none. */
import { isOneTypoFrom } from "../base/nearest.ts";
import { CLIENT_VARIABLES } from "./access/settings.ts";
import { trimInput } from "./input-schema.ts";
import { isPostgresUrl } from "./postgres/url.ts";
import { SETTINGS } from "./settings.ts";
import { IMAGE_STORE, MOVE_FIRST } from "./store-setting.ts";
import { didYouMean, type Hint, suggestSetting } from "./suggest-setting.ts";
import { CONFIG_FILE_VARIABLE, ENV_PREFIX, variableName } from "./variables.ts";

/**
 * Matches variables such as ONCEWARD_SERVICE_HOST and ONCEWARD_PORT_…, which Kubernetes sets for any service of that
 * name. They are not settings.
 */
const SERVICE_VARIABLE = /_(SERVICE_(HOST|PORT.*)|PORT(_\d+_.*)?)$/;
/** Variables that clients, examples, tests or the commands of `onceward lease run` read. The sidecar ignores them. */
const NOT_SETTINGS = [
  "ONCEWARD_ADDRESS",
  "ONCEWARD_SEED",
  "ONCEWARD_RUNS",
  "ONCEWARD_REPO",
  "ONCEWARD_NAMESPACE",
  "ONCEWARD_RESOURCE",
  "ONCEWARD_LEASE_ID",
  "ONCEWARD_FENCING_TOKEN",
  "ONCEWARD_OPERATION",
  "ONCEWARD_STREAM",
  "ONCEWARD_KEY",
  "ONCEWARD_MAYBE_EXECUTED",
  ...CLIENT_VARIABLES,
];

/** Matches a variable that people set to a port. The ones that Kubernetes sets contain an address. */
const PORT_VARIABLE = /^ONCEWARD_(?!.*(SERVICE|_\d+_)).*PORT$/;

const VARIABLES = [...Object.keys(SETTINGS).map(variableName), CONFIG_FILE_VARIABLE];
const STORE = variableName("store");
/** Matches the URL of a Redis or an embedded store, also as a shard. */
const STORE_URL = /^(embedded:|([\w-]+=)?(redis|valkey)[a-z+-]*:\/\/)/i;

export interface UnknownVariables {
  /** Variables with our prefix that may belong to the application, or to a newer version after a rollback. */
  readonly unknown: readonly string[];
  /** One line for each variable that is evidently meant as a setting. Ignoring it would turn that setting off. */
  readonly misspelt: readonly string[];
}

/** @param file the content of the settings file */
export function unknownVariables(environment: NodeJS.ProcessEnv, file: object): UnknownVariables {
  const known = new Set([...VARIABLES, ...NOT_SETTINGS]);
  for (const [, name = ""] of JSON.stringify(file).matchAll(/\benv: *(\w+)/gi)) known.add(name); // they hold secrets
  const isOfService = (name: string) => SERVICE_VARIABLE.test(name) && !isPort(name, environment[name]);
  const others = Object.keys(environment).filter((name) => !known.has(name) && !isOfService(name));
  const misspelt = others.flatMap((name) => {
    const meant = meantVariable(name, environment, file);
    return meant === undefined ? [] : [misspeltProblem(name, meant)];
  });
  return { unknown: others.filter(hasPrefix), misspelt };
}

function hasPrefix(name: string): boolean {
  return name.toUpperCase().startsWith(ENV_PREFIX);
}

function meantVariable(name: string, environment: NodeJS.ProcessEnv, file: object): string | undefined {
  // One typo leaves the start or the end of the prefix. Most variables have neither, and need no comparison.
  if (!/ONC|ARD/i.test(name)) return undefined;
  const value = trimInput(environment[name] ?? "");
  if (value === "") return undefined; // Compose leaves a variable empty if it has no value
  const typo = VARIABLES.find((variable) => isOneTypoFrom(name, variable));
  if (typo !== undefined) return environment[typo] === environment[name] ? undefined : typo;
  if (!hasPrefix(name)) return undefined;
  // If the setting is set, a start script or a template may have read it from this variable.
  const isUnset = (variable: string) =>
    ["", IMAGE_STORE].includes(trimInput(environment[variable] ?? "")) &&
    !Object.hasOwn(file, variable.slice(ENV_PREFIX.length).toLowerCase());
  const withoutSuffix = VARIABLES.find((variable) => isOneTypoFrom(name.replace(/_(FILE|PATH)$/i, ""), variable));
  const namesStore = name.toUpperCase().startsWith(`${STORE}_`) || STORE_URL.test(value) || isPostgresUrl(value);
  const meant = withoutSuffix ?? (namesStore ? STORE : undefined);
  return meant !== undefined && isUnset(meant) ? meant : undefined;
}

/** A sidecar that ignored the variable has stored its records under the default, so the fix must not strand them. */
function misspeltProblem(name: string, meant: string): string {
  const first =
    meant === STORE ? MOVE_FIRST : "If this sidecar has served, first read docs/runbook.md#a-setting-is-unknown";
  return `${name}: is not a setting: remove it, and set ${meant} if you meant that. ${first}`;
}

function isPort(name: string, value = ""): boolean {
  return PORT_VARIABLE.test(name) && /^\d{1,5}$/.test(trimInput(value));
}

export function hintFor(name: string, value: string | undefined): Hint {
  const setting = suggestSetting(name, Object.keys(SETTINGS));
  const meant = setting === undefined ? undefined : variableName(setting);
  const port = isPort(name, value) && setting?.endsWith("listen") ? `=127.0.0.1:${trimInput(value ?? "")}` : "";
  return { name, text: `${name} is not a setting${didYouMean(meant && `${meant}${port}`)}` };
}
