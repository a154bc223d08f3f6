/** The procedures of docs/backup.md. */
import { PROXY_NAMESPACE } from "../system/deployment.ts";
import type { Successor } from "../system/member.ts";
import { type Rehearsal, SLOW_POLL_MS } from "./rehearsal.ts";
import { type Counts, type GapWindow, isInGap } from "./verdict.ts";

async function backUp({ site }: Rehearsal, name: string): Promise<void> {
  const source = site.urls[site.next.store];
  const values = { "redis://old-host:6379": source, "onceward.backup": `${name}.backup`, "./restored": `./${name}` };
  await site.operator.run("backUp", values);
}

export async function acceptLoss({ site, decisions }: Pick<Rehearsal, "site" | "decisions">): Promise<void> {
  await site.operator.run("acceptLoss", {});
  decisions.push({ action: "accept_loss", reason: "", count: 1 });
}

export async function loseRedis(rehearsal: Rehearsal): Promise<Counts> {
  const { site, traffic } = rehearsal;
  await backUp(rehearsal, "latest");
  const afterBackup = Date.now();
  const unsaved = await rehearsal.holdEvents();
  await rehearsal.until("payments after the backup", () => rehearsal.acknowledged("guard", afterBackup).length > 2);
  const [lossAt, logged] = [Date.now(), site.sidecars.map(({ output }) => output.length)];
  await site.loseRedis();
  const haveNoticed = () => site.sidecars.every(({ output }, n) => output.includes("accept-loss", logged[n]));
  await rehearsal.until("the sidecars to stop serving", haveNoticed);
  const store = { "redis://cache:6379": site.urls.redis };
  await site.operator.run("checkMerge", store);
  const merged = await site.operator.run("merge", store);
  await acceptLoss(rehearsal);
  await rehearsal.checkEachSidecar("readGapWindow");
  let windows: GapWindow[] = [];
  const haveStarts = async () => {
    windows = await rehearsal.gapWindows();
    return windows.every(({ beganAt }) => beganAt !== undefined);
  };
  await rehearsal.until("the gap window to have a start", haveStarts, SLOW_POLL_MS);
  const stored = await rehearsal.events();
  await resumeMergedQueue(rehearsal, merged);
  const resent = rehearsal
    .acknowledged("webhook")
    .filter(({ sentAt, acknowledgedAt = 0 }) => isInGap(windows, { from: sentAt, to: acknowledgedAt }));
  await traffic.repeat(resent);
  await rehearsal.retryPayments({ from: afterBackup, to: lossAt });
  return {
    "lost events": unsaved.filter((key) => !stored.includes(key)).length,
    "resent events": resent.length,
  };
}

/** The backup has the events that were held when the procedure began, so the merge has paused their queue. */
async function resumeMergedQueue({ site, decisions }: Rehearsal, output: string): Promise<void> {
  if (!output.includes("onceward inbox resume")) throw new Error(`the merge paused no queue:\n${output}`);
  const values = { "--target audit": "--target upstream", "--namespace payments": `--namespace ${PROXY_NAMESPACE}` };
  await site.operator.run("resumeMerged", values);
  decisions.push({ action: "resume", reason: "merged", count: 1 });
}

/** The old sidecars get traffic until the end, so some attempts lapse in the pause. */
export async function moveToPostgres(rehearsal: Rehearsal): Promise<Counts> {
  const { operator, urls, next, sidecars, sidecarProgram } = rehearsal.site;
  const sides = { "redis://old-host:6379": urls.redis, "redis-cluster://new-host:6379": urls.postgres };
  await operator.run("copy", sides);
  next.store = "postgres";
  const successors: Successor[] = [];
  for (const sidecar of sidecars) successors.push(await sidecar.startSuccessor(sidecarProgram()));
  await rehearsal.progress();
  await operator.run("finishCopy", sides);
  await Promise.all(successors.map(({ takeOver }) => takeOver()));
  await rehearsal.progress();
  await rehearsal.retryPayments();
  await backUp(rehearsal, "moved");
  const moved = (await rehearsal.infos()).filter(({ storeKind }) => storeKind === "postgres");
  return { "sidecars on PostgreSQL": moved.length };
}
