/** Turns the steps of the Merge RPC into calls of a `MergeTarget`. `cli/copy/sidecar.ts` does the reverse. */
import type { MergeRequest__Output } from "../../api/gen/onceward/v1/MergeRequest.ts";
import type { MergeResponse } from "../../api/gen/onceward/v1/MergeResponse.ts";
import { invalidArgument } from "../../base/errors.ts";
import { MERGE_ITEMS_MAX } from "../../base/limits.ts";
import { readItems } from "../../store/copy/backup/codec.ts";
import { type Item, type KeyedItem, NO_BYTES, PAGE_BYTES } from "../../store/copy/items.ts";
import { EventAssembler } from "../../store/copy/merge/events.ts";
import { CopyError, type MergeTarget, type WholeEvent } from "../../store/copy/port.ts";
import { readLosses, writeLosses } from "../../store/losses.ts";
import type { SessionWork } from "./copy-session.ts";

/** Maximum size of the items that may be buffered for an incomplete event, bytes. */
const EVENT_BYTES_MAX = 128 * 1024 * 1024;
/**
 * The highest fencing token that a merge may set. Tokens are times in µs, and this value is in the year 2112. The limit
 * leaves room for later, higher tokens to fit exactly in a double.
 */
const TOKEN_MAX = 2 ** 52;
const READING_STEPS: readonly MergeRequest__Output["step"][] = ["READ", "HAS_EVENTS", "END"];

export function mergeWork(target: MergeTarget, check: boolean): SessionWork<MergeRequest__Output, MergeResponse> {
  const assembler = new EventAssembler();
  const written = { records: 0, streams: 0, events: 0 };
  let pendingBytes = 0;
  const eventsIn = (bytes: Buffer): WholeEvent[] => {
    pendingBytes += bytes.length;
    if (pendingBytes > EVENT_BYTES_MAX) throw invalid("data", "has an event that is too large");
    const items = itemsIn(bytes);
    try {
      // The sender puts a `pause` item, which lists the paused queues of a source, with each event. So the items are
      // passed to the assembler one at a time, and each event is assembled with its own `pause` item.
      const events = items.flatMap((item) => {
        assembler.noteSources([item]);
        return assembler.eventsIn([item]);
      });
      if (events.length > 0) pendingBytes = 0;
      return events;
    } catch (cause) {
      throw cause instanceof CopyError ? invalid("data", "has an event without its source") : cause;
    }
  };
  const run = async (request: MergeRequest__Output): Promise<MergeResponse> => {
    const { step, data, before } = request;
    if (before.length > MERGE_ITEMS_MAX) throw invalid("before", `must have at most ${MERGE_ITEMS_MAX} values`);
    switch (step) {
      case "RAISE_TOKEN":
        if (Number(request.token) > TOKEN_MAX) throw invalid("token", `must be at most ${TOKEN_MAX}`);
        return target.raiseToken(Number(request.token)).then(() => ({}));
      case "READ":
        return firstPage(await target.read(keyedIn(data)));
      case "SWAP": {
        const swaps = keyedIn(data).map((item, n) => ({
          item,
          before: before[n]?.exists ? before[n].data : undefined,
        }));
        const results = await target.swap(swaps);
        for (const [n, { item }] of swaps.entries()) if (results[n]) written[`${item.kind}s`] += 1;
        return { results };
      }
      case "ADD_ROWS":
        return target.addRows(itemsIn(data).filter((item) => item.kind === "row")).then(() => ({}));
      case "HAS_EVENTS":
        return { results: await target.hasEvents(eventsIn(data)) };
      case "ADD_EVENTS": {
        const results = await target.addEvents(eventsIn(data));
        written.events += results.filter(Boolean).length;
        return { results };
      }
      case "SET_LOSSES":
        return setLosses(target, request);
      default:
        throw invalid("step", "is unknown to this version");
    }
  };
  return {
    async step(request, end) {
      if (check && !READING_STEPS.includes(request.step)) throw invalid("step", "must not write in a check");
      if (request.step !== "END") return { ...(await run(request)), nowMs: await target.now() };
      end(written);
      return {};
    },
    close: () => target.close(),
  };
}

async function setLosses(target: MergeTarget, { losses, before }: MergeRequest__Output): Promise<MergeResponse> {
  const wanted = readLosses(losses);
  if (writeLosses(wanted) !== losses) throw invalid("losses", "must be a list of losses");
  const expected = before[0]?.data.toString();
  let current = "";
  await target.finish((stored) => {
    current = writeLosses(stored);
    return current === expected ? wanted : stored;
  });
  return { results: [current === expected], values: [{ exists: true, data: Buffer.from(current) }] };
}

function firstPage(stored: readonly (Buffer | undefined)[]): MergeResponse {
  let bytes = 0;
  const page = stored.filter((value) => {
    const fits = bytes < PAGE_BYTES;
    bytes += 8 + (value?.length ?? 0);
    return fits;
  });
  return { values: page.map((data) => ({ exists: data !== undefined, data: data ?? NO_BYTES })) };
}

function itemsIn(bytes: Buffer): Item[] {
  try {
    return readItems(bytes, MERGE_ITEMS_MAX);
  } catch {
    throw invalid("data", `must be encoded as in a backup file, with at most ${MERGE_ITEMS_MAX} items`);
  }
}

function keyedIn(bytes: Buffer): KeyedItem[] {
  const items = itemsIn(bytes);
  if (items.every((item) => item.kind === "record" || item.kind === "stream")) return items;
  throw invalid("data", "must be records or streams");
}

function invalid(field: string, problem: string): Error {
  return invalidArgument([{ field, problem }]);
}
