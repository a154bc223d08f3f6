/** Starts the demo and puts away whatever it started; what it plays is in acts.ts. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { flushStderr } from "../base/stderr.ts";
import { playOnce, playOrder } from "./acts.ts";
import { Sidecar } from "./processes.ts";
import { type ActReport, actJson, actTable, guardedRun, problemsOf, verdictOf } from "./report.ts";
import { live, plain, silent } from "./terminal.ts";

export interface DemoOptions {
  /** Left out = both acts. */
  readonly act?: "once" | "order";
  /** `host:port` of a running sidecar; left out = the demo starts its own, and kills it half-way. */
  readonly address?: string;
  readonly namespace: string;
  readonly seed: number;
  readonly events: number;
  readonly copies: number;
  readonly clients: number;
  readonly console?: true;
  readonly keep?: true;
  readonly json?: true;
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** Longest for the whole demo, ms, and what each event adds: several times what a busy machine needs. */
const DEMO_MS_MAX = 120_000;
const EVENT_MS_MAX = 300;

/** Returns whether with onceward every event had its effect exactly once, and in order. */
export async function runDemo(options: DemoOptions): Promise<boolean> {
  const stop = new AbortController();
  const callOff = (signal: NodeJS.Signals) => stop.abort(signal);
  // npm forwards Ctrl-C, so it arrives twice. Without a listener, the second would abort the cleanup.
  for (const signal of SIGNALS) process.on(signal, callOff);
  const longest = DEMO_MS_MAX + options.events * EVENT_MS_MAX;
  const timer = setTimeout(() => stop.abort("late"), longest);
  const forget = () => {
    clearTimeout(timer);
    for (const signal of SIGNALS) process.off(signal, callOff);
  };
  try {
    return await play(options, stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) throw error;
    forget();
    const { reason } = stop.signal;
    if (reason === "late") {
      const minutes = Math.round(longest / 60_000);
      console.error(`onceward: the demo timed out after ${minutes} minutes: try fewer --events, or a faster machine`);
    } else {
      console.error("onceward: cancelled; everything that the demo started was cleaned up");
      await flushStderr();
      process.kill(process.pid, reason); // so that it ends as a process ends that this signal ends
    }
    return false;
  } finally {
    forget();
  }
}

async function play(options: DemoOptions, signal: AbortSignal): Promise<boolean> {
  const { act, address, namespace, seed, clients: workers } = options;
  const isTerminal = process.stdout.isTTY && process.env.TERM !== "dumb";
  const terminal = options.json ? silent : isTerminal ? live(process.stdout) : plain;
  const folder = mkdtempSync(join(tmpdir(), "onceward-demo-"));
  const sidecar = new Sidecar(folder, address);
  const remove = () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  process.once("exit", remove);
  let isKept = false;
  try {
    const stage = { act, namespace, seed, workers, folder, sidecar, terminal, signal };
    const acts: ActReport[] = [];
    if (act !== "order") acts.push(await playOnce(stage, options));
    if (act === undefined) terminal.print("\n");
    if (act !== "once") acts.push(await playOrder(stage));
    const isGood = acts.every((played) => problemsOf(guardedRun(played)).length === 0);
    isKept = options.keep === true || !isGood;
    if (options.json)
      console.log(JSON.stringify(await reportJson(options, acts, sidecar, isKept ? folder : undefined)));
    else {
      for (const played of acts) terminal.print(`\n${actTable(played, sidecar.crashes)}`);
      for (const played of acts) terminal.print(`\n${verdictOf(played)}`);
      if (isKept) terminal.print(`\n${howToCount(acts)}`);
    }
    return isGood;
  } finally {
    await sidecar.close();
    process.off("exit", remove);
    if (!isKept) remove();
  }
}

/** All numbers, for programs. */
async function reportJson(
  { seed, clients }: DemoOptions,
  acts: readonly ActReport[],
  sidecar: Sidecar,
  folder: string | undefined,
) {
  const [once, order] = (["once", "order"] as const).map((name) => acts.find((act) => act.name === name));
  return {
    seed,
    clients,
    sidecar: { address: await sidecar.open(), own: sidecar.isOwn, crashes: sidecar.crashes },
    ...(once && actJson(once)),
    ...(order && { order: { ...actJson(order), clients: order.workers } }),
    ...(folder !== undefined && { folder }),
  };
}

function howToCount(acts: readonly ActReport[]): string {
  const files = acts.flatMap(({ runs }) => runs.map(({ file }) => file));
  return [
    "To check for duplicates yourself (each line begins with its event):",
    ...files.map((file) => `  cut -d' ' -f1 ${file} | sort | uniq -d | wc -l`),
  ].join("\n");
}
