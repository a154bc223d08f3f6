/** A running sidecar with the embedded store, as the source of a backup or the target of a merge. */

import type { RpcRequest } from "../../../clients/typescript/src/index.ts";
import { toBytes } from "../../../clients/typescript/src/native-values.ts";
import { MERGE_ITEMS_MAX } from "../../base/limits.ts";
import { durationMs, epochMs } from "../../base/units.ts";
import { entryOf } from "../../domain/inbox/entry.ts";
import { writeItem } from "../../store/copy/backup/codec.ts";
import { writeBackupFile } from "../../store/copy/backup/write.ts";
import type { Progress } from "../../store/copy/copy.ts";
import { type Counts, type Item, NO_BYTES, noCounts, PAGE_BYTES } from "../../store/copy/items.ts";
import { CopyError, emptySurvey, type MergeTarget, type WholeEvent } from "../../store/copy/port.ts";
import { ByteWriter } from "../../store/format/byte-writer.ts";
import { packHead } from "../../store/format/event-head.ts";
import { readLosses, writeLosses } from "../../store/losses.ts";
import { type CallSidecar, withClient } from "../sidecar.ts";

interface SidecarSide {
  readonly address: string;
  /** For the audit log. */
  readonly actor: string;
}

const TIMEOUT = durationMs(60_000);
const CANCEL_TIMEOUT_MS = 1000;
/** The sidecar's losses change only when its database is reopened. */
const LOSSES_TRIES_MAX = 5;

function connect<Result>({ address }: SidecarSide, act: (call: CallSidecar) => Promise<Result>): Promise<Result> {
  return withClient({ address, timeout: TIMEOUT }, act, { hasConnectionOptions: false });
}

/** @throws {CopyError} or `CommandFailed` */
export function backUpSidecar(side: SidecarSide, path: string, onProgress: (now: Progress) => void): Promise<Counts> {
  return connect(side, async (call) => {
    let counts = noCounts();
    async function* parts(): AsyncGenerator<Uint8Array> {
      let pageToken = "";
      try {
        do {
          const page = await call("AdminService/ReadBackup", { pageToken, actor: side.actor });
          pageToken = page.nextPageToken;
          const records = page.recordCount;
          const streams = page.streamCount;
          const events = page.eventCount;
          counts = { records: Number(records), streams: Number(streams), events: Number(events) };
          const survey = { ...emptySurvey(), records: Number(page.total) };
          const seen = Number(page.checked);
          const data = toBytes(page.data, page.dataBase64);
          onProgress(data.length === 0 ? { step: "survey", seen } : { step: "records", counts, survey });
          yield data;
        } while (pageToken !== "");
      } finally {
        const limits = { timeoutMs: CANCEL_TIMEOUT_MS };
        // If this fails too, the sidecar ends the backup after a timeout.
        if (pageToken !== "")
          await call("AdminService/ReadBackup", { pageToken, cancel: true }, limits).catch(() => {});
      }
    }
    await writeBackupFile(path, parts());
    return counts;
  });
}

/** Runs `act` with the sidecar's store as its target. With `check`, the sidecar rejects all writes. */
export function withSidecarTarget<Result>(
  side: SidecarSide,
  check: boolean,
  act: (target: MergeTarget) => Promise<Result>,
): Promise<Result> {
  return connect(side, async (call) => {
    const started = await call("AdminService/Merge", { step: "START", actor: side.actor, check });
    const { mergeId } = started;
    let nowMs = Number(started.nowMs);
    const send: Send = async ({ before = [], ...request }) => {
      const expected = before.map((data) => ({ exists: data !== undefined, data }));
      const { results, values, ...response } = await call("AdminService/Merge", {
        ...request,
        mergeId,
        before: expected,
      });
      nowMs = Number(response.nowMs);
      return {
        results,
        values: values.map(({ exists, data, dataBase64 }) => (exists ? toBytes(data, dataBase64) : undefined)),
      };
    };
    try {
      const result = await act({
        name: `sidecar:${side.address}`,
        needsSlots: false,
        format: started.storeFormat === 3 ? 3 : 2,
        ...remoteSteps(send),
        async isPaused({ namespace, source, target }) {
          const { queues } = await call("InboxService/ListQueues", { namespace });
          return queues.some((queue) => queue.source === source && queue.target === target && queue.paused);
        },
        now: async () => epochMs(nowMs),
        close: async () => {},
      });
      await send({ step: "END" });
      return result;
    } catch (error) {
      await call("AdminService/Merge", { step: "CANCEL", mergeId }, { timeoutMs: CANCEL_TIMEOUT_MS }).catch(() => {});
      throw error;
    }
  });
}

