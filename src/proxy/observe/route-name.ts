import type { HttpRoute } from "../../config/http-routes.ts";

/** Words of a path: letters, in parts, a single digit behind them (`oauth2`), or a version (`v1`, `v2.1`). */
const WORD = /^(?:[a-z]+(?:[._~-][a-z]+)*\d?|v\d+(?:\.\d+)*)$/i;
/** Longer texts without a break are ids that happen to have no digit. */
const WORD_LENGTH_MAX = 32;
/** Parts of a path that are told apart; what follows is one. */
const PARTS_MAX = 12;

/**
 * Names a request by its method and path, with `{id}` in place of numbers and ids: `POST /orders/{id}/refunds`. A route
 * that names its path in the settings is called so.
 */
export function routeName(method: string, path: string, { path: pattern }: Pick<HttpRoute, "path">): string {
  if (!pattern.endsWith("*")) return `${method} ${pattern}`;
  const parts = path.replace(/\/+$/, "").split("/").slice(1);
  const named = parts.slice(0, PARTS_MAX).map((part) => (isWord(part) ? part : "{id}"));
  return `${method} /${[...named, ...(parts.length > PARTS_MAX ? ["*"] : [])].join("/")}`;
}

function isWord(part: string): boolean {
  return part.length <= WORD_LENGTH_MAX && WORD.test(part);
}
