/** Node's raw headers: alternating names and values, with repeated headers and letter case as they were received. */
export type RawHeaders = readonly string[];

/** Headers that apply to one connection, and that a proxy must not forward (RFC 9110, section 7.6.1). */
const HOP_BY_HOP: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "proxy-authenticate",
  "proxy-authorization",
  "te",
  "transfer-encoding",
  "upgrade",
]);
/** These headers tell the upstream the attempt's token and number. They are removed from a client's request. */
export const TOKEN_HEADER = "Onceward-Fencing-Token";
export const ATTEMPT_HEADER = "Onceward-Attempt";
/** If the inbox's `replay` command caused a delivery, this header has the id of that command's run. */
export const REPLAY_HEADER = "Onceward-Replay";
const GUARD_HEADERS: ReadonlySet<string> = new Set([TOKEN_HEADER.toLowerCase(), ATTEMPT_HEADER.toLowerCase()]);
/** The lengths of the names that are dropped. A name of any other length need not be lowercased and looked up. */
const DROPPED_LENGTHS: ReadonlySet<number> = new Set([...HOP_BY_HOP, ...GUARD_HEADERS].map((name) => name.length));

/** The headers to forward: all except the hop-by-hop ones and the guard's own. */
export function endToEnd(raw: RawHeaders): string[] {
  const kept: string[] = [];
  let named: ReadonlySet<string> | undefined;
  for (let n = 0; n + 1 < raw.length; n += 2) {
    const name = raw[n] ?? "";
    const value = raw[n + 1] ?? "";
    if (DROPPED_LENGTHS.has(name.length)) {
      const lower = name.toLowerCase();
      if (lower === "connection" && !/^(keep-alive|close)$/i.test(value)) named = connectionOptions(raw);
      if (HOP_BY_HOP.has(lower) || GUARD_HEADERS.has(lower)) continue;
    }
    kept.push(name, value);
  }
  return named === undefined ? kept : without(kept, named);
}

/** Removes the headers with these names, which must be in lower case. */
export function without(raw: RawHeaders, names: ReadonlySet<string>): string[] {
  return raw.filter((_, n) => !names.has((raw[n - (n % 2)] ?? "").toLowerCase()));
}

/**
 * Moves `Content-Length` to the end. Node decodes a `Content-Disposition` that follows it as UTF-8, which changes the
 * bytes of a file name or throws.
 */
export function lengthLast(raw: RawHeaders): string[] {
  const headers = [...raw];
  const index = headers.findIndex((name, n) => n % 2 === 0 && /^content-length$/i.test(name));
  if (index >= 0) headers.push(...headers.splice(index, 2));
  return headers;
}

/** The names that the `Connection` header declares to be hop-by-hop. */
function connectionOptions(raw: RawHeaders): ReadonlySet<string> {
  const values = raw.filter((_, n) => n % 2 === 1 && raw[n - 1]?.toLowerCase() === "connection");
  const names = values
    .join(",")
    .toLowerCase()
    .split(/[\s,]+/);
  // A client must not be able to have these removed, because they delimit the body or identify the request or sender.
  return new Set(names.filter((name) => !/^(content-length|host|authorization|cookie|idempotency-key)$/.test(name)));
}

/** All values of a header, whose name must be in lower case. */
export function valuesOf(raw: RawHeaders, name: string): readonly string[] {
  return raw.filter((_, n) => n % 2 === 1 && raw[n - 1]?.length === name.length && raw[n - 1]?.toLowerCase() === name);
}

/** Names and values in pairs, the form that Node's `addTrailers` accepts. */
export function inPairs(raw: RawHeaders): [string, string][] {
  return Array.from({ length: raw.length / 2 }, (_, n) => [raw[2 * n] ?? "", raw[2 * n + 1] ?? ""]);
}

/** The headers by their lowercase names, with repeated ones joined. */
export function headersByName(raw: RawHeaders): Record<string, string> {
  const headers: Record<string, string> = Object.create(null);
  for (const [name, value] of inPairs(raw)) {
    const lower = name.toLowerCase();
    headers[lower] = lower in headers ? `${headers[lower]}, ${value}` : value;
  }
  return headers;
}
