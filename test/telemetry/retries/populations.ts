/** Generated populations other than many busy callers, each with the findings that are right for it. */
import { Traffic } from "./traffic.ts";

interface Population {
  /** Plays one window. */
  readonly play: (traffic: Traffic, window: number) => void;
  /** Matches all findings, one per line as `caller feature: explanation`. Left out if there must be none. */
  readonly finds?: RegExp;
}

/** More than the six windows after which a lone caller's habit is normal. */
const WINDOWS = 8;

function times(count: number, act: (n: number) => unknown): void {
  for (let n = 0; n < count; n++) act(n);
}

/** Shoppers with one or two charges each. One in twenty charges is sent twice. */
function shop(traffic: Traffic, { shoppers = 1500, declinedPercent = 8 } = {}): void {
  times(shoppers, (n) =>
    times(1 + traffic.pick(2), () => {
      const key = traffic.charge(`shopper-${n}`, { fails: traffic.pick(100) < declinedPercent });
      if (traffic.pick(20) === 0) traffic.repeat(`shopper-${n}`, key);
    }),
  );
}

function charges(traffic: Traffic, name: string, count: number, failedPercent = 0): void {
  times(count, () => traffic.charge(name, { fails: traffic.pick(100) < failedPercent }));
}

function tenants(traffic: Traffic): void {
  times(25, (n) => charges(traffic, `tenant-${n}`, 10 + traffic.pick(30), 3));
}

function resend(traffic: Traffic, requests: number, keysOf: () => number): void {
  times(requests, (n) => times(keysOf(), () => traffic.charge("pod", { payload: `request-${n}` })));
}

function catalog(traffic: Traffic, orders: number, product: () => number): void {
  times(orders, () => traffic.charge("pod", { payload: `product-${product()}` }));
}

/** Plays the background, then the caller of interest. */
const among =
  (...parts: Population["play"][]): Population["play"] =>
  (traffic, window) => {
    for (const part of parts) part(traffic, window);
  };
const inShop = (play: Population["play"], options = {}) => among((traffic) => shop(traffic, options), play);

