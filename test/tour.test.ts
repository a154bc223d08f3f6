/** Each feature once, end to end: the built program, with TLS and a token, on each store. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { labels, onceward } from "./cli/process.ts";
import { drillJson, stubArguments } from "./drill/run.ts";
import { GUARD_CHOICES } from "./support/choices.ts";
import { fetchConsole } from "./support/console-files.ts";
import { PostgresServer } from "./support/postgres-server.ts";
import { MAIN } from "./support/program.ts";
import { untilReady } from "./support/ready.ts";
import { AOF_ALWAYS, RedisServer } from "./support/redis-server.ts";
import { TOKENS, writeCredentials } from "./support/secured.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "./support/sidecar.ts";
import { hasTool } from "./support/tools.ts";
import { sendNow } from "./support/webhook-lab.ts";
import { SENDER_SECRETS } from "./support/webhook-senders.ts";

const folder = freshFolder();
const files = writeCredentials(join(folder.path, "credentials"));
const servers: { remove(): Promise<void> }[] = [];
afterAll(async () => {
  await killAll();
  for (const server of servers) await server.remove();
  folder.remove();
});

/** Each returns the URL of a new store. */
const STORES = {
  embedded: async () => `embedded:${folder.path}/store`,
  async Redis() {
    const redis = await RedisServer.start({ args: AOF_ALWAYS });
    servers.push(redis);
    return redis.url();
  },
  async PostgreSQL() {
    const postgres = await PostgresServer.start();
    servers.push(postgres);
    return postgres.url(await postgres.newDatabase());
  },
};

const SETTINGS = {
  http: { routes: [{ match: { path: "/observed" }, mode: "observe" }, { mode: "guard" }] },
  webhooks: [
    { path: "/hook", scheme: "github", secrets: "env:SECRET" },
    { path: "/inbox", scheme: "github", secrets: "env:SECRET", targets: ["upstream"] },
  ],
  targets: { upstream: { max_attempts: 1 } },
};

