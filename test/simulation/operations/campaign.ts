/** Runs the manual's procedures one after another on one deployment under traffic, and collects the evidence. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { EXIT_CODE } from "../../../src/base/exit-code.ts";
import { PATHS, type Path } from "../system/check.ts";
import { PROXY_NAMESPACE } from "../system/deployment.ts";
import { type Installed, install } from "../system/install.ts";
import { checkJournal, keyOf } from "../system/journal.ts";
import { acceptLoss, loseRedis, moveToPostgres } from "./copies.ts";
import { rotateEncryptionKey, turnOnEncryption } from "./encryption.ts";
import type { Plant } from "./manual.ts";
import { PATIENCE_MS } from "./operator.ts";
import type { Plan, Procedure } from "./plan.ts";
import { applyExport, MARGIN_MS, reconcile, recoverTarget } from "./recoveries.ts";
import { Rehearsal, SLOW_POLL_MS } from "./rehearsal.ts";
import { changeVersion } from "./rollouts.ts";
import {
  rotateCertificates,
  rotateFingerprintSecret,
  rotatePostgresPassword,
  rotateRedisPassword,
  rotateToken,
  rotateWebhookSecret,
} from "./rotations.ts";
import { openSite } from "./site.ts";
import type { AuditEntry, Counts, Evidence, Tally } from "./verdict.ts";

const STEPS: Readonly<Record<Procedure, (rehearsal: Rehearsal) => Promise<Counts>>> = {
  upgrade: (rehearsal) => changeVersion(rehearsal, "current"),
  rollback: (rehearsal) => changeVersion(rehearsal, "released"),
  "upgrade-again": (rehearsal) => changeVersion(rehearsal, "current"),
  "webhook-secret": rotateWebhookSecret,
  token: rotateToken,
  certificates: rotateCertificates,
  "fingerprint-secret": rotateFingerprintSecret,
  "redis-password": rotateRedisPassword,
  encrypt: turnOnEncryption,
  "encryption-key": rotateEncryptionKey,
  loss: loseRedis,
  move: moveToPostgres,
  "postgres-password": rotatePostgresPassword,
  outage: recoverTarget,
  reconcile,
};

interface Options {
  readonly seed: number;
  readonly plan: Plan;
  readonly plants: readonly Plant[];
  /** An empty directory for the deployment's files and logs. */
  readonly folder: string;
  /** The directory of the installation. If it already has one, that is used. */
  readonly installation: string;
  readonly log: (line: string) => void;
}

export interface OperationsResult extends Evidence {
  readonly tallies: readonly Tally[];
  /** Crashes, unexpected responses, rejected credentials and gap windows that do not match the loss. */
  readonly incidents: readonly string[];
}

