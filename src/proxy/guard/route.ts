import type { IncomingMessage } from "node:http";
import type { HttpRoute } from "../../config/http-routes.ts";

type RequestLine = Pick<IncomingMessage, "method" | "url">;

/** The first route that matches a request; undefined if none does, so that it is forwarded without deduplication. */
export function findRoute(routes: readonly HttpRoute[], { method = "", url = "" }: RequestLine): HttpRoute | undefined {
  if (method !== "DELETE" && !routes.some(({ methods }) => methods.includes(method))) return undefined;
  const path = pathOf(url);
  const found = routes.find((route) => route.methods.includes(method) && patternOf(route).test(path));
  return found ?? (method === "DELETE" ? stripeDeleteRoute(routes, path) : undefined);
}

/**
 * Like {@link findRoute}, but a request that would pass unguarded is matched again without regard to letter case, as
 * Express routes it. Such a request has no record otherwise, so no address changes.
 */
export function routeToServe(routes: readonly HttpRoute[], request: IncomingMessage): HttpRoute | undefined {
  const exact = findRoute(routes, request);
  // A route without a wildcard names this spelling, so it decides.
  if (isGuarded(exact, request) || exact?.path.endsWith("*") === false) return exact;
  const { method = "", url = "" } = request;
  const similar = routes.find((route) => route.methods.includes(method) && patternOf(route, "i").test(pathOf(url)));
  return isGuarded(similar, request) ? similar : exact;
}

/**
 * Lets a route with the `stripe` preset and the default methods also match DELETE. Stripe's SDKs send a key with DELETE
 * under /v2 but not under /v1, so the key is optional. This applies only if no route that lists DELETE matches, because
 * the existing records of such a route must keep their addresses.
 */
function stripeDeleteRoute(routes: readonly HttpRoute[], path: string): HttpRoute | undefined {
  const found = routes
    .filter((route) => route.hasDefaultMethods && patternOf(route).test(path))
    .find(({ preset, mode }) => preset === "stripe" || mode !== "guard");
  return found?.preset === "stripe" ? { ...found, required: false } : undefined;
}

/**
 * The route that decides the format of a request's errors. If no route matches the method, the path alone decides,
 * because an SDK expects the same error format for GET and other methods.
 */
export function findRouteForErrors(routes: readonly HttpRoute[], request: RequestLine): HttpRoute | undefined {
  const path = pathOf(request.url ?? "");
  return findRoute(routes, request) ?? routes.find((route) => patternOf(route).test(path));
}

/** If the request is a CORS preflight for a guarded route, the name of that route's key header. */
export function preflightKeyHeader(routes: readonly HttpRoute[], request: IncomingMessage): string | undefined {
  if (request.method !== "OPTIONS") return undefined;
  const route = findRoute(routes, { method: request.headers["access-control-request-method"], url: request.url });
  return route?.mode === "guard" && route.key.kind === "header" ? route.key.names[0] : undefined;
}

/** True if the route is guarded, and the request has a key, may have one in its body, or is required to have one. */
export function isGuarded(route: HttpRoute | undefined, { headers }: IncomingMessage): boolean {
  if (route?.mode !== "guard") return false;
  return route.required || route.key.kind !== "header" || headers[route.key.names[0] ?? ""] !== undefined;
}

/**
 * The operation in the addresses of a route's records. It defaults to the HTTP method, as in the client libraries'
 * middlewares. The path is part of the fingerprint and not of the address. Otherwise editing a route's path would
 * change its addresses, and retries would run again.
 */
export function operationOf({ operation }: Pick<HttpRoute, "operation">, method = "POST"): string {
  return operation === "" ? method : operation;
}

/** The path of a request's target, which may be a whole URL, without its query. */
function pathOf(url: string): string {
  if (url.startsWith("/") && !/[?#%]|\/[/.]/.test(url)) return url;
  const [path = ""] = url.replace(/^https?:\/\/[^/?#]*/i, "").split(/[?#]/, 1);
  if (path === "") return "/";
  return /%|\/\/|\/\./.test(path) ? plainPath(path) : path;
}

/** Normalizes a path as frameworks do: decodes escapes, except for a slash, and resolves empty and dot segments. */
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

/** By the flags of the expression. */
const patterns = { "": new WeakMap<HttpRoute, RegExp>(), i: new WeakMap<HttpRoute, RegExp>() };

function patternOf(route: HttpRoute, flags: keyof typeof patterns = ""): RegExp {
  const known = patterns[flags].get(route);
  if (known !== undefined) return known;
  const source = route.path
    .split(/(\{\w+\}|\*$)/)
    .map((part, n) => (n % 2 === 0 ? RegExp.escape(part) : part === "*" ? ".*" : "[^/]+"));
  const pattern = new RegExp(`^${source.join("")}/?$`, flags);
  patterns[flags].set(route, pattern);
  return pattern;
}
