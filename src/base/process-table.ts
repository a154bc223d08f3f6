/** Reads the machine's processes from /proc. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

export interface ProcessStatus {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** In clock ticks since boot. With the pid it identifies the process, because a pid alone may be reused. */
  readonly startedAt: number;
  readonly isDead: boolean;
}

/** Undefined if /proc is missing or shows another namespace's pids. */
export function liveProcesses(): ProcessStatus[] | undefined {
  try {
    if (readlinkSync("/proc/self") !== String(process.pid)) return undefined;
    const pids = readdirSync("/proc").map(Number).filter(Number.isInteger);
    return pids.flatMap((pid) => statusOf(pid) ?? []).filter(({ isDead }) => !isDead);
  } catch {
    return undefined;
  }
}

export function statusOf(pid: number): ProcessStatus | undefined {
  const text = readProc(pid, "stat");
  if (text === "") return undefined;
  // Fields 3 to 6, 20 and 22 of proc_pid_stat(5). A zombie's sockets stay open until its other threads have exited.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const [, parent = 0, group = 0, session = 0] = fields.map(Number);
  const isDead = fields[0] === "Z" && Number(fields[17]) <= 1;
  return { pid, parent, group, session, startedAt: Number(fields[19]), isDead };
}

/** Empty if the process is gone or the file cannot be read. */
export function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "latin1");
  } catch {
    return "";
  }
}

/** Sends a signal to a process, or to a group if `pid` is negative. False if it is gone or belongs to another user. */
export function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
