/** Drills real services on PostgreSQL and Redis. `DRILL_RUNS=20` repeats the lazy workers. */
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { text } from "node:stream/consumers";
import { beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../docs/followed.ts";
import { reservePort } from "../support/ports.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { ALL, DRILL_MS_MAX, env, folder, follow, pool, redis, sidecar } from "./lab.ts";
import { drillJson } from "./run.ts";

const RUNS = Number(process.env.DRILL_RUNS ?? 1);

const countIn = (table: string) => `psql -XAtc "SELECT count(*) FROM ${table} WHERE order_id = '$DRILL_KEY'"`;

async function drillService(language: "php" | "node", pattern: string, ...more: readonly string[]) {
  const port = await reservePort();
  const start = {
    php: `PHP_CLI_SERVER_WORKERS=4 php -S 127.0.0.1:${port} "${ROOT}/test/drill/service.php"`,
    node: `PORT=${port} "${process.execPath}" "${ROOT}/test/drill/service.ts"`,
  }[language];
  const args = [
    ...[`http://127.0.0.1:${port}/pay`, "-d", '{"order":"{key}","cents":100}', "--count", countIn("drill_payments")],
    ...["--start", `PGPORT=$DRILL_PORT_DB ${start}`, "--dependency", `db=127.0.0.1:${env.PGPORT}`],
    ...(language === "php" && pattern !== "workers" ? ["--dependency", `redis=127.0.0.1:${redis.port}`] : []),
  ];
  return drillJson([...args, "--settle", "4s", ...more], {
    ...env,
    PATTERN: pattern.replace(/ for \d+ s$/, ""),
    LOCK_SECONDS: / for (\d+) s$/.exec(pattern)?.[1] ?? "",
    ONCEWARD_ADDRESS: sidecar.address,
  });
}

describe.concurrent("onceward drill", { timeout: DRILL_MS_MAX }, () => {
  it.each([
    ["keys in memory", "node", "memory", { duplicated: ["restart", "crash"], lost: [] }],
    ["SET NX before the effect", "php", "set-nx", { duplicated: [], lost: ["crash", "lost-reply"] }],
    ["a key that is deleted after an exception", "php", "delete", { duplicated: ["lost-reply"], lost: [] }],
  ] as const)("finds the bug of %s", async (_name, language, pattern, expected) => {
    const { code, scenarios } = await drillService(language, pattern);
    expect({ code, duplicated: scenarios("duplicated"), lost: scenarios("lost") }).toEqual({ code: 1, ...expected });
  });

  it("finds the bug of a lock that expires", async () => {
    const { code, scenarios } = await drillService(
      "php",
      "lock",
      "--settle",
      "60s",
      "--only",
      "retry,crash,lost-reply",
    );
    expect([code, scenarios("duplicated"), scenarios("held")]).toEqual([1, ["crash", "lost-reply"], []]);
  });

  it("does not pass a lock that outlasts --settle, and fails it with --fail-on-held", async () => {
    const args = ["--only", "crash", "--settle", "1s", "--fail-on-held"];
    const { code, summary, scenarios } = await drillService("php", "lock for 120 s", ...args);
    expect([code, scenarios("held"), scenarios("duplicated")]).toEqual([1, ["crash"], []]);
    expect(summary).toMatch(/^FAILED \(--fail-on-held\): no duplicate within 1s .* [1-9] of them after the effect\./);
  });

  it.for(["a file", "SQLite", "a provider"])("finds a duplicate in %s, which has no relay", async (effect, context) => {
    const provider = createServer(({ url = "" }, response) => {
      appendFileSync(join(folder.path, url), "effect\n");
      response.end();
    });
    context.onTestFinished(() => provider.close().closeAllConnections());
    await once(provider.listen(0, "127.0.0.1"), "listening");
    const file = join(folder.path, "payments.db");
    if (effect === "SQLite") {
      using payments = new DatabaseSync(file);
      payments.exec("CREATE TABLE payments (key TEXT)");
    }
    const rows = `sqlite3.connect("${file}", timeout=60).execute("SELECT * FROM payments WHERE key = ?", sys.argv[1:])`;
    const countRows = `python3 -c 'import sqlite3, sys; print(len(${rows}.fetchall()))' $DRILL_KEY`;
    const count = effect === "SQLite" ? countRows : `cat "${folder.path}/$DRILL_KEY" | wc -l`;
    const port = await reservePort();
    const start = `PORT=${port} "${process.execPath}" "${ROOT}/test/drill/unrelayed.ts"`;
    const args = ["--start", start, "--count", count, "--dependency", `redis=127.0.0.1:${redis.port}`];
    const { code, cases } = await drillJson([`http://127.0.0.1:${port}/`, ...args, "--only", "crash"], {
      ...env,
      EFFECT: effect,
      EFFECTS: folder.path,
      PROVIDER: `http://127.0.0.1:${(provider.address() as AddressInfo).port}`,
    });
    const action = "Killed the service before the 2nd request (SET) reached redis (step 2 of 2).";
    expect([code, cases.filter(({ verdict }) => verdict !== "once")]).toMatchObject([
      1,
      [{ verdict: "duplicated", effects: 2, action }],
    ]);
  });

  it("finds the lost payment of four workers that connect lazily", { timeout: RUNS * DRILL_MS_MAX }, async () => {
    for (let number = 1; number <= RUNS; number++) {
      const { cases } = await drillService("php", "workers", "--only", "crash", "--settle", "1s");
      const verdicts = cases.map(({ step, verdict }) => `${step} ${verdict}`);
      expect(verdicts).toEqual(["1 lost", "2 once", "1 once", "2 lost", "null once"]);
    }
  });

  it("credits no case whose fault hit another command than the traced one", async () => {
    const args = ["--count", countIn("unique_payments"), "--only", "lost-reply"];
    await expect(drillService("node", "late ping", ...args)).rejects.toThrow("lost-reply reached none of the 1 steps");
  });

  it("runs the command of the docs in another folder", async () => {
    const project = join(folder.path, "shop");
    mkdirSync(project, { recursive: true });
    symlinkSync(join(ROOT, "examples/drill/count.sh"), join(project, "count-payments.sh"));
    writeFileSync(join(project, "server.js"), `import(${JSON.stringify(join(ROOT, "examples/drill/broken.ts"))});`);
    const output = await follow("own", await reservePort(), project, "--only retry");
    expect(output).toMatch(/^PASSED: .* 1 case\. No crash was tested\.\nstatus 0/m);
  });

  it("finds the bug of GET, effect, SET", async () => {
    const { code, scenarios } = await drillService("php", "get-set");
    // A retry after a disconnect may or may not race with the first request.
    const duplicated = scenarios("duplicated").filter((scenario) => scenario !== "disconnect");
    expect([code, duplicated, scenarios("lost")]).toEqual([1, ["concurrent", "crash", "lost-reply"], []]);
  });

  it("passes a unique key at the target", async () => {
    const { code, cases, scenarios } = await drillService("node", "unique", "--count", countIn("unique_payments"));
    expect([code, scenarios("once")]).toEqual([0, ALL]);
    expect(cases.filter(({ verdict }) => verdict !== "once")).toEqual([]);
    expect(cases.at(-1)).toMatchObject({ scenario: "lost-reply", step: 1, key: expect.any(String), effects: 1 });
  });

  it("reports a step that does not occur again as not reached", async () => {
    const { cases } = await drillService("node", "ping", "--count", countIn("unique_payments"), "--only", "lost-reply");
    expect(cases.map(({ step, verdict }) => `${step} ${verdict}`)).toEqual(
      Array(2).fill(["1 once", "2 not-reached"]).flat(),
    );
  });

  it.each([
    ["a pool's check of an idle connection", "idle ping", 2],
    ["parallel queries that finish in another order", "parallel", 3],
  ])("reaches the step after %s", async (_name, pattern, last) => {
    const { cases } = await drillService(
      "node",
      pattern,
      "--count",
      countIn("unique_payments"),
      "--only",
      "lost-reply",
    );
    expect(cases.filter(({ step }) => step === last).map(({ verdict }) => verdict)).toEqual(["once", "once"]);
  });

  it("reports once with its defaults as held", async () => {
    const { code, scenarios } = await drillService("node", "once", "--only", "retry,concurrent,crash,lost-reply");
    expect([code, scenarios("held"), scenarios("duplicated")]).toEqual([0, ["crash", "lost-reply"], []]);
  });

  it.each([
    ["does not wait for its only write", "unawaited", "crash", /as soon as it had responded/],
    ["returns a 2xx after a database error", "swallow", "lost-reply", /before the 1st request \(INSERT\) reached db/],
  ])("finds the payment that is lost by a service that %s", async (_name, pattern, scenario, action) => {
    const args = ["--count", countIn("unique_payments"), "--only", scenario, "--settle", "1s"];
    const { code, cases } = await drillService("node", pattern, ...args);
    expect([code, cases.at(-1)]).toMatchObject([1, { verdict: "lost", action: expect.stringMatching(action) }]);
  });

  it("finds the work that a service loses after it has responded, and restarts it when it exits", async () => {
    const args = ["--count", countIn("unique_payments"), "--only", "retry,crash,lost-reply"];
    const { notes, scenarios } = await drillService("node", "background", ...args);
    expect([scenarios("lost"), scenarios("once")[0]]).toEqual([["crash", "lost-reply"], "retry"]);
    expect(notes.join()).toContain("was restarted");
  });
});

describe.concurrent("the webhook drill of the docs", { timeout: DRILL_MS_MAX }, () => {
  beforeAll(() => {
    const script = (name: string, command: string) => writeFileSync(join(folder.path, name), command, { mode: 0o755 });
    script("count-events.sh", countIn("events"));
    script("order-status.sh", `psql -XAtc "SELECT id, status FROM orders WHERE id = '$DRILL_KEY'"`);
    writeFileSync(join(folder.path, "secret.txt"), `${SENDER_SECRETS.stripe}\n`);
  });

  async function handle(bug: string, signature: string, body: string): Promise<number> {
    const [, time, mac] = /^t=(\d+),v1=(\w+)$/.exec(signature) ?? [];
    const isSigned = mac === createHmac("sha256", SENDER_SECRETS.stripe).update(`${time}.${body}`).digest("hex");
    const isFresh = Date.now() / 1000 - Number(time) < 300 || bug === "ignores timestamps";
    if (!(isSigned && isFresh) && bug !== "ignores signatures") return 400;
    const { id, order, version, status } = JSON.parse(body);
    await pool.query(
      `WITH fresh AS (INSERT INTO events VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING order_id)
       INSERT INTO orders SELECT order_id, $3, $4 FROM fresh
       ON CONFLICT (id) DO UPDATE SET version = $3, status = $4 WHERE orders.version < $3 OR $5`,
      [id, order, version, status, bug === "applies an old event over a new one"],
    );
    return 200;
  }

  it.each([
    ["is correct", [], /^bad-signature +3 rejected/m],
    ["ignores signatures", ["bad-signature", "stale-signature"], /^bad-signature +3 wrong/m],
    ["ignores timestamps", ["stale-signature"], /replay it later/],
    ["applies an old event over a new one", ["out-of-order"], /order 2, 1\.\n.*"{key}\|paid".*"{key}\|shipped"/],
  ])("judges a handler that %s", async (bug, wrong, explanation) => {
    const server = createServer(async (request, response) => {
      const signature = String(request.headers["stripe-signature"]);
      const status = text(request).then((body) => handle(bug, signature, body));
      response.writeHead(await status.catch(() => 500)).end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const output = await follow("webhook", port, folder.path, "--settle 2s").finally(() => server.close());
    expect(output.match(/^[\w-]+(?=: wrong$)/gm) ?? []).toEqual(wrong);
    expect(output).toMatch(explanation);
    expect(output).toContain(`status ${wrong.length > 0 ? 1 : 0}`);
  });
});
