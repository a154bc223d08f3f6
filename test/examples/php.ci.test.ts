import { execFileSync } from "node:child_process";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import pg from "pg";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { openOnceward, SCHEMA } from "../../clients/typescript/src/index.ts";
import { DATABASE, type RunningDatabase, startDatabase } from "../support/database.ts";
import { endLease } from "../support/end-lease.ts";
import { eventually } from "../support/eventually.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";

const POLL = { timeout: 60_000 };
const folder = freshFolder();
let database: RunningDatabase;
let pool: pg.Pool;
let [sidecar, web, endpoint] = ["", "", ""];

/** What becomes of each call to the sidecar: `lose` executes it and drops the response. */
let fateOf: (rpc: string) => "pass" | "drop" | "lose";
const relay = createServer(async (request, response) => {
  const fate = fateOf(request.url?.split("/").pop() ?? "");
  if (fate === "drop") return response.destroy();
  const init = { method: "POST", headers: { "content-type": "application/json" }, body: await text(request) };
  const forwarded = await fetch(`http://${web}${request.url}`, init);
  const body = await forwarded.text();
  return fate === "lose" ? response.destroy() : response.writeHead(forwarded.status).end(body);
});

beforeAll(async () => {
  database = await startDatabase("postgres");
  pool = new pg.Pool({ host: database.place.path, user: "test", database: DATABASE });
  await pool.query(`${SCHEMA}; CREATE TABLE payments (id SERIAL, cents INT CHECK (cents > 0))`);
  const { ready } = await startProcess({
    ONCEWARD_STORE: `embedded:${folder.path}/store`,
    ONCEWARD_WEB_LISTEN: "127.0.0.1:0",
  });
  [sidecar, web] = [ready.listen, ready.web ?? ""];
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  const env = {
    ONCEWARD_URL: `http://127.0.0.1:${(relay.address() as AddressInfo).port}`,
    DATABASE: `pgsql:host=${database.place.path};dbname=${DATABASE};user=test`,
    LEASE_MS: "600000",
    PATH: process.env.PATH ?? "",
  };
  const php = spawnSidecar(env, ["php", "-S", "127.0.0.1:0", "examples/php/pay.php"]);
  await eventually(() => php.stderr().includes("started"));
  endpoint = /http:\/\/[\d.:]+/.exec(php.stderr())?.[0] ?? "";
});
beforeEach(async () => {
  fateOf = () => "pass";
  await pool.query("TRUNCATE payments RESTART IDENTITY");
});
afterAll(async () => {
  relay.close();
  await killAll();
  await pool?.end();
  await database?.stop();
  folder.remove();
});

async function pay(key: string, cents: number) {
  const init = { method: "POST", headers: { "idempotency-key": key }, body: JSON.stringify({ cents }) };
  const response = await fetch(endpoint, init);
  return `${response.status} ${await response.text()}`;
}
const rows = async () => (await pool.query("SELECT 1 FROM payments")).rowCount;
const RECEIPT = '200 {"receipt":1}';

/** As if the record's tombstone had expired. */
function forget(key: string) {
  const body = JSON.stringify({ address: { operation: "pay", key: `user-1:${key}` } });
  const init = { method: "POST", headers: { "content-type": "application/json" }, body };
  return fetch(`http://${web}/onceward.v1.AdminService/Forget`, init);
}

it("follows PSR-12", () => {
  expect(execFileSync("phpcs", ["--standard=PSR12", "examples/php"], { encoding: "utf8" })).toBe("");
});

it("pays once when the first response to each call is lost", async () => {
  const seen = new Set<string>();
  fateOf = (rpc) => (seen.size < seen.add(rpc).size ? "lose" : "pass");
  expect([await pay("lost", 100), await pay("lost", 100)]).toEqual([RECEIPT, RECEIPT]);
  expect(await rows()).toBe(1);
});

it("finds the effect's row after a Complete that never arrived", async () => {
  fateOf = (rpc) => (rpc === "Complete" ? "drop" : "pass");
  expect(await pay("crash", 100)).toBe(RECEIPT);
  fateOf = () => "pass";
  await endLease(sidecar, { operation: "pay", key: "user-1:crash" });
  await expect.poll(() => pay("crash", 100), POLL).toBe(RECEIPT);
  expect(await rows()).toBe(1);
});

it("rejects a different request, also after the record has expired", async () => {
  await pay("reused", 100);
  expect(await pay("reused", 999)).toMatch(/^422/);
  expect((await forget("reused")).status).toBe(200);
  expect(await pay("reused", 999)).toMatch(/^422/);
  expect(await pay("reused", 100)).toBe(RECEIPT);
  expect(await rows()).toBe(1);
});

it("writes rows that a client library understands", async () => {
  await pay("shared", 100);
  await forget("shared");
  const client = openOnceward({ address: sidecar });
  const call = (fingerprint: string) =>
    client.once("pay", "user-1:shared", (attempt) => attempt.inTx(pool, () => ({ receipt: -1 })), {
      repeatable: true,
      fingerprint,
    });
  await expect(call('{"cents":999}')).rejects.toThrow(/different request/);
  expect(await call('{"cents":100}')).toEqual({ receipt: 1 });
  await client.close();
});

it("replays a permanent failure", async () => {
  const declined = '402 {"detail":"The card was declined."}';
  expect([await pay("declined", 20_000), await pay("declined", 20_000)]).toEqual([declined, declined]);
  await forget("declined");
  expect(await pay("declined", 20_000)).toBe(declined);
});

it("runs again after a rollback", async () => {
  await pool.query("ALTER TABLE payments RENAME TO moved");
  expect(await pay("rollback", 100)).toMatch(/^500/);
  await pool.query("ALTER TABLE moved RENAME TO payments");
  await expect.poll(() => pay("rollback", 100), POLL).toBe(RECEIPT);
});

it("pays nothing while the sidecar is unavailable", async () => {
  fateOf = () => "drop";
  expect(await pay("down", 100)).toMatch(/^503/);
  expect(await rows()).toBe(0);
});
