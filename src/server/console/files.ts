/** Serves the console's static files. They are loaded when a browser first asks for them. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { extname } from "node:path";
import { gzipSync } from "node:zlib";
import { sha256 } from "../../base/sha256.ts";
import type { RpcAnswer } from "../http/rpc-response.ts";

/** Only a checkout has this script. It builds the files from their sources, so that they are never stale. */
const BUILDER = new URL("../../../scripts/support/console-bundle.ts", import.meta.url);
/** Where the package and the image have the built files. */
const BUILT = new URL("../../../console/", import.meta.url);

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** The page loads only its own files, calls only its own origin, and cannot be framed or turn a string into markup. */
export const SECURITY_HEADERS = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; " +
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
} as const;

interface StaticFile {
  readonly plain: Buffer;
  readonly gzipped: Buffer;
  readonly etag: string;
}

let loading: Promise<ReadonlyMap<string, StaticFile>> | undefined;

/** Loads the files once. A failure is not cached. */
export function loadFiles(): Promise<ReadonlyMap<string, StaticFile>> {
  loading ??= readFiles().then(
    (files) => new Map([...files].map(([name, bytes]) => [name, staticFile(Buffer.from(bytes))])),
    (error: unknown) => {
      loading = undefined;
      throw error;
    },
  );
  return loading;
}

async function readFiles(): Promise<ReadonlyMap<string, Uint8Array>> {
  if (existsSync(BUILDER)) return (await (await import(BUILDER.href)).buildConsole()).files;
  return new Map(readdirSync(BUILT).map((name) => [name, readFileSync(new URL(name, BUILT))]));
}

function staticFile(plain: Buffer): StaticFile {
  const etag = `W/"${sha256(plain).toString("base64url").slice(0, 22)}"`;
  return { plain, gzipped: gzipSync(plain, { level: 9 }), etag };
}

/** @returns undefined if the console has no file of that name */
export async function fileResponse(name: string, { headers }: IncomingMessage): Promise<RpcAnswer | undefined> {
  const file = (await loadFiles()).get(name);
  if (file === undefined) return undefined;
  const common = {
    ...SECURITY_HEADERS,
    "content-type": CONTENT_TYPES[extname(name)] ?? "application/octet-stream",
    "cache-control": "no-cache",
    etag: file.etag,
    vary: "accept, accept-encoding",
  };
  if (headers["if-none-match"] === file.etag) return { status: 304, headers: common, body: "" };
  if (!/\bgzip\b/.test(headers["accept-encoding"] ?? "")) return { status: 200, headers: common, body: file.plain };
  return { status: 200, headers: { ...common, "content-encoding": "gzip" }, body: file.gzipped };
}
