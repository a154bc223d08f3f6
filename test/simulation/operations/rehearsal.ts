/** A running deployment with its traffic, and what the procedures need to observe it. */

import { randomUUID } from "node:crypto";
import { eventually } from "../../support/eventually.ts";
import { SENDER_SECRETS } from "../../support/webhook-senders.ts";
import type { Listed } from "../system/campaign.ts";
import { PATHS, type Path, type Request } from "../system/check.ts";
import { PROXY_NAMESPACE } from "../system/deployment.ts";
import { Traffic } from "../system/traffic.ts";
import type { BlockName } from "./manual.ts";
import { PATIENCE_MS, type RunOptions } from "./operator.ts";
import { OPERATION, type Site } from "./site.ts";
import type { Decision, GapWindow } from "./verdict.ts";

const PROXY_PAUSE_MS = 450;
const CLIENT_PAUSE_MS = 1200;
/** Low, so that the senders slow down on a busy machine. */
const OPEN_MAX = 3;
const POLL_MS = 100;
/** For a condition whose check starts a command. */
export const SLOW_POLL_MS = 1000;
const HELD_EVENTS = 5;
const REPEATED_PAYMENTS = 6;

interface Info {
  readonly version: string;
  readonly storeKind: string;
  readonly gapWindows: readonly GapWindow[];
}

export class Rehearsal {
  readonly site: Site;
  readonly traffic: Traffic;
  readonly startedAt = new Date();
  readonly decisions: Decision[] = [];
  /** When the last sidecar of the released version had stopped, ms since 1970. */
  upgradedAt = 0;
  /** The secret that the sender signs its webhooks with. */
  senderSecret = SENDER_SECRETS.stripe;

  constructor(site: Site, seed: number) {
    this.site = site;
    this.traffic = new Traffic(site, seed, {
      pauseMs: (path) => (path === "guard" || path === "webhook" ? PROXY_PAUSE_MS : CLIENT_PAUSE_MS),
      openMax: OPEN_MAX,
      // The export has the bare key, which matches a guarded request only if it contains a UUID.
      keyOf: (path, n) => `${path}-${path === "guard" ? randomUUID() : n}`,
      secret: () => this.senderSecret,
      isReconciled: true,
    });
  }

  /** Waits for a condition. Ends early if a process has crashed. */
  async until(what: string, check: () => Promise<boolean> | boolean, pollMs = POLL_MS): Promise<void> {
    const crashes = () => this.site.members.flatMap((member) => member.crashes);
    await eventually(() => crashes().length > 0 || check(), { what, timeout: PATIENCE_MS, interval: pollMs });
    if (crashes().length > 0) throw new Error(crashes().join("\n"));
  }

  /** The requests of a path that were first sent after a time and are acknowledged. */
  acknowledged(path: Path, since = 0): Request[] {
    return this.traffic.requests.filter((one) => one.path === path && one.sentAt > since && one.receipts.length > 0);
  }

  /** Waits until every path has had a new request acknowledged. */
  async progress(): Promise<void> {
    const since = Date.now();
    for (const path of PATHS)
      await this.until(`a new ${path} request`, () => this.acknowledged(path, since).length > 0);
  }

  /** Retries the latest payments that were sent in a period. Only their records keep them from running again. */
  async retryPayments({ from = 0, to = Date.now() } = {}): Promise<void> {
    const payments = this.acknowledged("guard", from).filter(({ acknowledgedAt = 0 }) => acknowledgedAt < to);
    await this.traffic.repeat(payments.slice(-REPEATED_PAYMENTS));
  }

  /** Makes some more events wait in the inbox, and returns their keys. */
  async holdEvents(): Promise<string[]> {
    const { upstream } = this.site;
    const before = upstream.held.size;
    upstream.holdNext(HELD_EVENTS);
    await this.until("events to wait", () => upstream.held.size >= before + HELD_EVENTS);
    return [...upstream.held].slice(before);
  }

  /** Runs a block that checks a sidecar against each one, until it succeeds. */
  async checkEachSidecar(name: BlockName, options: RunOptions = {}): Promise<void> {
    for (const env of this.site.addresses) await this.site.operator.run(name, {}, { ...options, env, repeats: true });
  }

  /** What each sidecar reports. */
  async infos(): Promise<Info[]> {
    const { addresses, operator } = this.site;
    return (await Promise.all(addresses.map((env) => operator.query<Info>("info", { env })))).flat();
  }

  /** The windows that any sidecar reports. */
  async gapWindows(): Promise<GapWindow[]> {
    const all = (await this.infos()).flatMap(({ gapWindows }) => gapWindows);
    return [...new Map(all.map((window) => [`${window.beganAt} ${window.noticedAt}`, window])).values()];
  }

  /** The guarded payments in one of these states. */
  payments(...states: readonly string[]): Promise<Listed[]> {
    const filters = states.map((state) => `--state ${state}`).join(" ");
    return this.site.operator.query(`list --namespace ${PROXY_NAMESPACE} --operation ${OPERATION} ${filters}`);
  }

  /** The keys of the undelivered events, or of those in one state. */
  async events(state?: "dead"): Promise<string[]> {
    const args = `inbox list --namespace ${PROXY_NAMESPACE} ${state === undefined ? "" : `--state ${state}`}`;
    return (await this.site.operator.query<{ key: string }>(args)).map(({ key }) => key);
  }
}
