/** Which route serves a path in another letter case, which Express sends to the same handler. */
import type { IncomingMessage } from "node:http";
import { expect, it } from "vitest";
import { readHttp } from "../../../src/config/http-routes.ts";
import { isGuarded, routeToServe } from "../../../src/proxy/guard/route.ts";

const BODY_KEY = { key: "json:/id" };
const problems: string[] = [];
const { routes } = readHttp(
  {
    routes: [
      { match: { path: "/uploads/*" }, mode: "off" },
      { match: { path: "/orders" }, ...BODY_KEY },
      { match: { path: "/carts/{id}", methods: ["PUT"] }, ...BODY_KEY },
      { match: { path: "/api/refunds" }, required: true },
      { match: { path: "/ORDERS" }, mode: "off" },
      { match: { path: "/api/*" }, mode: "off" },
    ],
  },
  problems,
);

it.each([
  ["POST /Orders?page=1", {}, "/orders"],
  ["PUT /Carts/7", {}, "/carts/{id}"],
  ["POST /api/Refunds", {}, "/api/refunds"],
  ["POST /Uploads/a", {}, undefined],
  ["POST /ORDERS", {}, undefined],
  ["GET /Orders", {}, undefined],
  // The default route has records of such requests.
  ["POST /Orders", { "idempotency-key": "k" }, "/*"],
])("%s with %j is guarded by %s", (line, headers, path) => {
  expect(problems).toEqual([]);
  const [method, url] = line.split(" ");
  const request = { method, url, headers } as IncomingMessage;
  const route = routeToServe(routes, request);
  expect(isGuarded(route, request) ? route?.path : undefined).toBe(path);
});
