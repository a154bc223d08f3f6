/** A setup that does not work is never a pass, and no process outlives the drill. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, connect, createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeEach, describe, expect, it, vi } from "vitest";
import { type DrillOptions, readPlan } from "../../src/cli/commands/drill/options.ts";
import { drillReport } from "../../src/cli/commands/drill/report.ts";
import { SENDERS } from "../../src/config/webhook-senders.ts";
import { runDrill } from "../../src/drill/drill.ts";
import { Harness } from "../../src/drill/harness.ts";
import { ProcessTree } from "../../src/drill/process-tree.ts";
import { changeBody, sendCopy } from "../../src/drill/request.ts";
import { RUN_SCENARIO } from "../../src/drill/scenarios.ts";
import { readClaim } from "../../src/proxy/webhooks/schemes.ts";
import { onceward } from "../cli/process.ts";
import { authority } from "../support/certificates.ts";
import { eventually } from "../support/eventually.ts";
import { needsLinux } from "../support/linux.ts";
import { reservePort } from "../support/ports.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, spawnSidecar } from "../support/sidecar.ts";
import { SENDER_SECRETS, sendAs } from "../support/webhook-senders.ts";
import { drillJson, STUB, stubArguments } from "./run.ts";

const POLL = { timeout: 60_000 };
const NEVER = new AbortController().signal;
const folder = freshFolder();
const HOSTILE = `\u001b]0;title\u0007\u009b2J$(touch ${folder.path}/ran)`;
const COUNT = `cat "${folder.path}/$DRILL_KEY" 2>/dev/null | wc -l`;
const DEFAULTS: DrillOptions = { request: "POST", count: COUNT, settle: 1, timeout: 60_000, startTimeout: 60_000 };

/** By query string. */
const received = new Map<string, { headers: IncomingHttpHeaders; body: Buffer }>();
let isLimited = false;
/** Has an effect for every request to /pay, and never responds at /hang. */
const server = createServer(async (request, response) => {
  const [path, query = ""] = (request.url ?? "").split("?");
  received.set(query, { headers: request.headers, body: await buffer(request).catch(() => Buffer.alloc(0)) });
  if (query === "limited" && isLimited) return void response.writeHead(429).end();
  if (path === "/problem") return void response.writeHead(400).end(`${"Explanation. ".repeat(30)}Send a token.`);
  if (path === "/pay") appendFileSync(join(folder.path, String(request.headers["idempotency-key"])), "effect\n");
  if (path !== "/hang") response.writeHead(path === "/pay" ? 200 : 404).end(HOSTILE);
});
await once(server.listen(0, "127.0.0.1"), "listening");
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
const PAY = `http://${address}/pay`;
afterAll(async () => {
  server.close().closeAllConnections();
  await killAll();
  folder.remove();
});

const planOf = (url: string, options: Partial<DrillOptions>) => readPlan(url, { ...DEFAULTS, ...options });
const drill = async (url: string, options: Partial<DrillOptions>) =>
  runDrill(await planOf(url, options), NEVER, () => {});
const unusedUrl = async () => `http://127.0.0.1:${await reservePort()}/`;

describe("the options", () => {
  // Only the plan is read, so nothing is sent to these addresses.
  it.each<[string, Partial<DrillOptions>, RegExp]>([
    ["127.0.0.1:3000/pay", {}, /the URL must be like/],
    ["http://{key}.invalid/", { allowRemote: true }, /only in its path or query/],
    ["http://127.0.0.1.invalid/", {}, /is not loopback.*--allow-remote/],
    [PAY, { start: "true", dependency: ["db=db.invalid:5432"] }, /db.invalid is not loopback/],
    [PAY, { start: "true", dependency: ["127.0.0.1:5432"] }, /must be NAME=HOST:PORT/],
    [PAY, { start: "true", dependency: [`a-b=${address}`, `A_B=${address}`] }, /share DRILL_PORT_A_B/],
    [PAY, { dependency: [`db=${address}`] }, /--dependency needs --start/],
    [PAY, { only: ["crash"] }, /crash needs --start/],
    [PAY, { data: ["{}", "{}"] }, /add --state/],
    [PAY, { data: ["{}"], state: "true" }, /needs 2 to 4 events/],
    [PAY, { data: ["order=1"] }, /not valid JSON.*Content-Type/],
    [PAY, { data: [`@${folder.path}/none`] }, /there is no such file/],
    [PAY, { header: ["A: b\r\nC: d"] }, /-H number 1 must be/],
    [PAY, { header: ["Idempotency-Key: fixed"] }, /has no \{key\}/],
    [PAY, { webhook: "stripe" }, /--secret-file together/],
  ])("are rejected: %s %j", async (url, options, message) => {
    await expect(planOf(url, options)).rejects.toThrow(message);
  });
});