for (const [name, openStore] of Object.entries(STORES)) {
  describe.skipIf(name === "PostgreSQL" && !hasTool("postgres"))(`a sidecar on the ${name} store`, () => {
    const observations = join(folder.path, `${name}.log`);
    /** The paths of the requests that the upstream has received. It rejects the first one to /inbox. */
    const received: string[] = [];
    const countOf = (path: string) => received.filter((one) => one === path).length;
    const upstream = createServer(async (request, response) => {
      await text(request);
      const path = request.url ?? "";
      received.push(path);
      response.writeHead(path === "/inbox" && countOf(path) === 1 ? 500 : 200).end(`receipt ${countOf(path)}`);
    });
    let store: string;
    let sidecar: RunningSidecar;

    async function start(): Promise<void> {
      sidecar = await startProcess({
        ONCEWARD_STORE: store,
        ONCEWARD_JOURNAL: "90d",
        ONCEWARD_REDIS_COMMAND_TIMEOUT: "30s",
        ONCEWARD_POSTGRES_TIMEOUT: "30s",
        ONCEWARD_CONFIG: files.write("settings.yaml", JSON.stringify(SETTINGS)),
        ONCEWARD_ACCESS: files.access,
        ONCEWARD_TLS_CERTIFICATE: files.server.good.certificate,
        ONCEWARD_TLS_PRIVATE_KEY: files.server.good.privateKey,
        ONCEWARD_TLS_CLIENT_CA: files.ca,
        ...GUARD_CHOICES,
        ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
        ONCEWARD_HTTP_UPSTREAM: `127.0.0.1:${(upstream.address() as AddressInfo).port}`,
        ONCEWARD_HTTP_OBSERVATIONS: observations,
        SECRET: SENDER_SECRETS.github,
      });
      await untilReady(sidecar.ready.ops);
    }

    const callerEnv = () => ({
      ONCEWARD_ADDRESS: `https://${sidecar.ready.listen}`,
      ONCEWARD_CALLER_CA: files.ca,
      ONCEWARD_TOKEN: TOKENS.root,
    });

    /** Runs a command line whose arguments have no spaces, and returns everything that it printed. */
    async function cli(line: string, stdin = ""): Promise<string> {
      const { stdout, stderr } = await onceward(line.split(" "), { env: callerEnv(), stdin });
      return stdout + stderr;
    }

    async function post(path: string, init: RequestInit): Promise<string> {
      const response = await fetch(`http://${sidecar.ready.http}${path}`, { method: "POST", ...init });
      return `${response.status} ${await response.text()}`;
    }

    function deliver(path: string): Promise<string> {
      const { headers, body } = sendNow("github", { action: "opened" }, "event-1");
      return post(path, { headers, body: new Uint8Array(body) });
    }

    beforeAll(async () => {
      await once(upstream.listen(0, "127.0.0.1"), "listening");
      store = await openStore();
      await start();
    });
    afterAll(async () => {
      await killAll();
      upstream.close().closeAllConnections();
    });

    it("replays a result after SIGKILL", async () => {
      const { token } = labels(await cli("begin order-1 --lease 1h"));
      expect(await cli(`complete order-1 --token ${token} --succeeded --result paid`)).toMatch(/^STORED/);
      sidecar.signal("SIGKILL");
      await sidecar.exited;
      await start();
      expect(await cli("begin order-1")).toMatch(/^REPLAY.*paid/s);
    });

    it("rejects an unknown token", async () => {
      const env = { ...callerEnv(), ONCEWARD_TOKEN: TOKENS.unknown };
      expect(await onceward(["get", "order-1"], { env })).toMatchObject({
        code: 2,
        stderr: expect.stringContaining("token"),
      });
    });

    it("runs a command once, and keeps a stream in order", async () => {
      expect(await cli("run event-1 --payload 1 --stream cart --sequence 1 -- echo first")).toBe("first\n");
      expect(await cli("run event-1 --payload 1 --stream cart --sequence 1 -- echo second")).toMatch(/^first\n/);
      expect(await cli("begin event-3 --stream cart --sequence 3")).toMatch(/^GAP/);
    });

    it("runs a command under a lease", async () => {
      expect(await cli("lease run --resource report -- printenv ONCEWARD_FENCING_TOKEN")).toMatch(/^\d+\n$/);
    });

    it("guards a request, and counts it", async () => {
      const charge = { headers: { authorization: "Bearer a", "idempotency-key": "charge-1" }, body: "100" };
      expect([await post("/pay", charge), await post("/pay", charge)]).toEqual(["200 receipt 1", "200 receipt 1"]);
      const metrics = await (await fetch(`http://${sidecar.ready.ops}/metrics`)).text();
      expect(metrics).toMatch(/^onceward_http_requests_total\{.*"replayed".*\} 1$/m);
    });

    it("observes a duplicate, and reports it", async () => {
      const order = { headers: { authorization: "Bearer a" }, body: "100" };
      expect([await post("/observed", order), await post("/observed", order)]).toEqual([
        "200 receipt 1",
        "200 receipt 2",
      ]);
      await expect.poll(() => cli(`report ${observations}`)).toMatch(/^duplicates +1\b/m);
    });

    it("forwards a webhook once", async () => {
      expect(await deliver("/hook")).toBe("200 receipt 1");
      expect(await deliver("/hook")).toBe("200 This event was already delivered.\n");
    });

    it("dead-letters an inbox event, and redrives it", async () => {
      expect(await deliver("/inbox")).toMatch(/^200/);
      await expect.poll(() => cli("inbox list --state dead")).toContain("the target returned 500");
      expect(await cli("inbox redrive /inbox --reason fixed")).toContain("redrove 1 dead letter");
      await expect.poll(() => countOf("/inbox")).toBe(2);
    });

    it("reconciles an unknown outcome, and erases its result", async () => {
      expect(await cli("begin order-2 -o charge --hold --lease 100ms")).toMatch(/^STARTED/);
      const reconcile = "reconcile - -o charge --key-column id --all-succeeded --result-column receipt";
      const apply = () => cli(`${reconcile} --apply --reason export`, "id,receipt\norder-2,private\n");
      await expect.poll(apply).toContain("Resolved 1 record as succeeded");
      expect(await cli("begin order-2 -o charge")).toMatch(/^REPLAY.*private/s);
      expect(await cli("erase order-2 -o charge --reason request")).toMatch(/^ERASED/);
      expect(await cli("begin order-2 -o charge")).toMatch(/^REPLAY(?!.*private)/s);
    });

    it("amends a finished record, and lists it from the journal", async () => {
      const { token } = labels(await cli("begin po-1 -o payout"));
      await cli(`complete po-1 -o payout --token ${token} --succeeded`);
      expect(await cli(`resolve po-1 -o payout --amend --token ${token} --failed --reason returned`)).toMatch(
        /^RESOLVED/,
      );
      expect(await cli("list -o payout --state failed")).toMatch(/^po-1 +payout +FAILED +AMENDED/m);
    });

    it("writes a backup that another sidecar can merge", async () => {
      const side = name === "embedded" ? `sidecar:https://${sidecar.ready.listen}` : store;
      const backup = `file:${folder.path}/${name}.backup`;
      expect(await cli("run order-3 -o pay -- echo paid")).toBe("paid\n");
      expect(await cli(`copy ${side} ${backup}`)).toMatch(/^records +[1-9]/m);
      const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/${name}-spare` });
      expect((await onceward(["copy", backup, `sidecar:${ready.listen}`, "--merge"])).stdout).toMatch(/^MERGED/);
      const replay = await onceward(["run", "order-3", "-o", "pay", "--address", ready.listen, "--", "echo", "again"]);
      expect(replay.stdout).toBe("paid\n");
    });

    it("serves the console", async () => {
      const { ready } = await startProcess(callerEnv(), [process.execPath, MAIN, "console", "--json"]);
      expect(await fetchConsole(Object(ready).url)).toContain("/assets/main.js");
    });
  });
}

it("the drill finds a service that repeats its effect after a restart", async () => {
  const { code, cases } = await drillJson([...(await stubArguments(folder.path)), "--only", "restart"]);
  expect({ code, cases }).toMatchObject({ code: 1, cases: [{ verdict: "duplicated" }] });
});

it("the demo runs each effect once", async () => {
  const demo = await onceward(["demo", "--act", "once", "--events", "12", "--copies", "1", "--clients", "3"]);
  expect(demo).toMatchObject({ code: 0, stdout: expect.stringContaining("had its effect exactly once") });
});
