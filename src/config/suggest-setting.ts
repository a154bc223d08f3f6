/** Suggests settings for misspelt names. */
import { nearest } from "../base/nearest.ts";

/** What other programs call these settings. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  port: "listen",
  host: "listen",
  bind: "listen",
  grpc_port: "listen",
  ops_port: "ops_listen",
  web_port: "web_listen",
  web_host: "web_hosts",
  metrics_port: "ops_listen",
  redis: "store",
  redis_url: "store",
  store_url: "store",
  url: "store",
  log: "log_level",
};

/** A hint for the operator. The process starts nevertheless. */
export interface Hint {
  /** The variable that the hint is about. */
  readonly name: string;
  readonly text: string;
}

/**
 * Finds the setting that `name` most likely stands for. It may come from a file, or from a variable after its prefix.
 */
export function suggestSetting(name: string, settings: readonly string[]): string | undefined {
  const bare = name.replace(/^onceward[-_]/i, "").toLowerCase();
  const other = Object.hasOwn(OTHER_NAMES, bare) ? OTHER_NAMES[bare] : undefined;
  return other !== undefined && settings.includes(other) ? other : nearest(bare, settings);
}

/** Ends a sentence about a wrong name with a suggestion, if there is one. */
export function didYouMean(meant: string | undefined): string {
  return meant === undefined ? "" : `: did you mean ${meant}?`;
}