export async function runOperations(options: Options): Promise<OperationsResult> {
  const { seed, plan, plants, folder, log } = options;
  await using cleanup = new AsyncDisposableStack();
  log("installing the sidecar and the clients");
  const installed = await installOnce(options.installation);
  log("starting the ledger, the stores, the sidecars and the workers");
  const meetsRelease = plan.version === "released" || plan.order.includes("rollback");
  const site = await openSite({ ...plan, meetsRelease, installed, folder, plants }, cleanup);
  const rehearsal = new Rehearsal(site, seed);
  const { traffic, decisions } = rehearsal;
  cleanup.defer(async () => {
    await traffic.stop(0);
    writeFileSync(join(folder, "senders.log"), [...traffic.failures, ...traffic.violations].join("\n"));
  });
  if (plan.isStrict) await acceptLoss(rehearsal); // confirms the new store
  await rehearsal.progress();
  const tallies: Tally[] = [];
  for (const procedure of plan.order) {
    log(procedure);
    tallies.push(await perform(rehearsal, procedure, tallies));
  }
  log("waiting for the open requests and the inbox, reconciling, and repeating every payment");
  const { charges, unknown } = await finish(rehearsal);
  const unfinished = await rehearsal.payments("unknown", "retryable");
  const wrongWindows = tallies.filter(({ procedure, gapWindows }) => gapWindows !== (procedure === "loss" ? 1 : 0));
  const denied = traffic.failures.filter((line) => /UNAUTHENTICATED|DENIED/i.test(line));
  const { ledger } = await site.ledger.read();
  const journal = await checkJournal({
    ...{ ledger, requests: traffic.requests, namespaces: ["default", PROXY_NAMESPACE] },
    run: (args) => site.operator.print(args.join(" "), { statuses: [EXIT_CODE.done, EXIT_CODE.no] }),
    excuses: (why) => meetsRelease || why.includes("lost"),
  });
  log(journal.summary);
  return {
    ...{ charges, unknown, tallies, decisions, ledger },
    requests: traffic.requests,
    listed: new Map(unfinished.map((record) => [keyOf(record), record.state])),
    gapWindows: await rehearsal.gapWindows(),
    audit: await site.operator.query<AuditEntry>(`audit --namespace ${PROXY_NAMESPACE}`),
    incidents: [
      ...site.members.flatMap(({ crashes }) => crashes),
      ...traffic.violations,
      ...journal.violations,
      ...denied.map((line) => `denied: ${line}`),
      ...wrongWindows.map(
        ({ procedure, gapWindows }) => `gap windows: their number changed by ${gapWindows} in ${procedure}`,
      ),
    ],
  };
}

async function installOnce(folder: string): Promise<Installed> {
  const manifest = join(folder, "installed.json");
  if (!existsSync(manifest)) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(manifest, JSON.stringify(await install(folder)));
  }
  return JSON.parse(readFileSync(manifest, "utf8"));
}

/** Runs a procedure while events wait in the inbox and payments are unknown, and then lets those events through. */
async function perform(rehearsal: Rehearsal, procedure: Procedure, earlier: readonly Tally[]): Promise<Tally> {
  const { traffic, site } = rehearsal;
  const held = await rehearsal.holdEvents();
  await rehearsal.until("an unknown outcome", () => traffic.requests.some(({ isUnknown }) => isUnknown));
  const unknown = (await rehearsal.payments("unknown")).length;
  const [startedAt, failures] = [Date.now(), traffic.failures.length];
  const counts = await STEPS[procedure](rehearsal);
  await rehearsal.progress();
  const during = traffic.requests.filter(({ acknowledgedAt = 0 }) => acknowledgedAt > startedAt);
  const acknowledged = Object.fromEntries(
    PATHS.map((path) => [path, during.filter((one) => one.path === path).length]),
  );
  const failed = traffic.failures.length - failures;
  const [stored, windows] = await Promise.all([rehearsal.events(), rehearsal.gapWindows()]);
  site.upstream.held.clear();
  const waiting = held.filter((key) => stored.includes(key)).length;
  const gapWindows = windows.length - earlier.reduce((sum, tally) => sum + tally.gapWindows, 0);
  // It has an entry for every path.
  return {
    procedure,
    acknowledged: acknowledged as Record<Path, number>,
    failed,
    waiting,
    unknown,
    gapWindows,
    counts,
  };
}

/** Returns the provider's charges, and the payments that the last export left unknown. */
async function finish(rehearsal: Rehearsal): Promise<Pick<Evidence, "charges" | "unknown">> {
  const { traffic } = rehearsal;
  await traffic.stop(PATIENCE_MS);
  await rehearsal.until("the inbox to drain", async () => (await rehearsal.events()).length === 0, SLOW_POLL_MS);
  const areOver = async () => (await rehearsal.payments("in-progress")).length === 0;
  await rehearsal.until("the last attempts to end", areOver, SLOW_POLL_MS);
  await sleep(2 * MARGIN_MS); // the export's period must cover them
  await applyExport(rehearsal);
  const unknown = (await rehearsal.payments("unknown")).map(keyOf);
  await traffic.repeat(traffic.requests.filter(({ path }) => path === "guard"));
  return { charges: rehearsal.site.upstream.charges, unknown };
}
