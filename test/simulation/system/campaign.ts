/** Installs and deploys the whole product, injects faults under load, and collects what the check needs. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../support/eventually.ts";
import type { Observed } from "./check.ts";
import { type Deployment, deploy, LEASE_MS, type Plant, PROXY_NAMESPACE, type SystemStore } from "./deployment.ts";
import { injectFaults } from "./faults.ts";
import { install } from "./install.ts";
import { checkJournal, keyOf } from "./journal.ts";
import { Traffic } from "./traffic.ts";

export interface CampaignOptions {
  /** Fixes the order of the faults and their victims, but not their timing. */
  readonly seed: number;
  readonly store: SystemStore;
  readonly minutes: number;
  readonly plants: readonly Plant[];
  /** An empty directory for the installation and the logs. */
  readonly folder: string;
  readonly log: (line: string) => void;
}

export interface CampaignResult extends Observed {
  /** Crashes, unexpected responses, undelivered events and differences from the journal. */
  readonly incidents: readonly string[];
  readonly gapWindows: number;
}

export interface Listed {
  readonly state: string;
  readonly address: { readonly key: string; readonly operation: string };
}

const WARM_UP_MS = 5000;

export async function runCampaign(options: CampaignOptions): Promise<CampaignResult> {
  const { store, seed, plants, folder, log } = options;
  await using cleanup = new AsyncDisposableStack();
  log("installing the sidecar and the clients");
  const installed = await install(folder);
  log("starting the ledger, the store, the sidecars and the workers");
  const deployment = await deploy({ store, installed, folder, plants, cleanup });
  const traffic = cleanup.adopt(new Traffic(deployment, seed), (started) => started.stop(0));
  await sleep(WARM_UP_MS);
  const faults = await injectFaults(deployment, traffic, options);
  log("waiting for the open requests and the inbox");
  await traffic.stop();
  const undelivered = await drainInbox(deployment);
  await sleep(LEASE_MS); // every abandoned attempt lapses
  log("repeating the guarded requests, and checking");
  await traffic.repeatGuarded(new Set((await deployment.ledger.read()).ledger.map(({ key }) => key)));
  if (plants.includes("forget")) await forgetOne(deployment, traffic);
  const listed = [...(await listUnknown(deployment, "default")), ...(await listUnknown(deployment, PROXY_NAMESPACE))];
  writeFileSync(join(folder, "unknown.json"), JSON.stringify(listed, undefined, 2));
  const [info] = await deployment.onceward<{ gapWindows?: unknown[] }>("info");
  const read = await deployment.ledger.read();
  // Every sidecar has the setting, so not even the journal's first seconds may lack a row.
  const journal = await checkJournal({
    ...{ ledger: read.ledger, requests: traffic.requests, namespaces: ["default", PROXY_NAMESPACE] },
    ...{ run: deployment.run, excuses: (why) => why.includes("lost") },
  });
  log(journal.summary);
  const crashes = deployment.members.flatMap((member) => member.crashes);
  return {
    ...read,
    requests: traffic.requests,
    listed: new Map(listed.map((record) => [keyOf(record), record.state])),
    faults,
    incidents: [...crashes, ...traffic.violations, ...undelivered, ...journal.violations],
    gapWindows: info?.gapWindows?.length ?? 0,
  };
}

/** A record is retryable if its sidecar found out, after the sender was told, that it never forwarded the request. */
function listUnknown({ onceward }: Deployment, namespace: string): Promise<Listed[]> {
  return onceward<Listed>("list", "--namespace", namespace, "--state", "unknown", "--state", "retryable");
}

/** Returns a line for each delivery that stays in the inbox. */
async function drainInbox({ onceward }: Deployment): Promise<string[]> {
  const list = () => onceward<unknown>("inbox", "list", "--namespace", PROXY_NAMESPACE);
  await eventually(async () => (await list()).length === 0, { what: "the inbox to drain" }).catch(() => {});
  return (await list()).map((delivery) => `undelivered: ${JSON.stringify(delivery)}`);
}

async function forgetOne(deployment: Deployment, { requests }: Traffic): Promise<void> {
  const unknown = requests.find(({ isUnknown, receipts }) => isUnknown && receipts.length === 0);
  const record = (await listUnknown(deployment, PROXY_NAMESPACE)).find((one) => keyOf(one) === unknown?.key);
  if (record === undefined) return;
  const address = [record.address.key, "--namespace", PROXY_NAMESPACE, "--operation", record.address.operation];
  await deployment.onceward("forget", ...address, "--reason", "planted fault");
}
