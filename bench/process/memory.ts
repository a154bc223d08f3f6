import { readFileSync } from "node:fs";

/** Time from ready until idle memory is read, ms. */
export const IDLE_AFTER_MS = 2000;

const BYTES_PER_KIB = 1024;
const BYTES_PER_MB = 1e6;

/** What a process holds in memory now, MB (10^6 bytes); NaN where the system does not say (not Linux). */
export function residentMb(pid: number): number {
  return statusMb(pid, "VmRSS");
}

/** The highest {@link residentMb} since the process started. */
export function peakResidentMb(pid: number): number {
  return statusMb(pid, "VmHWM");
}

/** The part of {@link residentMb} that is not backed by a file, so the kernel cannot reclaim it. */
export function anonymousMb(pid: number): number {
  return statusMb(pid, "RssAnon");
}

/** The part of {@link residentMb} that maps files: the Node binary and LevelDB's tables. */
export function mappedMb(pid: number): number {
  return statusMb(pid, "RssFile");
}

function statusMb(pid: number, field: string): number {
  try {
    const kib = new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
    return (Number(kib ?? Number.NaN) * BYTES_PER_KIB) / BYTES_PER_MB;
  } catch {
    return Number.NaN;
  }
}
