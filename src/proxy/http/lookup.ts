/** Name lookups. Node has two threads for all of them, cannot cancel one, and waits for them before it exits. */
import dns, { type LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";

/** How long each name server has to respond before it counts as silent, ms. It is the system resolver's default. */
const SILENCE_MS = 5000;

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
 * Looks up a name that no request waits for, and returns no address if that fails. These lookups run one at a time,
 * and not at all for a silent name, so that they leave the threads to requests and to the store.
 */
export async function lookUpInBackground(name: string): Promise<readonly LookupAddress[]> {
  if (await isSilent(name)) return [];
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

/** A direct query needs no thread. Its addresses are not used, because it ignores the hosts file and search domains. */
function isSilent(name: string): Promise<boolean> {
  return new Promise((resolve) =>
    new dns.Resolver({ timeout: SILENCE_MS, tries: 1 }).resolve4(name, (error) => resolve(error?.code === dns.TIMEOUT)),
  );
}
