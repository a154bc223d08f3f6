import type { ReadBackupRequest__Output } from "../../api/gen/onceward/v1/ReadBackupRequest.ts";
import type { ReadBackupResponse } from "../../api/gen/onceward/v1/ReadBackupResponse.ts";
import { invalidArgument, OncewardError } from "../../base/errors.ts";
import { sleep } from "../../base/wait.ts";
import { type Counts, noCounts } from "../../store/copy/items.ts";
import { CopyError } from "../../store/copy/port.ts";
import { withRemedy } from "../../store/disk.ts";
import type { StoreSnapshot } from "../../store/port.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { requireOwnStore, type SessionWork } from "./copy-session.ts";

/** While the snapshot is being checked, a call returns the progress after this long, ms. */
const PROGRESS_EVERY_MS = 200;

/** Returns the next part of a backup file. A page token is the session's id and the number of the page. */
export async function readBackup(
  deps: ServiceDeps,
  { pageToken, actor, cancel }: ReadBackupRequest__Output,
  caller: Caller,
): Promise<ReadBackupResponse> {
  const own = requireOwnStore(deps, caller);
  const [id = "", page = ""] = pageToken.split(" ");
  if (cancel) return deps.backups.cancel(id, caller).then(() => ({}));
  try {
    if (pageToken === "") {
      const open = async () => backupWork(await own.snapshot());
      return { nextPageToken: `${await deps.backups.start(deps, { identity: caller.identity, actor }, open)} 0` };
    }
    const response = await deps.backups.step(id, caller, page);
    return response.nextPageToken ? { ...response, nextPageToken: `${id} ${response.nextPageToken}` } : response;
  } catch (cause) {
    if (cause instanceof OncewardError) throw cause;
    const problem = cause instanceof CopyError ? cause.message : withRemedy(cause);
    throw new OncewardError("STORE_UNAVAILABLE", `cannot read the embedded store: ${problem}`, { cause });
  }
}

function backupWork({ source, takenAt }: StoreSnapshot): SessionWork<string, ReadBackupResponse> {
  const counts = noCounts();
  let pageNumber = 0;
  let checked = 0;
  let total = 0;
  const prepare = async () => {
    const { backupBytes } = await import("../../store/copy/backup/write.ts");
    total = sum(await source.survey((seen) => (checked = seen)));
    return backupBytes(source, { startedAt: Math.min(takenAt, await source.lastWriteAt()), counts });
  };
  const prepared = prepare();
  prepared.catch(() => {}); // the next call reports it
  return {
    async step(page, end) {
      if (page !== String(pageNumber)) {
        throw invalidArgument([{ field: "page_token", problem: "is not the latest one: start the backup again" }]);
      }
      const waiting = new AbortController();
      const timeout = sleep(PROGRESS_EVERY_MS, waiting.signal).then(() => undefined);
      const parts = await Promise.race([prepared, timeout]).finally(() => waiting.abort());
      const { done, value: data } = (await parts?.next()) ?? {};
      if (done) end(counts);
      const { records: recordCount, streams: streamCount, events: eventCount } = counts;
      const nextPageToken = done ? "" : String(++pageNumber);
      return { ...(data && { data }), nextPageToken, recordCount, streamCount, eventCount, checked, total };
    },
    close: () => source.close(),
  };
}

function sum({ records, streams, events }: Counts): number {
  return records + streams + events;
}
