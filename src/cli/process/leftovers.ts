/** The processes that outlast a command. */
import { monotonicMs } from "../../base/clock.ts";
import { sleep } from "../../base/wait.ts";
import type { Child } from "./child.ts";

/** How long to wait for killed processes to exit, ms. The wait is limited because a container may never reap them. */
const EXIT_WAIT_MS = 200;
/** Each check reads all of /proc, so the checks get rarer as the wait gets longer. */
const POLL = { share: 1 / 10, minMs: 5, maxMs: 500 };

/** The process groups that have to end before the lease is released. */
export type Remaining = () => readonly number[];

/** `running`: a process group was spared, and has not left the session. */
export type Leftovers = "killed" | "running" | undefined;

export async function killRemaining(child: Child, remaining: Remaining): Promise<Leftovers> {
  const hasLeftovers = remaining().length > 0;
  // A scan can miss a process that is forking, but a signal to its group cannot.
  child.signal("SIGKILL");
  await waitWhile(() => {
    const groups = remaining();
    child.signal("SIGKILL", groups);
    return groups.length > 0;
  }, EXIT_WAIT_MS);
  if (hasLeftovers) return "killed";
  return child.groups().length > 0 ? "running" : undefined;
}

export async function waitWhile(holds: () => boolean, forMs: number): Promise<void> {
  const start = monotonicMs();
  for (let waitedMs = 0; holds() && waitedMs < forMs; waitedMs = monotonicMs() - start) {
    await sleep(Math.min(POLL.maxMs, POLL.minMs + waitedMs * POLL.share));
  }
}
