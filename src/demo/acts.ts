/** The two acts of the demo: events that come several times, and events that come out of order. */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { HISTORIES, makeOrderPlan, REPOSITORY } from "./issue-history.ts";
import { countEffects, LedgerFile } from "./ledger.ts";
import { checkMirror } from "./mirror.ts";
import { type Sidecar, Worker } from "./processes.ts";
import { type ActReport, APPROACHES, type Approach, type RunReport, usesOnceward } from "./report.ts";
import { RunLog } from "./run-log.ts";
import { Sender } from "./sender.ts";
import { paint, type Terminal } from "./terminal.ts";
import { loadPayloads, makePlan, type Plan, type PlannedEvent } from "./webhooks.ts";

/** More workers have nothing to do where one event of an issue can run at a time. */
const ORDER_WORKERS_MAX = 4;

const APPROACHES_OF = {
  once: ["unguarded", "look-first", "mark-first", "onceward"],
  order: ["as-they-come", "skip-older", "in-order"],
} as const;

export interface Stage {
  /** Left out = both acts. */
  readonly act?: keyof typeof APPROACHES_OF | undefined;
  readonly namespace: string;
  readonly seed: number;
  readonly workers: number;
  /** Each run has a folder of its own in it. */
  readonly folder: string;
  readonly sidecar: Sidecar;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}

/** Does every event have its effect exactly once, though it is sent several times and workers die? */
export async function playOnce(stage: Stage, count: { readonly events: number; readonly copies: number }) {
  const { seed, workers, terminal } = stage;
  const { events, copies } = count;
  const sent = `${events} real GitHub webhooks, each sent ${copies} times`;
  terminal.print(
    `${sent} to ${workers} client processes, seed ${seed}.\n` +
      "Each effect is a line in a ledger file. The ledger checks fencing tokens, if given; it never deduplicates.\n" +
      "Every approach gets the same deliveries and the same faults:",
  );
  const plan = makePlan({ seed, ...count }, loadPayloads());
  const runs: RunReport[] = [];
  for (const approach of APPROACHES_OF.once) {
    runs.push(await run(stage, approach, plan));
  }
  return { name: "once", plan, workers, runs } satisfies ActReport;
}

/** Does a mirror of an issue end right, though its events come shuffled? */
export async function playOrder(given: Stage): Promise<ActReport> {
  const stage = { ...given, workers: Math.min(given.workers, ORDER_WORKERS_MAX) };
  const { seed, workers, terminal } = stage;
  const plan = makeOrderPlan(seed, loadPayloads());
  const { events, deliveries } = plan;
  const issues = HISTORIES.map((history) => `${history.title} in ${history.events.length}`).join(" and ");
  terminal.print(`${events.length} real webhooks of ${REPOSITORY}, ${issues}, each numbered by its sender.
Sent shuffled, some twice: ${deliveries.length} deliveries to ${workers} client processes, seed ${seed}.
The effect is a line in the log of a ticket system that mirrors the issues: read in order, the log is its state.`);
  const runs: RunReport[] = [];
  for (const approach of APPROACHES_OF.order) {
    const report = await run(stage, approach, plan);
    const mirror = checkMirror(
      readFileSync(report.file, "utf8"),
      events.map(({ webhook }) => webhook),
    );
    const { overtaken, fields, wrong } = mirror;
    const isRight = wrong.length === 0;
    const state = isRight
      ? "the mirror is correct"
      : `${wrong.length} of the mirror's ${fields} fields wrong: ${wrong[0]}`;
    terminal.print(`  ${overtaken} effects came after a later one; ${state}`);
    runs.push({ ...report, mirror });
  }
  return { name: "order", plan, workers, runs };
}

/** Sends everything to workers of one approach, then reads back what they did. */
async function run(stage: Stage, approach: Approach, plan: Plan): Promise<RunReport> {
  const { namespace, workers, terminal, signal } = stage;
  const { title, does } = APPROACHES[approach];
  const isGuarded = usesOnceward({ approach });
  const all: readonly Approach[] = stage.act ? APPROACHES_OF[stage.act] : Object.values(APPROACHES_OF).flat();
  terminal.print(`\n[${all.indexOf(approach) + 1}/${all.length}] ${title}: ${does}`);
  const folder = join(stage.folder, approach);
  const marks = join(folder, "marks");
  mkdirSync(marks, { recursive: true });
  const file = join(folder, "effects.log");
  const ledger = new LedgerFile(file);
  if (isGuarded) terminal.print("  waiting for the sidecar");
  const sidecar = isGuarded ? await stage.sidecar.open() : "";
  const onceward = isGuarded ? openOnceward({ address: sidecar }) : undefined;
  if (onceward !== undefined) {
    const { version, storeKind, durability } = await onceward.admin.serverInfo();
    terminal.print(`  sidecar ${sidecar}, version ${version}, store ${storeKind}, ${durability}`);
  }
  const log = new RunLog();
  const sender = new Sender({
    plan,
    workers,
    ledger,
    log,
    startWorker: () => new Worker({ approach, marks, sidecar, namespace }, stage.folder),
    resolve: (event) => resolve(event, { onceward, namespace, file, log }),
    finished(event) {
      const [what, story = ""] = (isGuarded && log.tell(event)) || [];
      if (what !== undefined) terminal.print(`  ${what}\n    ${paint("quiet", story)}`);
    },
    halfWay: () => (approach === "onceward" ? crashSidecar(stage) : Promise.resolve()),
  });
  const began = performance.now();
  const unfollow = terminal.follow(log);
  try {
    await sender.run(signal);
  } finally {
    unfollow();
    onceward?.close();
  }
  const ms = performance.now() - began;
  const effects = countEffects(
    readFileSync(file, "utf8"),
    plan.events.map(({ webhook }) => webhook),
  );
  const { once, moreThanOnce, never } = effects;
  const ran = `${once} events ran once, ${moreThanOnce} more than once, ${never} never`;
  terminal.print(`  ${effects.effects} effects in the file: ${ran} (${(ms / 1000).toFixed(1)} s)`);
  return { approach, ms, log, file, effects };
}

async function crashSidecar({ sidecar, terminal }: Stage): Promise<void> {
  if (!sidecar.isOwn) return;
  const { pid } = sidecar;
  const began = performance.now();
  await sidecar.crash();
  const ms = Math.round(performance.now() - began);
  terminal.print(
    `  sidecar killed halfway, process ${pid}\n` +
      `    process ${sidecar.pid} serves the same records on the same port after ${ms} ms`,
  );
}

interface Operator {
  readonly onceward: Onceward | undefined;
  readonly namespace: string;
  readonly file: string;
  readonly log: RunLog;
}

/** Plays the operator: looks into the file whether the effect of an event happened, and tells the sidecar. */
async function resolve(event: PlannedEvent, { onceward, namespace, file, log }: Operator): Promise<void> {
  const { webhook } = event;
  const receipt = countEffects(readFileSync(file, "utf8"), [webhook]).receipts.get(webhook.id);
  const address = { namespace, operation: "append-to-ledger", key: webhook.id };
  const found =
    receipt === undefined
      ? ({ resolution: "retry", reason: "the effect is not in the file" } as const)
      : ({
          resolution: "succeeded",
          reason: "the effect is in the file",
          result: { body: JSON.stringify({ receipt }) },
        } as const);
  // Without an answer the event is sent again, and comes back here.
  const outcome = await onceward?.admin.resolve(address, { ...found, actor: "onceward demo" }).catch(() => undefined);
  if (outcome?.kind === "resolved") log.count(event, receipt === undefined ? "settled-retry" : "settled-succeeded");
}
