import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Agent, createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { type Sidecar, startSidecar } from "../../../src/app/sidecar.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import { openLogger } from "../../../src/telemetry/logger.ts";
import { onceward } from "../../cli/process.ts";
import { freshFolder } from "../../support/sidecar.ts";

interface Order {
  readonly number: number;
  readonly amount: string;
  /** What the service answers to each request with this order, in turn. */
  readonly answers: readonly number[];
}

/** A small shop: answers each order as the order says, and keeps what it was sent. */
async function startShop() {
  const seen: { head: Pick<IncomingMessage, "method" | "url" | "rawHeaders">; body: string }[] = [];
  const times = new Map<string, number>();
  const server = createServer(async (incoming, response) => {
    const pieces: Buffer[] = [];
    for await (const piece of incoming) pieces.push(piece);
    const body = Buffer.concat(pieces).toString();
    const { method, url, rawHeaders } = incoming;
    seen.push({ head: { method, url, rawHeaders }, body });
    const time = times.get(body) ?? 0;
    times.set(body, time + 1);
    const [, answers = "201"] = /"answers":\[([\d,]+)\]/.exec(body) ?? [];
    response.writeHead(Number(answers.split(",")[time] ?? 201), { "x-shop": "yes" }).end(`answer ${time}`);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return { address: `127.0.0.1:${port}`, seen, stop: () => server.close().closeAllConnections() };
}

const folder = freshFolder();
const agent = new Agent({ keepAlive: true, maxSockets: 32 });
let shop: Awaited<ReturnType<typeof startShop>>;
let sidecar: Sidecar | undefined;
const logged: string[] = [];
beforeAll(async () => {
  shop = await startShop();
});
afterEach(async () => {
  await sidecar?.stop();
  sidecar = undefined;
});
afterAll(() => {
  agent.destroy();
  shop.stop();
  folder.remove();
});

/** Observes whatever is sent to the shop. */
async function observe(log: string, route = "mode: observe"): Promise<string> {
  const file = join(folder.path, "onceward.yaml");
  writeFileSync(file, `http:\n  routes:\n    - { ${route} }\n`);
  const environment = {
    ...{ ONCEWARD_CONFIG: file, ONCEWARD_STORE: `embedded:${join(folder.path, "store")}` },
    ...{ ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_LISTEN: "127.0.0.1:0" },
    ...{ ONCEWARD_HTTP_UPSTREAM: shop.address, ONCEWARD_HTTP_OBSERVATIONS: log },
  };
  const logger = openLogger({ level: "info", out: { write: (line: string) => void logged.push(line) } });
  sidecar = await startSidecar(loadSettings(environment, parseYaml).settings, { logger });
  return sidecar.http ?? "";
}

interface Sent {
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
}

function post(address: string, { path = "/v1/orders", headers = {}, body }: Sent) {
  const [host, port] = address.split(":");
  return new Promise<{ status: number | undefined; text: string }>((resolve, reject) => {
    const given = { "content-type": "application/json", authorization: "Bearer shop", ...headers };
    const outgoing = request({ agent, host, port, path, method: "POST", headers: given }, async (answer) => {
      const pieces: Buffer[] = [];
      for await (const piece of answer) pieces.push(piece);
      resolve({ status: answer.statusCode, text: Buffer.concat(pieces).toString() });
    });
    outgoing.on("error", reject).end(body);
  });
}

/** Sends each, some at a time. */
async function postAll(address: string, orders: readonly Order[]): Promise<void> {
  const rest = orders.values();
  const work = async () => {
    for (const order of rest) await post(address, { body: JSON.stringify(order) });
  };
  await Promise.all(Array.from({ length: 32 }, work));
}

describe("mode: observe", () => {
  it("finds 137 duplicates in 10 000 requests, the 41 that succeeded twice, and what they were worth", async () => {
    const log = join(folder.path, "observed.log");
    const address = await observe(log, "mode: observe, amount: json:/amount, currency: EUR");
    const answersOf = (number: number) => (number < 41 ? [201, 201] : number < 90 ? [422, 422] : [429, 201]);
    const orders = Array.from({ length: 10_000 - 137 }, (_, number): Order => {
      return { number, amount: "0.10", answers: answersOf(number) };
    });
    await postAll(address, orders);
    await postAll(address, orders.slice(0, 137));
    await sidecar?.stop();

    const { code, stdout, stderr } = await onceward(["report", "--json", log]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(JSON.parse(stdout)).toMatchObject({
      ...{ requests: 10_000, duplicates: 137, succeededTwice: 41, perhapsTwice: 0 },
      atStake: [{ currency: "EUR", amount: "4.10" }],
      settings: {
        http: { routes: [{ match: { methods: ["POST"], path: "/v1/orders" }, mode: "guard" }] },
      },
    });
    expect(readFileSync(log, "utf8")).not.toMatch(/Bearer|shop|number/);
  });

  it("is set up as the manual says", () => {
    const manual = readFileSync(new URL("../../../docs/reference/guard.md", import.meta.url), "utf8");
    const [, yaml = ""] = /<!-- tried: observe -->\n```yaml\n([\s\S]*?)```/.exec(manual) ?? [];
    const file = join(folder.path, "manual.yaml");
    writeFileSync(file, yaml);
    const { settings } = loadSettings({ ONCEWARD_CONFIG: file }, parseYaml);
    expect(settings.http.routes[0]).toMatchObject({ mode: "observe", amount: { names: ["amount"] } });
    expect(settings.http_observations).toBe("./observed.log");
  });

  it("hands on each request and each answer as they are", async () => {
    const address = await observe(join(folder.path, "unchanged.log"));
    const headers = { Host: shop.address, "Idempotency-Key": '"k"', "X-Odd": "a, b" };
    const sent = { path: "/v1/orders?a=%20b", headers, body: "{ odd" };
    shop.seen.length = 0;
    const [direct, observed] = [await post(shop.address, sent), await post(address, sent)];
    // Only the connection is another one.
    const headersOf = (n: number) =>
      shop.seen[n]?.head.rawHeaders.filter((text) => !/^(connection|keep-alive)$/i.test(text)).sort();
    expect([observed.status, direct.text, observed.text]).toEqual([direct.status, "answer 0", "answer 1"]);
    expect(shop.seen[1]).toMatchObject({ head: { method: "POST", url: sent.path }, body: sent.body });
    expect(headersOf(1)).toEqual(headersOf(0));
  });

  it("changes no request while its file cannot be written, and says so once", async () => {
    const log = join(folder.path, "missing", "observed.log");
    logged.length = 0;
    const address = await observe(log);
    for (const body of ["1", "2", "3"]) expect(await post(address, { body })).toMatchObject({ status: 201 });
    await sidecar?.stop();
    expect(existsSync(log)).toBe(false);
    expect(logged.filter((line) => line.includes("cannot write the observation log"))).toHaveLength(1);
  });

  it("says of a retry what a guard would need to know: its key, its token, how it ended", async () => {
    const log = join(folder.path, "facts.log");
    const address = await observe(log);
    const jwt = (subject: string) => {
      const part = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
      return `Bearer ${part({ alg: "RS256" })}.${part({ sub: subject, exp: 2_000_000 })}.c2lnbmF0dXJl`;
    };
    const headers = { "idempotency-key": "order-1" };
    await post(address, { body: "{}", headers: { ...headers, authorization: jwt("first") } });
    await post(address, { body: "{}", headers: { ...headers, authorization: jwt("second") } });
    await sidecar?.stop();
    const { stdout } = await onceward(["report", "--json", log]);
    expect(JSON.parse(stdout)).toMatchObject({ withKey: 2, duplicates: 0, otherScope: 1, expiringScope: 2 });
  });
});