describe("a request", () => {
  async function sent(name: string, options: Partial<DrillOptions>, event = 0) {
    const { request } = await planOf(`${PAY}?${name}-{key}`, options);
    await sendCopy(request, { key: "k", event }, POLL.timeout, NEVER);
    return received.get(`${name}-k`)!;
  }

  it("has the default key header only if no other header has the key", async () => {
    const stream = { data: ["{}", "{}"], state: "true" };
    expect((await sent("default", stream, 1)).headers["idempotency-key"]).toBe("k-2");
    const { headers } = await sent("own", { ...stream, header: ["X-Id: {key}/{event}"] }, 1);
    expect([headers["x-id"], headers["idempotency-key"]]).toEqual(["k/2", undefined]);
  });

  it("has a JSON file as UTF-8, and any other file byte for byte", async () => {
    const path = join(folder.path, "body");
    writeFileSync(path, '\ufeff{"für":"{key}"}', "utf16le");
    expect(String((await sent("json", { data: [`@${path}`] })).body)).toBe('{"für":"k"}');
    writeFileSync(path, "\xff\0{key}\r\n", "latin1");
    const { body } = await sent("binary", { data: [`@${path}`], header: ["Content-Type: application/pdf"] });
    expect(body.toString("latin1")).toBe("\xff\0k\r\n");
  });

  it.each(["standard", "stripe", "github", "shopify", "slack", "paddle"] as const)(
    "is signed as by %s",
    async (scheme) => {
      const secretFile = join(folder.path, scheme);
      writeFileSync(secretFile, SENDER_SECRETS[scheme]);
      const delivery = await sent(scheme, { webhook: scheme, secretFile, data: ['{"id":"{key}"}'] });
      const claim = readClaim(SENDERS[scheme].layout, delivery, "");
      const at = "time" in claim ? Number(claim.time) : 0;
      expect(delivery.headers).toMatchObject(sendAs(scheme, { body: '{"id":"k"}', id: "k", at }).headers);
    },
  );

  it.each([
    ['{"cents":199,"id":"a\\"1"}', '{"cents":198,"id":"a\\"1"}'],
    ['{"id":"{key}-1"}', '{"drill":1,"id":"{key}-1"}'],
    ["{}", '{"drill":1}'],
    ["cents=100&id={key}-1", "cents=101&id={key}-1"],
    ["id={key}", "id={key}&drill=1"],
  ])("changes the body %s", (body, changed) => {
    expect(changeBody(body)).toBe(changed);
  });
});