type Stored = Buffer | undefined;
type MergeRequest = Omit<RpcRequest<"AdminService/Merge">, "before"> & { readonly before?: readonly Stored[] };
type Send = (request: MergeRequest) => Promise<{ readonly results: readonly boolean[]; readonly values: Stored[] }>;
type Steps = Pick<MergeTarget, "raiseToken" | "read" | "swap" | "addRows" | "hasEvents" | "addEvents" | "finish">;

function remoteSteps(send: Send): Steps {
  const sendAll = async (step: NonNullable<MergeRequest["step"]>, items: readonly Item[], before: Stored[] = []) => {
    const results: boolean[] = [];
    for (let from = 0; from < items.length;) {
      const { bytes, end } = encodePage(items, from, before);
      results.push(...(await send({ step, data: bytes, before: before.slice(from, end) })).results);
      from = end;
    }
    return results;
  };
  return {
    raiseToken: async (token) => void (await send({ step: "RAISE_TOKEN", token: String(token) })),
    async read(items) {
      const ids = items.map((item) => ({ ...item, bytes: NO_BYTES, body: NO_BYTES }));
      const stored: Stored[] = [];
      while (stored.length < ids.length) {
        const { values } = await send({ step: "READ", data: encodePage(ids, stored.length).bytes });
        stored.push(...values);
      }
      return stored;
    },
    swap(swaps) {
      const items = swaps.map(({ item }) => item);
      return sendAll(
        "SWAP",
        items,
        Array.from(swaps, ({ before }) => before),
      );
    },
    addRows: async (rows) => void (await sendAll("ADD_ROWS", rows)),
    hasEvents: (events) =>
      sendAll(
        "HAS_EVENTS",
        events.flatMap((event) => itemsOf({ ...event, chunks: [], entries: [] })),
      ),
    addEvents: (events) => sendAll("ADD_EVENTS", events.flatMap(itemsOf)),
    async finish(change) {
      let before: Stored[] = [];
      for (let tries = 0; tries < LOSSES_TRIES_MAX; tries++) {
        // The first try only reads: no stored value equals an absent one.
        const losses = writeLosses(tries === 0 ? [] : change(readLosses(String(before[0] ?? ""))));
        const { results, values } = await send({ step: "SET_LOSSES", losses, before });
        if (results[0]) return;
        before = values;
      }
      throw new CopyError("the sidecar's gap windows keep changing: check its disk, and run this command again");
    },
  };
}

/** Encodes the items of one call. @param before values that are sent with the items */
function encodePage(items: readonly Item[], from: number, before: readonly Stored[] = []) {
  const out = new ByteWriter();
  let end = from;
  let otherBytes = 0;
  for (const item of items.slice(from, from + MERGE_ITEMS_MAX)) {
    if (out.end + otherBytes >= PAGE_BYTES) break;
    writeItem(out, item);
    otherBytes += before[end++]?.length ?? 0;
  }
  return { bytes: out.buffer.subarray(0, out.end), end };
}

/** The items from which `EventAssembler` builds the event again. */
function itemsOf({ namespace, source, head, chunks, entries, retention }: WholeEvent): Item[] {
  const at = { namespace, source };
  const paused = entries.filter(({ isPaused }) => isPaused).map(({ target }) => target);
  const counts = { targets: [], arrival: 0, backlogBytes: 0, backlogEntries: 0, keptBytes: 0, keptEvents: 0 };
  return [
    ...entries.map(({ target, run, isDead }): Item => {
      return { kind: "entry", ...at, target, entry: entryOf(head.position, run), state: isDead ? "dead" : "due" };
    }),
    ...chunks.map((bytes, index): Item => ({ kind: "chunk", ...at, uploadId: head.uploadId, index, bytes })),
    { kind: "pause", ...at, ...counts, ...retention, paused },
    { kind: "event", ...at, head: packHead(head) },
  ];
}
