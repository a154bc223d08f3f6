/** Name lookups. Node has two threads for all of them, cannot cancel one, and waits for them before it exits. */
import dns, { type LookupAddress } from "node:dns";
import { readFileSync } from "node:fs";
import type { LookupFunction } from "node:net";
import { hostname } from "node:os";
import { within } from "../../base/wait.ts";

/** With a slower name server, a lookup in the background would delay the exit, ms. */
const ANSWER_MS_MAX = 1000;

/** The callbacks that wait for each running lookup. */
const lookups = new Map<string, Parameters<LookupFunction>[2][]>();
let lastInBackground: Promise<unknown> = Promise.resolve();

/**
 * Runs one lookup per name at a time, and caches nothing. The connections to a name whose server is silent would
 * otherwise delay every other name.
 */
export const lookup: LookupFunction = (name, options, done) => {
  const key = JSON.stringify([name, options]);
  const running = lookups.get(key);
  if (running !== undefined) return void running.push(done);
  const waiting = [done];
  dns.lookup(name, options, (...result) => {
    lookups.delete(key);
    for (const callback of waiting) callback(...result);
  });
  lookups.set(key, waiting);
};

/**
 * Looks up a name that no request waits for, and returns no address if that fails. These lookups run one at a time, so
 * that they leave a thread to requests and to the store. Check {@link isSlow} first.
 */
export function lookUpInBackground(name: string): Promise<readonly LookupAddress[]> {
  // A connection passes the same options, so it shares this lookup.
  const options = { hints: dns.ADDRCONFIG, all: true };
  const run = () =>
    new Promise<readonly LookupAddress[]>((resolve) =>
      lookup(name, options, (error, found) => resolve(error || typeof found === "string" ? [] : found)),
    );
  const result = lastInBackground.then(run);
  lastInBackground = result;
  return result;
}

/**
 * Whether a lookup could be slow or hang, on the name itself or with a search domain. A direct query needs no thread.
 * Its addresses are not used, because it ignores the hosts file.
 */
export async function isSlow(name: string): Promise<boolean> {
  const domains = name.endsWith(".") ? [] : searchDomains();
  const resolver = new dns.Resolver();
  const queries = [name, ...domains.map((domain) => `${name}.${domain}`)].flatMap((queried) =>
    ["A", "AAAA"].map((type) => new Promise((resolve) => resolver.resolve(queried, type, resolve))),
  );
  const answered = await within(Promise.all(queries), ANSWER_MS_MAX);
  resolver.cancel();
  return answered === undefined;
}

/** The domains that the system may append: from the environment, its configuration, or else the host's own name. */
function searchDomains(): string[] {
  // biome-ignore lint/style/noProcessEnv: the system's resolver reads it, and it is no setting of onceward
  const listed = process.env.LOCALDOMAIN ?? lastSearchLine() ?? hostname().replace(/^[^.]*/, "");
  return listed.match(/\w\S*/g) ?? [];
}

function lastSearchLine(): string | undefined {
  try {
    return readFileSync("/etc/resolv.conf", "utf8")
      .match(/(?<=^(search|domain)[ \t]).*/gm)
      ?.at(-1);
  } catch {
    return undefined; // the system has no such file
  }
}
