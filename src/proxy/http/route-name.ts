import type { HttpRoute } from "../../config/http-routes.ts";

/** A word in a path: letters with separators and at most one final digit (`oauth2`), or a version (`v1`, `v2.1`). */
const WORD = /^(?:[a-z]+(?:[._~-][a-z]+)*\d?|v\d+(?:\.\d+)*)$/i;
/** A longer segment counts as an id, even if it has no digit. */
const WORD_LENGTH_MAX = 32;
/** Matches an API version such as `v1`, `v1beta1`, `v2alpha` or `v1p1beta1`. */
const VERSION = /^v\d+(?:(?:p\d+)?-?(?:alpha|beta)\d*)?$/i;
/** Matches an abbreviation such as `b2b` or `p2p`. */
const ABBREVIATION = /^[a-z]2[a-z]$/i;
/**
 * A longer segment always becomes `{id}`. The limit allows for a gRPC service name, and keeps route names short enough
 * for the log that observe mode writes.
 */
const SEGMENT_LENGTH_MAX = 80;
/** The number of segments that are kept. Any further ones become one `*`. */
const PARTS_MAX = 12;

/**
 * Names a request by its method and path, with `{id}` in place of numbers and ids: `POST /orders/{id}/refunds`. If the
 * route's configured path has no wildcard, that path is used.
 */
export function routeName(method: string, path: string, { path: pattern }: Pick<HttpRoute, "path">): string {
  return `${method} ${pattern.endsWith("*") ? maskIds(path) : pattern}`;
}

/** Replaces each segment that is not a word with `{id}`. The result has a bounded length. */
export function maskIds(path: string): string {
  const parts = path.replace(/\/+$/, "").split("/").slice(1);
  const named = parts.slice(0, PARTS_MAX).map(segmentName);
  return `/${[...named, ...(parts.length > PARTS_MAX ? ["*"] : [])].join("/")}`;
}

/** Keeps a custom method after a colon: `12:cancel` becomes `{id}:cancel`. */
function segmentName(segment: string): string {
  if (segment.length > SEGMENT_LENGTH_MAX) return "{id}";
  const [, resource = segment, method] = /^([^:]+):([^:]+)$/.exec(segment) ?? [];
  const name = isWord(resource) || isVersionedName(resource) ? resource : "{id}";
  if (method === undefined) return name;
  return isWord(method) ? `${name}:${method}` : "{id}";
}

function isWord(part: string): boolean {
  return part.length <= WORD_LENGTH_MAX && (WORD.test(part) || VERSION.test(part) || ABBREVIATION.test(part));
}

/** Matches a name such as `shop.v1.OrderService`. */
function isVersionedName(segment: string): boolean {
  const parts = segment.split(".");
  return parts.some((part) => VERSION.test(part)) && parts.every(isWord);
}
