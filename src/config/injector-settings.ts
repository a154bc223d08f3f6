/** Settings of `onceward inject`. It is another process than the sidecar, and they share no settings. */
import type * as z from "zod";
import { ConfigError, type Environment, readVariable } from "./load.ts";
import { checkValue, type Setting, setting } from "./setting.ts";
import { didYouMean, type Hint, suggestSetting } from "./suggest-setting.ts";
import { duration, logLevel, path, tcpAddressLike } from "./values.ts";

const INJECTOR_PREFIX = "ONCEWARD_INJECT_";

export const INJECTOR_SETTINGS = {
  listen: setting(tcpAddressLike("[::]:10250"), "[::]:10250", "HTTPS listener that the API server calls, at /inject."),
  ops_listen: setting(
    tcpAddressLike("[::]:7601"),
    "[::]:7601",
    "HTTP listener for /livez, /readyz and /metrics, without TLS.",
  ),
  template: setting(
    path,
    "/etc/onceward/template/sidecar.json",
    "The sidecar template to inject, as rendered by the chart.",
  ),
  certificate: setting(path, "/etc/onceward/tls/tls.crt", "PEM certificate chain, leaf first. Reloaded on change."),
  private_key: setting(path, "/etc/onceward/tls/tls.key", "The certificate's PEM private key."),
  reload: setting(
    duration({ min: 10, max: 3_600_000 }),
    "10s",
    "How often the three files are reloaded. An invalid file is logged, and the last valid one stays in use.",
  ),
  drain: setting(
    duration({ min: 0, max: 60_000 }),
    "5s",
    "How long in-flight admission reviews may continue after SIGTERM.",
  ),
  log_level: setting(logLevel, "info", "Minimum log level."),
} as const;

export type InjectorSettings = {
  readonly [Name in keyof typeof INJECTOR_SETTINGS]: z.infer<(typeof INJECTOR_SETTINGS)[Name]["schema"]>;
};

export interface LoadedInjectorSettings {
  readonly settings: InjectorSettings;
  /** Hints about variables with our prefix that are no settings, and mostly misspelt. */
  readonly hints: readonly Hint[];
}

export function injectorVariable(name: string): string {
  return INJECTOR_PREFIX + name.toUpperCase();
}

/**
 * Reads the injector's settings.
 * @throws {ConfigError} that names every problem.
 */
export function loadInjectorSettings(environment: Environment): LoadedInjectorSettings {
  const problems: string[] = [];
  const entries = Object.entries<Setting<unknown>>(INJECTOR_SETTINGS).map(([name, one]) => {
    const variable = injectorVariable(name);
    return [name, checkValue(one, readVariable(one, environment[variable]) ?? one.default, variable, problems)];
  });
  if (problems.length > 0) throw new ConfigError(problems);
  const known = new Set(Object.keys(INJECTOR_SETTINGS).map(injectorVariable));
  const unknown = Object.keys(environment).filter((name) => name.startsWith(INJECTOR_PREFIX) && !known.has(name));
  const hints = unknown.map((name) => {
    const meant = suggestSetting(name.slice(INJECTOR_PREFIX.length), Object.keys(INJECTOR_SETTINGS));
    return { name, text: `${name} is not a setting${didYouMean(meant && injectorVariable(meant))}` };
  });
  // Each value was checked just above by the schema of its setting.
  return { settings: Object.fromEntries(entries) as unknown as InjectorSettings, hints };
}