export const POPULATIONS: Readonly<Record<string, Population>> = {
  "a shop, and an account with 200 failed charges": {
    play: inShop((traffic) => charges(traffic, "tester", 200, 100)),
    finds: /^tester failures: 100% of attempts fail; normal is \d+% to \d+%$/,
  },
  "a shop of 100, and an account with 70% failed charges": {
    play: inShop((traffic) => charges(traffic, "tester", 300, 70), { shoppers: 100 }),
    finds: /^tester failures: \d+% of attempts fail; normal is/,
  },
  "a shop, and eight card testers": {
    play: inShop((traffic) => times(8, (n) => charges(traffic, `tester-${n}`, 60, 95))),
    finds: /^(tester-\d failures: .*\n?){8}$/,
  },
  "a shop, and an account that changes payloads": {
    play: inShop((traffic) => times(18, (n) => traffic.repeat("tamperer", `old-${n % 6}`, "mismatch"))),
    finds: /^tamperer mismatches: 3 changed payloads per key; normal is .*$/,
  },
  "a shop whose provider fails for everyone": {
    play: (traffic, window) => {
      const declinedPercent = window === WINDOWS - 1 ? 95 : 8;
      shop(traffic, { declinedPercent });
      charges(traffic, "partner", 200, declinedPercent);
    },
    finds: /^\(many\) failures: 1\d{3} callers together.*$/,
  },
  "a shop with 30% declines, and a busy partner with the same": {
    play: inShop((traffic) => charges(traffic, "partner", 400, 30), { declinedPercent: 30 }),
  },
  "a shop, and a shopper who is declined six times": { play: inShop((traffic) => charges(traffic, "unlucky", 6, 100)) },
  "a shop, and a shopper who polls as told": {
    play: inShop((traffic) => times(60, (n) => traffic.repeat("patient", "slow", "in_progress", 1000 * n))),
  },

  "one pod that repeats a key 300 times": {
    play: (traffic) => times(300, () => traffic.repeat("", "stuck")),
    finds: /^ duplicates: 300 duplicates of the key "stuck"$/,
  },
  "one pod that repeats a key among 6,000 other duplicates": {
    play: (traffic) =>
      times(6000, (n) => {
        traffic.repeat("", traffic.charge(""));
        if (n % 20 === 0) traffic.repeat("", "stuck");
      }),
    finds: /^ duplicates: 300 duplicates of the key "stuck"$/,
  },
  "one pod that polls without backoff": {
    play: (traffic) => times(300, (n) => traffic.repeat("", "stuck", "in_progress", n)),
    finds: /^ duplicates: 299 duplicates of the key "stuck"$/,
  },
  "one pod that repeats a key with another payload": {
    play: (traffic) => times(300, () => traffic.repeat("", "stuck", "mismatch")),
    finds: /^ mismatches: .*; 300 duplicates of the key "stuck"$/,
  },
  "one pod whose charges nearly all fail": {
    play: (traffic) => charges(traffic, "", 200, 95),
    finds: /^ failures: \d+% of attempts fail; over 75% is always abnormal$/,
  },
  "one pod that polls a long attempt as told": {
    play: (traffic) => times(300, (n) => traffic.repeat("", "slow", "in_progress", 1000 * n)),
  },
  "300 pods that each try the same scheduled job": {
    play: (traffic) => times(300, (n) => traffic.repeat(`pod-${n}`, "nightly")),
  },

  "tenants, and a job that repeats 100 finished keys once": {
    play: among(tenants, (traffic) => times(100, (n) => traffic.repeat("job", `old-${n}`))),
  },
  "tenants, and a job that repeats 5,000 finished keys twice": {
    play: among(tenants, (traffic) => times(10_000, (n) => traffic.repeat("job", `old-${n % 5000}`))),
  },
  "tenants, and a job that resumes after 500 of its 505 keys": {
    play: among(tenants, (traffic) => {
      times(500, (n) => traffic.repeat("job", `old-${n}`));
      charges(traffic, "job", 5);
    }),
  },
  "tenants, and a job that repeats 100 finished keys 20 times": {
    play: among(tenants, (traffic) => times(2000, (n) => traffic.repeat("job", `old-${n % 100}`))),
    finds: /^job duplicates: (19|20) duplicates per key; normal is .*$/,
  },
  "tenants, and a job that repeats 100 finished keys with other payloads": {
    play: among(tenants, (traffic) => times(100, (n) => traffic.repeat("job", `old-${n}`, "mismatch"))),
    finds: /^job mismatches: 1 changed payloads per key; normal is .*$/,
  },

  "60 requests, each under 3 keys": {
    play: (traffic) => resend(traffic, 60, () => 3),
    finds: /^pod keys_per_request: 60 requests were each sent under 3 keys$/,
  },
  "60 requests in two rounds, among tenants": {
    play: among(tenants, (traffic) => times(2, () => resend(traffic, 60, () => 1))),
    finds: /^pod keys_per_request: 60 requests were each sent under 2 keys$/,
  },
  "60 requests under 3 keys, among 3,000 with one key": {
    play: (traffic) => {
      charges(traffic, "pod", 3000);
      resend(traffic, 60, () => 3);
    },
    finds: /^pod keys_per_request: 60 requests were each sent under 3 keys$/,
  },
  "200 requests, each under 1 to 4 keys": {
    play: (traffic) => resend(traffic, 200, () => 1 + traffic.pick(4)),
    finds: /^pod keys_per_request: \d+ requests were each sent under 4 keys$/,
  },
  "180 orders of 60 products": { play: (traffic) => catalog(traffic, 180, () => traffic.pick(60)) },
  "2,000 orders of 30,000 products": { play: (traffic) => catalog(traffic, 2000, () => traffic.pick(30_000)) },
  "3,000 orders with bestsellers": {
    play: (traffic) => catalog(traffic, 3000, () => traffic.pick(1 + traffic.pick(1000))),
  },
  "500 orders of one product": { play: (traffic) => catalog(traffic, 500, () => 0) },
};

/** The findings of 40 minutes, one per line. One that has ended is marked, so that it matches no expectation. */
export function findingsOf({ play }: Population, seed: number): string {
  const traffic = new Traffic(seed);
  times(WINDOWS, (window) => {
    play(traffic, window);
    traffic.window([]);
  });
  return traffic.analytics.detector
    .anomalies()
    .map((one) => `${one.isActive ? "" : "(ended) "}${one.caller ?? "(many)"} ${one.feature}: ${one.explanation}`)
    .join("\n");
}
