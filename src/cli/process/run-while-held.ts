import type { Heartbeat } from "../../../clients/typescript/src/index.ts";
import { monotonicMs } from "../../base/clock.ts";
import { runEvery, sleep } from "../../base/wait.ts";
import { type Child, type CommandLine, startChild, statusOfSignal } from "./child.ts";
import { onSignals } from "./signals.ts";

/** How often the remaining time is checked, ms. A single timer might fire too late. */
const TICK_MS = 10;
/**
 * How long before the lease ends the command gets SIGKILL: a share of the lease, within bounds in ms. A process dies
 * within a few milliseconds, but on a busy machine a check can be late.
 */
const KILL_MARGIN = { share: 1 / 20, min: 100, max: 5000 };
/** How long before SIGKILL the command gets SIGTERM, by the same rule. */
const GRACE = { share: 1 / 5, min: 200, max: 15_000 };
/**
 * How long to wait for the command's remaining processes to exit, and how often to check, ms. The wait is limited
 * because a container may never reap them.
 */
const EXIT_WAIT_MS = 200;
const EXIT_POLL_MS = 5;

export interface Outcome {
  /** False if the lease was lost before the command was started. */
  readonly hasRun: boolean;
  /** Exit status of the command, as a shell reports it. */
  readonly code: number;
  /**
   * The signal that ended the command, if any. It is also set if the command caught a forwarded signal and exited
   * with 128 plus its number, as the JVM does.
   */
  readonly signal: NodeJS.Signals | undefined;
  /** Why the lease was lost; undefined if it was not. */
  readonly lossReason: string | undefined;
}

/**
 * Runs a command, and kills it before the heartbeat's lease can expire. Any processes that it leaves in its group are
 * killed when it exits, because the lease is then released. Nothing is printed meanwhile, because writing to a full
 * pipe could delay the kill.
 * @throws {NotStarted}
 */
export async function runWhileHeld(heartbeat: Heartbeat, line: CommandLine): Promise<Outcome> {
  const group = new Group(heartbeat);
  const signalsOff = onSignals(group.forward);
  process.on("SIGTSTP", group.suspend);
  const stopChecks = runEvery(TICK_MS, () => group.checkDeadlines());
  try {
    group.checkDeadlines();
    if (group.lossReason !== undefined)
      return { hasRun: false, code: 0, signal: undefined, lossReason: group.lossReason };
    const child = await startChild(line);
    group.attach(child);
    heartbeat.signal.addEventListener("abort", () => group.lose(heartbeat.signal.reason.message), { once: true });
    heartbeat.start();
    const { status, signal } = await child.ended;
    return { hasRun: true, code: status, signal: signal ?? group.signalOf(status), lossReason: group.lossReason };
  } finally {
    stopChecks();
    heartbeat.close();
    await group.killRemaining();
    signalsOff();
    process.off("SIGTSTP", group.suspend);
  }
}

/** The command's process group, with the deadline for killing it. It exists before the command is started. */
class Group {
  readonly #heartbeat: Heartbeat;
  readonly #killMargin: number;
  readonly #grace: number;
  readonly #forwarded = new Set<NodeJS.Signals>();
  #child: Child | undefined;
  #killAt = Number.POSITIVE_INFINITY;
  #lossReason: string | undefined;

  constructor(heartbeat: Heartbeat) {
    this.#heartbeat = heartbeat;
    this.#killMargin = partOf(heartbeat.lengthMs, KILL_MARGIN);
    this.#grace = partOf(heartbeat.lengthMs, GRACE);
  }

  get lossReason(): string | undefined {
    return this.#lossReason;
  }

  /** Sets the started command, and sends it the signals that arrived while it was starting. */
  attach(child: Child): void {
    this.#child = child;
    for (const name of this.#forwarded) child.signal(name);
  }

  readonly forward = (name: NodeJS.Signals): void => {
    this.#forwarded.add(name);
    this.#child?.signal(name);
  };

  /**
   * On Ctrl-Z, stops the command too, so that it does not run without renewals. If the lease is lost meanwhile, the
   * command gets its signals before it continues.
   */
  readonly suspend = (): void => {
    this.#child?.signal("SIGSTOP");
    // Raise the signal with its default action, which the system ignores if no shell could resume this process.
    process.off("SIGTSTP", this.suspend);
    process.kill(process.pid, "SIGTSTP");
    process.on("SIGTSTP", this.suspend);
    this.checkDeadlines();
    this.#child?.signal("SIGCONT");
  };

  /** The forwarded signal that corresponds to the command's exit status, if any. */
  signalOf(status: number): NodeJS.Signals | undefined {
    return [...this.#forwarded].find((name) => statusOfSignal(name) === status);
  }

  /** Sends SIGTERM now, and SIGKILL after the grace period, or sooner if the lease would end first. */
  lose(reason: string): void {
    if (this.#lossReason !== undefined) return;
    this.#lossReason = reason;
    this.#killAt = Math.min(monotonicMs() + this.#grace, this.#heartbeat.validUntil - this.#killMargin);
    this.#child?.signal("SIGTERM");
    this.#heartbeat.close();
  }

  checkDeadlines(): void {
    const now = monotonicMs();
    if (now >= this.#heartbeat.validUntil - this.#killMargin - this.#grace) this.lose(this.#heartbeat.trouble);
    if (now >= this.#killAt) this.#child?.signal("SIGKILL");
  }

  /** Kills the remaining processes of the group, before the lease is released. */
  async killRemaining(): Promise<void> {
    const end = monotonicMs() + EXIT_WAIT_MS;
    while (this.#child?.signal("SIGKILL") && monotonicMs() < end) await sleep(EXIT_POLL_MS);
  }
}

function partOf(lengthMs: number, { share, min, max }: typeof GRACE): number {
  return Math.min(max, Math.max(min, lengthMs * share));
}
