/**
 * A script can call `run` or `lease run` itself, which starts its command in another session. If that inner onceward is
 * killed or stopped with the script, its command must not keep working.
 */
import { type ProcessStatus, readProc } from "../../base/process-table.ts";

const TOKEN_VARIABLE = "ONCEWARD_FENCING_TOKEN=";

export class NestedRuns {
  /** The start time of each nested command, by pid. It is remembered because the command may outlive its parent. */
  readonly #commands = new Map<number, number>();
  #groups = new Set<number>();

  /** Returns the processes in the sessions of the live commands that are nested in `session`, at any depth. */
  scan(session: number, processes: readonly ProcessStatus[]): ProcessStatus[] {
    const leaders = processes.filter((one) => one.pid === one.session);
    const known = leaders.filter(({ pid, startedAt }) => this.#commands.get(pid) === startedAt);
    const sessions = new Set([session, ...known.map(({ pid }) => pid)]);
    const sessionOf = new Map(processes.map((one) => [one.pid, one.session]));
    // This loop also visits the sessions that it adds.
    for (const outer of sessions) {
      for (const leader of leaders) {
        if (sessionOf.get(leader.parent) !== outer || !isStartedByRun(leader)) continue;
        this.#commands.set(leader.pid, leader.startedAt);
        sessions.add(leader.pid);
      }
    }
    const members = processes.filter((one) => one.session !== session && sessions.has(one.session));
    this.#groups = new Set(members.map(({ group }) => group));
    return members;
  }

  /** Whether the last scan found this process group. */
  hasGroup(group: number): boolean {
    return this.#groups.has(group);
  }
}

/** A nested run gives its command a new fencing token, whereas a `setsid` daemon inherits its parent's. */
function isStartedByRun({ pid, parent }: ProcessStatus): boolean {
  if (!readProc(parent, "cmdline").split("\0").includes("run")) return false;
  const own = tokenOf(pid);
  const inherited = tokenOf(parent);
  return own !== undefined && inherited !== undefined && own !== inherited;
}

function tokenOf(pid: number): string | undefined {
  return readProc(pid, "environ")
    .split("\0")
    .find((entry) => entry.startsWith(TOKEN_VARIABLE));
}
