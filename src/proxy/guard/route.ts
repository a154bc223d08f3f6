import type { IncomingMessage } from "node:http";
import type { HttpRoute } from "../../config/http-routes.ts";

/** The first route that matches a request; undefined = it passes. */
export function findRoute(
  routes: readonly HttpRoute[],
  { method = "", url = "" }: IncomingMessage,
): HttpRoute | undefined {
  if (!routes.some(({ methods }) => methods.includes(method))) return undefined;
  const path = pathOf(url);
  return routes.find((route) => route.methods.includes(method) && patternOf(route).test(path));
}

/** Whether a request of this route is one that the guard has to look at. */
export function isGuarded(route: HttpRoute | undefined, { headers }: IncomingMessage): boolean {
  if (route?.mode !== "guard") return false;
  return route.required || route.key.kind !== "header" || headers[route.key.names[0] ?? ""] !== undefined;
}

/**
 * Name of the records of a route: where it has none, the method, as in the middlewares of the clients. The path is in
 * the fingerprint: if it were part of the name, requests would run again after a change of the route.
 */
export function operationOf({ operation }: Pick<HttpRoute, "operation">, method = "POST"): string {
  return operation === "" ? method : operation;
}

/** The path of a request's target, which may be a whole URL, without its query. */
function pathOf(url: string): string {
  const [path = ""] = url.replace(/^https?:\/\/[^/?#]*/i, "").split(/[?#]/, 1);
  if (path === "") return "/";
  return /%|\/\/|\/\./.test(path) ? plainPath(path) : path;
}

/** The path as services read it: without needless escapes, empty segments and dots. An escaped slash is none. */
function plainPath(path: string): string {
  const decoded = path.replace(/%(?!2f)[0-9a-f]{2}/gi, (code) =>
    String.fromCharCode(Number.parseInt(code.slice(1), 16)),
  );
  const parts: string[] = [];
  for (const part of decoded.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  return `/${parts.join("/")}`;
}

const patterns = new WeakMap<HttpRoute, RegExp>();

function patternOf(route: HttpRoute): RegExp {
  const known = patterns.get(route);
  if (known !== undefined) return known;
  const source = route.path
    .split(/(\{\w+\}|\*$)/)
    .map((part, n) => (n % 2 === 0 ? RegExp.escape(part) : part === "*" ? ".*" : "[^/]+"));
  const pattern = new RegExp(`^${source.join("")}/?$`);
  patterns.set(route, pattern);
  return pattern;
}
