import { EXIT_CODE } from "../../base/exit-code.ts";
import type { Observation } from "../../domain/observation/observation.ts";
import { CommandFailed } from "../exit.ts";
import { fileIdentity, type LogFile, LogProblem, openLogFile } from "./log-file.ts";

interface ReadOptions {
  /** Told of bytes as they are read. */
  readonly onRead: (bytes: number) => void;
  readonly visit: (observation: Observation) => void;
}

/**
 * Reads the logs of several sidecars as one, in about the order in which requests ended. Returns what people have to
 * know about the files. A file that is named twice is read once.
 * @throws {CommandFailed} that names every file that cannot be read.
 */
export async function readLogs(paths: readonly string[], { onRead, visit }: ReadOptions): Promise<readonly string[]> {
  const distinct = [...new Map(paths.map((path) => [fileIdentity(path) ?? path, path])).values()];
  const problems: string[] = [];
  const logs: LogFile[] = [];
  for (const path of distinct) {
    try {
      logs.push(await openLogFile(path, onRead));
    } catch (error) {
      if (!(error instanceof LogProblem)) throw error;
      problems.push(error.message);
    }
  }
  problems.push(...copiesAmong(logs));
  if (problems.length > 0) throw new CommandFailed(EXIT_CODE.usage, problems);
  await mergeByEnd(logs, visit);
  return logs.flatMap(remarksOn);
}

/** A copy would make a duplicate of every request. */
function copiesAmong(logs: readonly LogFile[]): string[] {
  return [...Map.groupBy(logs, ({ id }) => id).values()]
    .filter((same) => same.length > 1)
    .map((same) => `${same.map(({ name }) => name).join(" and ")} are copies of one log: pass only the longest`);
}

function remarksOn({ name, unreadable, isCut }: LogFile): string[] {
  const count = unreadable();
  const cut = isCut();
  return [
    ...(count === 0 ? [] : [`${name}: skipped ${count} corrupt ${count === 1 ? "line" : "lines"}`]),
    ...(cut ? [`${name}: skipped the incomplete last line`] : []),
  ];
}

interface Cursor {
  readonly log: LogFile;
  batch: readonly Observation[];
  next: number;
}

/** Visits the observations of all logs, always that which ended first. */
async function mergeByEnd(logs: readonly LogFile[], visit: (observation: Observation) => void): Promise<void> {
  let cursors: Cursor[] = logs.map((log) => ({ log, batch: [], next: 0 }));
  while (cursors.length > 0) {
    for (const cursor of cursors) {
      while (cursor.next >= cursor.batch.length) {
        const { value, done } = await cursor.log.observations.next();
        if (done) {
          cursors = cursors.filter((other) => other !== cursor);
          break;
        }
        cursor.batch = value;
        cursor.next = 0;
      }
    }
    visitUntilOneIsEmpty(cursors, visit);
  }
}

function visitUntilOneIsEmpty(cursors: readonly Cursor[], visit: (observation: Observation) => void): void {
  const [only, ...others] = cursors;
  if (only === undefined) return;
  for (;;) {
    let earliest = only;
    let end = endOf(only);
    for (const other of others) {
      const otherEnd = endOf(other);
      if (otherEnd < end) [earliest, end] = [other, otherEnd];
    }
    const observation = earliest.batch[earliest.next++];
    if (observation !== undefined) visit(observation);
    if (earliest.next >= earliest.batch.length) return;
  }
}

function endOf({ batch, next }: Cursor): number {
  const observation = batch[next];
  return observation === undefined ? Number.POSITIVE_INFINITY : observation.at + observation.took;
}