describe.concurrent("a broken setup stops the drill", () => {
  const ordering = { data: ["{}", "{}"], only: ["out-of-order"] } as const;
  it.each<[string, Partial<DrillOptions>, RegExp]>([
    ["a count that fails", { count: "echo 0; echo denied >&2; exit 3" }, /failed with status 3\n[\s\S]*denied/],
    ["a count that hangs", { count: "sleep 600", timeout: 6000 }, /did not finish within 6s/],
    ["a count that prints nothing", { count: "true" }, /printed nothing/],
    ["a count that prints text", { count: "echo '0 rows'" }, /printed "0 rows", which is not a number/],
    ["a count that prints too much", { count: "head -c 1000000 /dev/zero" }, /printed over/],
    ["a count that is always 1", { count: "echo 1" }, /printed 1 for a key that was never sent/],
    ["a count that is always 0", { count: "echo 0", timeout: 6000 }, /printed 0 after one acknowledged request/],
    [
      "a count that ignores the key",
      { count: `f="${folder.path}/n"; cat "$f" || echo 0; echo 1 > "$f"` },
      /use \$DRILL/,
    ],
    ["a constant state", { ...ordering, state: "echo a", timeout: 6000 }, /before and after/],
    ["a state with the time", { ...ordering, state: "date +%N", timeout: 6000 }, /keeps changing/],
    ["a state with a generated id", { ...ordering, state: `${COUNT}; echo $DRILL_KEY | cksum` }, /for the same events/],
    ["a port that is in use", { start: "true" }, /another process already listens/],
  ])("%s", async (_name, options, message) => {
    await expect(drill(PAY, options)).rejects.toThrow(message);
  });

  it.each<[string, Partial<DrillOptions>, RegExp]>([
    ["a wrong port", {}, /first request got no response \(ECONNREFUSED\).*check the URL/],
    ["a service that fails", { start: "echo no config; exit 4" }, /exited with status 4[\s\S]*no config/],
    ["a service that exits", { start: "true" }, /exited with status 0/],
    ["a service that never listens", { start: "sleep 600", startTimeout: 200 }, /did not listen on/],
  ])("%s", async (_name, options, message) => {
    await expect(drill(await unusedUrl(), options)).rejects.toThrow(message);
  });

  it("a rejected request, whose long response ends with the fix", async () => {
    await expect(drill(`http://${address}/problem`, {})).rejects.toThrow(/HTTP 400 .*Send a token\."/);
  });

  it("a service that never responds", async () => {
    await expect(drill(`http://${address}/hang`, { timeout: 200 })).rejects.toThrow(/timeout after 0.2s/);
  });

  it("a service that begins to reject every request", async () => {
    const plan = await planOf(`${PAY}?limited`, { only: ["retry"], timeout: 6000 });
    const beginOutage = (progress: string) => {
      isLimited ||= progress === "running retry";
    };
    await expect(runDrill(plan, NEVER, beginOutage)).rejects.toThrow(/a new key now gets HTTP 429/);
  });

  it("a dependency that is down", async () => {
    const options = { start: "true", dependency: [`db=127.0.0.1:${await reservePort()}`] };
    await expect(drill(await unusedUrl(), options)).rejects.toThrow(/cannot connect to db at/);
  });

  it("a service that ignores the relay", async () => {
    const args = [...(await stubArguments(folder.path)), "--dependency", `db=${address}`, "--json"];
    const stderr = expect.stringMatching(/did not use the relay to db.*\n.*\$DRILL_PORT_DB/);
    const result = await onceward(["drill", ...args]);
    expect(result).toMatchObject({ code: 69, stderr });
    expect(JSON.parse(result.stdout)).toEqual({ passed: false, error: stderr });
  });

  it("a wrong path, whose response is shown as text", async () => {
    const { code, stdout, stderr } = await onceward(["drill", `http://${address}/other`, "--count", COUNT]);
    expect({ code, stdout }).toEqual({ code: 69, stdout: "" });
    expect(stderr).toContain("the first request got HTTP 404");
    expect(stderr.replaceAll("\n", "")).not.toMatch(/\p{Cc}/u);
  });
});

it("sends four events in all 24 orders, with and without duplicates", async () => {
  const state = `cat "${folder.path}/$DRILL_KEY"* 2>/dev/null | wc -l`;
  const { cases } = await drill(PAY, { state, data: ["{}", "{}", "{}", "{}"], only: ["out-of-order"] });
  expect(new Set(cases.map(({ action }) => action)).size).toBe(48);
  expect(cases.map(({ verdict }) => verdict)).toEqual(Array(24).fill(["once", "wrong"]).flat());
});

it("waits for a proxy whose upstream is still starting", async () => {
  const args = await stubArguments(folder.path, `BAD_GATEWAYS=2 ${STUB}`);
  expect((await drillJson([...args, "--only", "retry"])).cases).toMatchObject([{ verdict: "once" }]);
});

it("drills an https URL on localhost, and names the fix for an untrusted certificate", async ({ onTestFinished }) => {
  const issuer = authority("drill");
  const { certificate: cert, privateKey: key } = issuer.issue("localhost");
  const secured = createHttpsServer({ cert, key }, (request, response) => server.emit("request", request, response));
  await once(secured.listen(0, "localhost"), "listening");
  onTestFinished(() => void secured.close());
  const url = `https://localhost:${(secured.address() as AddressInfo).port}/pay`;
  await expect(drill(url, {})).rejects.toThrow(/certificate was rejected\n.*NODE_EXTRA_CA_CERTS/);
  const env = { NODE_EXTRA_CA_CERTS: join(folder.path, "ca.pem") };
  writeFileSync(env.NODE_EXTRA_CA_CERTS, issuer.certificate);
  const { cases } = await drillJson([url, "--count", COUNT, "--only", "retry"], env);
  expect(cases).toMatchObject([{ verdict: "duplicated", effects: 3 }]);
});

it("tests only the first 200 steps, and reports that", async ({ onTestFinished }) => {
  const echo = createTcpServer((socket) => socket.on("error", () => {}).pipe(socket));
  const service = createServer((_request, response) => {
    const socket = connect(Number(harness.relays.env.DRILL_PORT_DB), "127.0.0.1").end("write");
    socket.on("error", () => {}).on("close", () => response.end());
    socket.resume();
  });
  for (const one of [echo, service]) await once(one.listen(0, "127.0.0.1"), "listening");
  const [db, port] = [echo, service].map((one) => (one.address() as AddressInfo).port);
  const harness = new Harness(await planOf(`http://127.0.0.1:${port}/`, {}), NEVER, () => {});
  onTestFinished(() => void [echo.close(), service.close(), harness.relays.close()]);
  await harness.relays.open({ name: "db", host: "127.0.0.1", port: Number(db) });
  const step = { dependency: "db", reply: 1, follows: 0, word: undefined, isHttp: false, opensConnection: true };
  const steps = Array.from({ length: 201 }, () => step);
  const baseline = { responseMs: 1, effectMs: 0, isAsynchronous: false, steps, lastStepMs: 0 };
  const trials = await RUN_SCENARIO["lost-reply"](harness, baseline);
  expect([trials.length, trials.at(-1)?.step]).toEqual([400, 200]);
  expect([...harness.notes]).toEqual(["Only the first 200 steps were tested."]);
});

describe("killing a command", () => {
  it("spares a process that was started later with a similar environment", async ({ onTestFinished }) => {
    const tree = new ProcessTree('echo "$DRILL_PROCESS"; exec sleep 600', process.env);
    const mark = await eventually(() => tree.stdout.trim() || false);
    const env = { PATH: process.env.PATH, DRILL_PROCESS: `${mark}0`, COPY: `DRILL_PROCESS=${mark}` };
    const other = spawn("sleep", ["600"], { env });
    const exited = once(other, "exit");
    onTestFinished(() => void other.kill());
    await tree.kill();
    other.kill("SIGTERM");
    expect([await tree.exited, await exited]).toEqual(["SIGKILL", [null, "SIGTERM"]]);
  });

  it("does not signal the id of a group that has ended, because it may be reused", async ({ onTestFinished }) => {
    const tree = new ProcessTree("kill -s KILL 0", process.env);
    await tree.exited;
    await tree.closed;
    const kill = vi.spyOn(process, "kill");
    onTestFinished(() => kill.mockRestore());
    await tree.kill();
    expect(kill).not.toHaveBeenCalled();
  });
});

describe("the report", () => {
  it("shows a response as text, and no shell sees a request or response", async () => {
    const data = [JSON.stringify({ text: HOSTILE })];
    const plan = await planOf(PAY, { data, only: ["retry", "changed-body"] });
    const report = drillReport(plan, await runDrill(plan, NEVER, () => {}));
    expect(report).toMatch(/retry: duplicated\n.*three times.*\n.*3 effects.*\$\(touch/);
    expect(report).toMatch(/changed-body: duplicated[\s\S]*charged twice[\s\S]*FAILED: 2 of 2/);
    expect(report.replaceAll("\n", "")).not.toMatch(/\p{Cc}/u);
    expect(existsSync(join(folder.path, "ran"))).toBe(false);
  });

  it("does not count a step that was not reached as passed", async () => {
    const plan = await planOf(PAY, { start: "true", only: ["crash"] });
    const base = { scenario: "crash", key: "k", effects: 1, action: "", observed: "" } as const;
    const cases = [
      { ...base, step: 1, verdict: "once" } as const,
      { ...base, step: 2, verdict: "not-reached" } as const,
    ];
    expect(drillReport(plan, { cases, steps: [], notes: [] })).toMatch(/untested[\s\S]* 1 case\..* Not reached: 1\.$/);
  });
});

describe.concurrent("no process is left behind", () => {
  beforeEach((context) => needsLinux(context));

  /** A service that forks a child and, with `hasDaemon`, a daemon in another session. All record their pids. */
  async function forking(hasDaemon = true) {
    const path = join(mkdtempSync(join(folder.path, "pids-")), "pids");
    writeFileSync(path, "");
    const recorded = `sh -c 'echo $$ >> "${path}"; exec sleep 600'`;
    const daemon = hasDaemon ? `(setsid ${recorded} >/dev/null 2>&1 &);` : "";
    const args = await stubArguments(folder.path, `${recorded} & ${daemon} ${STUB} & echo $! >> "${path}"`);
    const pids = () => readFileSync(path, "utf8").split("\n").filter(Boolean);
    return { args, recorded, pids, running: () => pids().filter(isRunning) };
  }

  function isRunning(pid: string): boolean {
    try {
      return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
    } catch {
      return false;
    }
  }

  it("after crashes at spread-out times", async () => {
    const { args, pids, running } = await forking();
    const { cases, notes } = await drillJson([...args, "--only", "crash"]);
    expect([cases.length, notes.join()]).toEqual([11, expect.stringContaining("may miss a step")]);
    expect(pids().length).toBeGreaterThan(20);
    expect(running()).toEqual([]);
  });

  it("of a service with its own session and environment, as a process manager starts it", async () => {
    const { recorded, pids, running } = await forking();
    const service = recorded.replace("sleep 600", STUB);
    const args = await stubArguments(folder.path, `env -u DRILL_PROCESS setsid ${service} & wait`);
    expect((await drillJson([...args, "--only", "retry"])).code).toBe(0);
    expect([pids().length, running()]).toEqual([1, []]);
  });

  it("without an error, if the service cannot be killed", async () => {
    const [port, started] = [await reservePort(), join(folder.path, "started")];
    const managed = createServer((request, response) => server.emit("request", request, response));
    const drilled = drill(`http://127.0.0.1:${port}/pay`, { start: `touch "${started}"; sleep 600`, only: ["retry"] });
    await eventually(() => existsSync(started));
    managed.listen(port, "127.0.0.1");
    await expect(drilled.finally(() => managed.close())).rejects.toThrow(/still accepts connections/);
  });

  it("after an error", async () => {
    const { args, pids, running } = await forking();
    expect((await onceward(["drill", ...args, "--count", "false"])).code).toBe(69);
    expect([pids().length, running()]).toEqual([3, []]);
  });

  it.each([
    ["SIGINT", { code: null, signal: "SIGINT" }],
    ["SIGTERM", { code: 143, signal: null }],
    ["SIGKILL", { code: null, signal: "SIGKILL" }],
  ] as const)("after %s during a count", async (signal, exit) => {
    const { args, recorded, pids, running } = await forking(signal !== "SIGKILL");
    const command = [process.execPath, MAIN, "drill", ...args, "--count", recorded] as const;
    const child = spawnSidecar({ PATH: process.env.PATH ?? "" }, command);
    await eventually(() => pids().length === (signal === "SIGKILL" ? 3 : 4));
    child.signal(signal);
    expect([await child.exited, child.stdout()]).toEqual([exit, ""]);
    if (signal === "SIGKILL") await eventually(() => running().length === 0);
    expect(running()).toEqual([]);
  });
});
