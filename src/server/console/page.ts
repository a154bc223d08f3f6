/** The requests of the console that are not RPCs: the page, its files and its settings. */
import type { IncomingMessage } from "node:http";
import { type RpcAnswer, rejectedCall } from "../http/rpc-response.ts";

/** What the page needs to know about the server that serves it. */
export interface PageSettings {
  readonly readOnly: boolean;
  /** A URL with `{trace_id}` in it. Empty = trace ids are not links. */
  readonly traceUrl: string;
  /** From `onceward console`: the sidecar that it calls, and the default name for the audit log. */
  readonly address?: string;
  readonly actor?: string;
}

export const SETTINGS_FILE = "settings.json";

/** The file that a request asks for; undefined for any other request. Only a browser gets the page at `/`. */
export function requestedFile({ method, url = "", headers }: IncomingMessage): string | undefined {
  if (method !== "GET" && method !== "HEAD") return undefined;
  const path = URL.parse(url, "http://console")?.pathname;
  if (path === "/") return headers.accept?.includes("text/html") ? "index.html" : undefined;
  return /^\/assets\/([\w-]+\.(?:js|css|svg|json))$/.exec(path ?? "")?.[1];
}

/** Never rejects. */
export async function pageResponse(name: string, request: IncomingMessage, settings: PageSettings): Promise<RpcAnswer> {
  try {
    const { fileResponse, SECURITY_HEADERS } = await import("./files.ts");
    if (name === SETTINGS_FILE) {
      const headers = { ...SECURITY_HEADERS, "content-type": "application/json", "cache-control": "no-store" };
      return { status: 200, headers, body: JSON.stringify(settings) };
    }
    const missing = rejectedCall({ status: 404, code: "not_found" }, `there is no ${name}: reload the page`);
    return (await fileResponse(name, request)) ?? missing;
  } catch (error) {
    return rejectedCall({ status: 500, code: "internal" }, `cannot load the console: ${(error as Error).message}`);
  }
}
