/** Drills a shop against a stand-in for a payment provider, which honours idempotency keys. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { afterAll } from "vitest";
import { reservePort } from "../support/ports.ts";
import { env, sidecar } from "./lab.ts";
import { drillJson } from "./run.ts";

export const NODE_SHOP = `"${process.execPath}" "${import.meta.dirname}/shop.ts"`;

/** By order, without the refunded ones. */
const charges = new Map<string, number>();
const keys = new Set<unknown>();
const provider = createServer(async (request, response) => {
  const order = await text(request).catch(() => "");
  const key = request.headers["idempotency-key"];
  if (request.url === "/charges" && !keys.has(key)) charges.set(order, (charges.get(order) ?? 0) + 1);
  if (request.url === "/refunds") charges.delete(order);
  if (key !== undefined) keys.add(key);
  response.end(String(charges.get(order) ?? 0));
});
await once(provider.listen(0, "127.0.0.1"), "listening");
afterAll(() => provider.close().closeAllConnections());
const address = `127.0.0.1:${(provider.address() as AddressInfo).port}`;

/** The routes under /db/ write to PostgreSQL, and the others call the provider. Those under /orders/ do both. */
export async function drillShop(start: string, path: string, only: string, settle = "120s") {
  const port = await reservePort();
  const dependency = path.startsWith("/db/") ? `db=127.0.0.1:${env.PGPORT}` : `provider=${address}`;
  const count = /^\/(db|orders)\//.test(path)
    ? `"${import.meta.dirname}/../../examples/drill/count.sh"`
    : `curl --silent --noproxy '*' --data "$DRILL_KEY" http://${address}/count`;
  const args = ["--start", start, "--dependency", dependency, "--count", count, "--only", only, "--settle", settle];
  const variables = { ...env, PORT: String(port), ONCEWARD_ADDRESS: sidecar.address };
  const result = await drillJson([`http://127.0.0.1:${port}${path}`, "-d", '{"order":"{key}"}', ...args], variables);
  const findings = result.cases.filter(({ verdict }) => verdict !== "once");
  return { ...result, findings: findings.map(({ verdict, action }) => `${verdict}: ${action}`) };
}
