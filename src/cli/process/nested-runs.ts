/**
 * A script can call `run` or `lease run` itself, which starts its command in another session. If that inner onceward is
 * killed or stopped with the script, its command must not keep working.
 */
import { realpathSync } from "node:fs";
import { isAbsolute } from "node:path";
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

/**
 * Tells the command of a nested run from a `setsid` daemon. Another installation of onceward is recognized by the new
 * fencing token that it gives its command, unless the command has cleared or overwritten its environment.
 */
function isStartedByRun({ pid, parent }: ProcessStatus): boolean {
  const args = Buffer.from(readProc(parent, "cmdline"), "latin1").toString().split("\0");
  if (!args.includes("run")) return false;
  const script = args.slice(1).find((arg) => !arg.startsWith("-"));
  if (isThisProgram(parent, script ?? "")) return true;
  const own = tokenOf(pid);
  const inherited = tokenOf(parent);
  return own !== undefined && inherited !== undefined && own !== inherited;
}

/** The executable must match too, because the first argument of `setsid /usr/bin/onceward run` is also this script. */
function isThisProgram(pid: number, script: string): boolean {
  const path = isAbsolute(script) ? script : `/proc/${pid}/cwd/${script}`;
  return isSameFile(`/proc/${pid}/exe`, process.execPath) && isSameFile(path, process.argv[1] ?? "");
}

function isSameFile(one: string, other: string): boolean {
  try {
    return realpathSync.native(one) === realpathSync.native(other);
  } catch {
    return false;
  }
}

function tokenOf(pid: number): string | undefined {
  return readProc(pid, "environ")
    .split("\0")
    .find((entry) => entry.startsWith(TOKEN_VARIABLE));
}
