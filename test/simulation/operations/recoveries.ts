/** The procedures of docs/runbook.md and docs/reconcile.md. */
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { EXIT_CODE } from "../../../src/base/exit-code.ts";
import { keyOf } from "../system/journal.ts";
import { type Rehearsal, SLOW_POLL_MS } from "./rehearsal.ts";
import { editFile, reloadSettings } from "./rotations.ts";
import { NO_DEAD_LETTERS } from "./site.ts";
import type { Counts } from "./verdict.ts";

/** The default would take a day to make a dead letter. */
const FEW_ATTEMPTS = "max_attempts: 2";
const DEAD_LETTERS_MIN = 3;
const PAUSED_EVENTS_MIN = 5;
/** The provider and the store share a clock. */
export const MARGIN_MS = 1000;

export async function recoverTarget(rehearsal: Rehearsal): Promise<Counts> {
  const { operator, upstream, file } = rehearsal.site;
  const [target, down, fixed] = [
    { "--target audit": "--target upstream" },
    "the handler is down",
    "the handler is back",
  ];
  const edit = (from: string, to: string) => reloadSettings(rehearsal, () => editFile(file("onceward.yaml"), from, to));
  upstream.isDown = true;
  await edit(NO_DEAD_LETTERS, FEW_ATTEMPTS);
  const hasDeadLetters = async () => (await rehearsal.events("dead")).length >= DEAD_LETTERS_MIN;
  await rehearsal.until("dead letters", hasDeadLetters, SLOW_POLL_MS);
  await operator.run("findOutage", target);
  await operator.run("pause", { ...target, "audit is down": down });
  const pausedAt = Date.now();
  const paused = () => rehearsal.acknowledged("webhook", pausedAt);
  await edit(FEW_ATTEMPTS, NO_DEAD_LETTERS);
  upstream.isDown = false;
  await rehearsal.until("events during the pause", () => paused().length >= PAUSED_EVENTS_MIN);
  const counts = { "dead letters": (await rehearsal.events("dead")).length, "paused events": paused().length };
  const early = paused().find(({ key }) => upstream.seen.has(key));
  if (early !== undefined) throw new Error(`${early.key} was delivered while its queue was paused`);
  await operator.run("resumeAndRedrive", { ...target, "audit is fixed": fixed });
  rehearsal.decisions.push(
    { action: "pause", reason: down, count: 1 },
    { action: "resume", reason: fixed, count: 1 },
    { action: "redrive", reason: fixed, count: 2 },
  );
  return counts;
}

/** Downloads the provider's export, and applies it. Returns the numbers of changed records. */
export async function applyExport({ site, startedAt, decisions }: Rehearsal) {
  const [from, to] = [new Date(startedAt.getTime() - 2 * MARGIN_MS), new Date()];
  const csv = site.upstream.exportCsv();
  await sleep(MARGIN_MS); // a period must end before its file was saved, and a file's time is coarse
  writeFileSync(site.file("export.csv"), csv);
  const reason = `export of ${to.toISOString()}`;
  const values = {
    "2026-11-30T00:00Z..2026-11-30T18:00Z": `${from.toISOString()}..${to.toISOString()}`,
    "--margin 5m": `--margin ${MARGIN_MS}ms`,
    "export of 30 November": reason,
  };
  // Pending payments stay undecided, which sets the exit status.
  const output = await site.operator.run("reconcile", values, { statuses: [EXIT_CODE.done, EXIT_CODE.no] });
  const count = (pattern: RegExp) => Number(pattern.exec(output)?.[1] ?? 0);
  const [resolved, released] = [count(/Resolved (\d+)/), count(/released (\d+)/)];
  if (resolved + released > 0) {
    decisions.push({ action: "run", reason, count: 1 }, { action: "resolve", reason, count: resolved + released });
  }
  return { resolved, released };
}

/** The senders retry every payment that was unknown, so a released one runs. */
export async function reconcile(rehearsal: Rehearsal): Promise<Counts> {
  await rehearsal.until("each kind of unknown outcome", () => rehearsal.site.upstream.rounds > 0);
  const unknown = new Set((await rehearsal.payments("unknown")).map(keyOf));
  const { resolved, released } = await applyExport(rehearsal);
  await rehearsal.traffic.repeat(rehearsal.traffic.requests.filter(({ key }) => unknown.has(key)));
  return { "resolved records": resolved, "released records": released };
}
