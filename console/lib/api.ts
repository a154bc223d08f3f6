/** Calls the sidecar's public RPCs as JSON, with the types of the TypeScript client. */
import { type Messages, RPCS } from "../../clients/typescript/src/gen/messages.ts";
import { fromProtoJson, toProtoJson } from "../../src/cli/console/proto-json.ts";
import type { CallSidecar } from "../../src/cli/sidecar.ts";
import type { PageSettings } from "../../src/server/console/page.ts";
import { createStore, savedStore } from "./store.ts";

export type { Messages };

const TIMEOUT_MS = 30_000;

/** The access token. It is kept in memory only. */
export const token = createStore("");
/** The secret of `onceward console`. It is saved so that reloads and new tabs work, and is void once that exits. */
export const secret = savedStore("secret");

export class ApiError extends Error {
  /** A gRPC status name, or `MISSING_SECRET`. */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

async function request(path: string, body: object | undefined, signal?: AbortSignal): Promise<unknown> {
  const headers = {
    "content-type": "application/json",
    ...(token.get() !== "" && { authorization: `Bearer ${token.get()}` }),
    ...(secret.get() !== "" && { "onceward-console-secret": secret.get() }),
  };
  const signals = [AbortSignal.timeout(TIMEOUT_MS), ...(signal ? [signal] : [])];
  const init = {
    headers,
    signal: AbortSignal.any(signals),
    ...(body && { method: "POST", body: JSON.stringify(body) }),
  };
  const response = await fetch(path, init).catch(() => {
    signal?.throwIfAborted();
    throw new ApiError("UNAVAILABLE", `no response from ${location.host}: check that onceward is still running there`);
  });
  const json = await response.json().catch(() => undefined);
  if (response.ok && json !== undefined) return json;
  // A proxy in between may respond with something else than JSON.
  const { code = "unavailable", message = `unexpected response with status ${response.status}` } = json ?? {};
  throw new ApiError(String(code).toUpperCase(), String(message));
}

/** Paths are relative, so that the console also works behind a proxy that adds a path prefix. */
export const call: CallSidecar = async (rpc, message, limits) => {
  const [path, requestType, responseType] = RPCS[rpc];
  const json = await request(`.${path}`, toProtoJson(requestType, message), limits?.signal);
  return fromProtoJson(responseType, json) as never; // RPCS pairs each RPC with its response
};

export function fetchSettings(signal: AbortSignal): Promise<PageSettings> {
  return request("assets/settings.json", undefined, signal) as Promise<PageSettings>;
}

export interface ListPage<Item> {
  readonly items: readonly Item[];
  /** The token of the next page. Empty = this is the last one. */
  readonly next: string;
}

export const PAGE_ROWS = 50;

/** Reads one page of a list. The server may return short or empty pages before the end, so this can take many calls. */
export async function readPage<Response extends { readonly nextPageToken: string }, Item>(
  from: string,
  read: (page: { readonly pageSize: number; readonly pageToken: string }) => Promise<Response>,
  itemsOf: (response: Response) => readonly Item[],
): Promise<ListPage<Item>> {
  const items: Item[] = [];
  let next = from;
  do {
    const response = await read({ pageSize: PAGE_ROWS - items.length, pageToken: next });
    items.push(...itemsOf(response));
    next = response.nextPageToken;
  } while (next !== "" && items.length < PAGE_ROWS);
  return { items, next };
}

export async function* allPages<Response extends { readonly nextPageToken: string }>(
  read: (pageToken: string) => Promise<Response>,
): AsyncGenerator<Response> {
  let pageToken = "";
  do {
    const response = await read(pageToken);
    yield response;
    pageToken = response.nextPageToken;
  } while (pageToken !== "");
}
