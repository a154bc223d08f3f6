/** Both servers of examples/agent, installed by its own script, over real stdio and with a sidecar on its defaults. */
import { randomUUID } from "node:crypto";
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "../clients/python/python.ts";
import { blockOf, page, ROOT } from "../docs/followed.ts";
import { authority, CERTIFICATE, KEY } from "../support/certificates.ts";
import { endLease } from "../support/end-lease.ts";
import { eventually } from "../support/eventually.ts";
import { openClient } from "../support/grpc.ts";
import { reserveAddress, reservePort } from "../support/ports.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { type Host, openHost, type Reply, type Settings } from "./agent/host.ts";
import { type Provider, startProvider } from "./agent/provider.ts";
import { startProviderTls } from "./agent/provider-tls.ts";

const LANGUAGES = ["typescript", "python"] as const;
type Language = (typeof LANGUAGES)[number];

const README = page("examples/agent/README.md");
/** A lease of 30 s must expire, on a machine that may be busy. */
const TEST_MS_MAX = 300_000;
/** Time for a faulty server to abandon its refund. A correct server passes after any delay. */
const REACTION_MS = 300;
/** The servers trust these two self-signed certificates. */
const VALID = { certificate: CERTIFICATE, privateKey: KEY };
const WRONG_NAME = authority("another host");

// Enough for the tests that wait for a real lease or timeout to overlap.
vi.setConfig({ maxConcurrency: 12 });

const failure = (text: string): Reply => ({ text, isError: true });
const INVALID =
  "This call refunded nothing. Call again with the order's id, cents as a positive integer, and a reason.";
const EARLIER = "An earlier call refunded this. Nothing was refunded again.";
const REFUSED = failure("This refund was refused. Do not try it again with any arguments. Tell the user.");
const LATER = failure(
  "This refund is not confirmed, but may have happened. Call again in a minute with the same order and cents. " +
    "Do not change them. After 5 calls, stop and tell the user to have it checked.",
);
const HELD = failure(
  "This refund may have happened. Do not try it again with any arguments. Tell the user to have it checked.",
);

/** Stands for a fresh clone after `npm ci`, so that the example's packages stay out of the checkout. */
const clone = freshFolder();
const example = join(clone.path, "examples/agent");
const hosts: Host[] = [];
const shared = {} as Record<Language, Host>;
let provider: Provider;
let address: string;
let sidecar: ReturnType<typeof openClient>;

/** Runs a block of the README, with the test's addresses. */
function follow(script: string, providerUrl: string): Promise<string> {
  const lines = `exec </dev/null\n${script.replaceAll("http://127.0.0.1:8090", providerUrl)}`;
  return execute({ cwd: clone.path, env: { ONCEWARD_ADDRESS: address } }, "sh", "-ec", lines);
}

/** Starts a server from the README's settings for a host. */
async function start(language: Language, env: Settings["env"] = {}): Promise<Host> {
  const settings = blockOf(README, "host")
    .replace("/path/to/onceward", clone.path)
    .replace("typescript", language)
    .replace("http://127.0.0.1:8090", provider.url)
    .replace("127.0.0.1:7600", address);
  const shop: Settings = JSON.parse(settings).mcpServers.shop;
  const host = openHost({ ...shop, env: { PATH: process.env.PATH ?? "", ...shop.env, ...env } });
  hosts.push(host);
  await host.initialize();
  return host;
}

/** Starts a server that reaches the provider over TLS. */
async function startOverTls(language: Language) {
  const front = await startProviderTls(provider.url);
  const file = join(clone.path, `${randomUUID()}.crt`);
  writeFileSync(file, VALID.certificate + WRONG_NAME.certificate);
  const host = await start(language, { PROVIDER_URL: front.url, NODE_EXTRA_CA_CERTS: file, SSL_CERT_FILE: file });
  return { host, front };
}

const keyOf = (order: string) => `alice/${encodeURIComponent(order)}/20`;
const argumentsFor = (order: string, others: object = {}) => ({ order, cents: 20, reason: "broken", ...others });

/** Calls again while the reply says so. On a busy machine, any call can miss the sidecar's deadline. */
function refund(host: Host, order: string, others: object = {}): Promise<Reply> {
  const attempt = async () => {
    const reply = await host.call(argumentsFor(order, others));
    return reply.text !== LATER.text && reply;
  };
  return eventually(attempt, { timeout: TEST_MS_MAX / 2 });
}

/** Resolves when the provider has paid, and is holding back its response until `release`. */
async function beginRefund(host: Host, order: string) {
  const release = provider.hold(order);
  const reply = refund(host, order).catch((error: Error) => error);
  await eventually(() => provider.refundsOf(order).length > 0);
  return { release, reply };
}

/** Checks that the provider has paid once, and that the reply says `done` and names that refund. */
function expectOneRefund(order: string, reply: unknown, done: string, at = provider): void {
  const refunds = at.refundsOf(order);
  expect(refunds).toHaveLength(1);
  expect(reply).toEqual({ text: `${done} The refund's id is ${refunds[0]?.id}.`, isError: false });
}

/** A retry gets the stored result. A lookup would mean that the server had abandoned the refund. */
async function expectStored(host: Host, order: string): Promise<void> {
  expectOneRefund(order, await refund(host, order), EARLIER);
  expect(provider.wasLookedUp(order)).toBe(false);
}

/** Expects an unknown outcome, and then skips the wait for its lease. */
async function failRefund(host: Host, order: string): Promise<void> {
  do expect(await host.call(argumentsFor(order))).toEqual(LATER);
  while (provider.requestsFor(order).length === 0);
  await endLease(address, { operation: "refund", key: keyOf(order) });
}

function resolve(key: string, ...flags: string[]): Promise<string> {
  const args = ["resolve", key, "--operation=refund", `--address=${address}`, "--timeout=1m", "--reason=checked"];
  return execute({}, process.execPath, MAIN, ...args, ...flags);
}

beforeAll(async () => {
  const filter = (path: string) => !/\/agent\/(node_modules|\.venv)$/.test(path);
  cpSync(join(ROOT, "examples/agent"), example, { recursive: true, filter });
  for (const name of ["clients", "node_modules", "tsconfig.json"])
    symlinkSync(join(ROOT, name), join(clone.path, name));
  provider = await startProvider();
  address = (await startProcess({ ONCEWARD_STORE: `embedded:${clone.path}/store` })).ready.listen;
  sidecar = openClient(address);
  const install = async (language: Language) => {
    expect(await follow(blockOf(README, "server").replace("typescript", language), provider.url)).toBe("");
    shared[language] = await start(language);
  };
  await Promise.all([...LANGUAGES.map(install), pythonWithTools()]);
}, PYTHON_MS_MAX);

afterAll(async () => {
  for (const host of hosts) host.child.kill("SIGKILL");
  await Promise.all(hosts.map(({ exited }) => exited));
  sidecar?.close();
  provider?.close();
  await killAll();
  clone.remove();
});

describe.concurrent.for(LANGUAGES)("the %s server", { timeout: TEST_MS_MAX }, (language) => {
  const other = language === "python" ? "typescript" : "python";

  it("refunds once after kill -9 during the refund, when the lease has expired", async () => {
    const [host, order] = [await start(language), `${language}-killed`];
    await beginRefund(host, order);
    host.child.kill("SIGKILL");
    expect(await host.exited).toBe("SIGKILL");
    expectOneRefund(order, await refund(shared[language], order), EARLIER);
    expect(provider.wasLookedUp(order)).toBe(true);
  });

  it("reports the refund if the sidecar dies before it has stored the result", async () => {
    const doomed = await startProcess({ ONCEWARD_STORE: `embedded:${clone.path}/${language}` });
    const [host, order] = [await start(language, { ONCEWARD_ADDRESS: doomed.ready.listen }), `${language}-unstored`];
    const { release, reply } = await beginRefund(host, order);
    doomed.signal("SIGKILL");
    await doomed.exited;
    release();
    expectOneRefund(order, await reply, "Refunded.");
  });

  it("tells the model to have the refund checked after its attempt was fenced", async () => {
    // With this lease, no renewal comes between the test's steps.
    const env = { ONCEWARD_STORE: `embedded:${clone.path}/${language}-fenced`, ONCEWARD_LEASE: "30m" };
    const { listen } = (await startProcess(env)).ready;
    const [host, order] = [await start(language, { ONCEWARD_ADDRESS: listen }), `${language}-fenced`];
    const { release, reply } = await beginRefund(host, order);
    await endLease(listen, { operation: "refund", key: keyOf(order) });
    await resolve(keyOf(order), "--retry", `--address=${listen}`); // an operator's mistake
    provider.faults.delete(order);
    expect((await refund(host, order)).text).toMatch(/^Refunded\./);
    release();
    expect(await reply).toEqual(HELD);
    expect(provider.refundsOf(order)).toHaveLength(2);
  });

  it("refunds once if the provider pays and never responds", async () => {
    const order = `${language}-silent`;
    provider.hold(order);
    await failRefund(shared[language], order);
    expectOneRefund(order, await refund(shared[language], order), EARLIER);
  });

  it("tells the model to wait while another process runs the refund", async () => {
    const order = `${language}-running`;
    await sidecar.begin({ address: { operation: "refund", key: keyOf(order) }, leaseMs: TEST_MS_MAX });
    expect(await shared[language].call(argumentsFor(order))).toEqual(LATER);
    expect(provider.requestsFor(order)).toEqual([]);
  });

  it("refunds nothing while the sidecar is unreachable", async () => {
    const [host, order] = [await start(language, { ONCEWARD_ADDRESS: await reserveAddress() }), `${language}-alone`];
    expect(await host.call(argumentsFor(order))).toEqual(LATER);
    expect(provider.requestsFor(order)).toEqual([]);
  });

  it("lists its tool with a schema", async () => {
    const { result } = await shared[language].request("tools/list");
    expect(result?.tools).toMatchObject([
      {
        name: "refund",
        description: "Refunds an amount of an order. Calls with the same order and cents are one refund.",
        inputSchema: {
          properties: {
            order: { type: "string", minLength: 1 },
            cents: { type: "integer", exclusiveMinimum: 0, maximum: Number.MAX_SAFE_INTEGER },
            reason: { type: "string" },
          },
          required: ["order", "cents", "reason"],
        },
      },
    ]);
  });

  it.for([
    ["a new call id", {}],
    ["a reworded reason", { reason: "damaged in transit" }],
    ["20.0 for 20", { cents: rawJson("20.0") }],
    ["2e1 for 20", { cents: rawJson("2e1") }],
  ] as const)("refunds once after a retry with %s", async ([name, changed]) => {
    const order = `${language} ${name}`;
    expectOneRefund(order, await refund(shared[language], order), "Refunded.");
    expectOneRefund(order, await refund(shared[language], order, changed), EARLIER);
  });

  it("refunds once after 20 concurrent calls", async () => {
    const [host, order] = [shared[language], `${language}-concurrent`];
    const release = provider.hold(order);
    const calls = Promise.all(Array.from({ length: 20 }, () => refund(host, order)));
    await eventually(() => provider.refundsOf(order).length > 0);
    await sleep(REACTION_MS);
    release();
    const replies = (await calls).toSorted((a, b) => b.text.localeCompare(a.text));
    for (const [n, reply] of replies.entries()) expectOneRefund(order, reply, n === 0 ? "Refunded." : EARLIER);
  });

  it("refunds once if the caller times out and retries during the refund", async () => {
    const [host, order] = [shared[language], `${language}-timeout`];
    const { release } = await beginRefund(host, order);
    const retry = refund(host, order);
    await sleep(REACTION_MS);
    release();
    expectOneRefund(order, await retry, EARLIER);
  });

  it("finishes a refund whose call is cancelled", async () => {
    const [host, order] = [await start(language), `${language}-cancelled`];
    const { release } = await beginRefund(host, order);
    host.cancelLastCall();
    await host.request("ping");
    await sleep(REACTION_MS);
    release();
    await expectStored(host, order);
  });

  it.for<[string, (child: Host["child"]) => unknown]>([
    ["closes stdin", (child) => child.stdin.end()],
    ["sends SIGTERM", (child) => child.kill("SIGTERM")],
    ["closes stdin, then sends SIGTERM", (child) => child.stdin.end(() => setTimeout(() => child.kill(), 100))],
    ["dies, so that the response is lost", (child) => child.stdio.map((pipe) => pipe?.destroy())],
  ])("finishes the refund and exits if the host %s", async ([name, leave]) => {
    const [host, order] = [await start(language), `${language} ${name}`];
    const { release } = await beginRefund(host, order);
    leave(host.child);
    await sleep(REACTION_MS);
    release();
    // Python exits with 120 if it cannot flush its output.
    expect(await host.exited).toBeOneOf(name.startsWith("dies") ? [0, 120] : [0]);
    await expectStored(shared[language], order);
  });

  it.for([
    ["loses its response", "disconnect"],
    ["returns 500", 500],
    ["redirects", 307],
  ] as const)("refunds once if the provider pays and then %s", async ([name, status]) => {
    const order = `${language} ${name}`;
    provider.faults.set(order, { status });
    await failRefund(shared[language], order);
    expectOneRefund(order, await refund(shared[language], order), EARLIER);
  });

  it("finds a refund whose response the other server has lost", async () => {
    const order = `${language}-found`;
    provider.faults.set(order, { status: "disconnect" });
    await failRefund(shared[other], order);
    expectOneRefund(order, await refund(shared[language], order), EARLIER);
    expectOneRefund(order, await refund(shared[other], order), EARLIER);
  });

  it("holds a refund that the provider does not list, until an operator resolves it", async () => {
    const order = `${language}-held`;
    provider.faults.set(order, { pays: false, status: 500 });
    await failRefund(shared[language], order);
    expect(await refund(shared[language], order)).toEqual(HELD);
    await resolve(keyOf(order), "--succeeded");
    expect(await refund(shared[language], order)).toEqual({ text: EARLIER, isError: false });
    expect(provider.requestsFor(order)).toHaveLength(1);
  });

  it("refunds once when a provider that was down is back", async ({ onTestFinished }) => {
    const [port, order] = [await reservePort(), `${language}-down`];
    const host = await start(language, { PROVIDER_URL: `http://127.0.0.1:${port}/` });
    expect(await host.call(argumentsFor(order))).toEqual(LATER);
    const late = await startProvider(port);
    onTestFinished(late.close);
    expectOneRefund(order, await refund(host, order), "Refunded.", late);
  });

  it("refunds once when a provider's certificate is valid again", async ({ onTestFinished }) => {
    const { host, front } = await startOverTls(language);
    const order = `${language}-untrusted`;
    onTestFinished(front.close);
    for (const identity of [authority("unknown").issue("127.0.0.1"), WRONG_NAME]) {
      const handshakes = front.handshakes();
      front.present(identity);
      do expect(await host.call(argumentsFor(order))).toEqual(LATER);
      while (front.handshakes() === handshakes);
    }
    front.present(VALID);
    expectOneRefund(order, await refund(host, order), "Refunded.");
  });

  it("does not send a refund again after a TLS error that follows the request", async ({ onTestFinished }) => {
    const { host, front } = await startOverTls(language);
    const order = `${language}-corrupt`;
    onTestFinished(front.close);
    front.present(VALID);
    const release = provider.hold(order);
    const failed = failRefund(host, order);
    await eventually(() => provider.refundsOf(order).length > 0);
    front.corrupt();
    await failed.finally(release);
    expectOneRefund(order, await refund(host, order), EARLIER);
  });

  it("reports a refusal, and does not send that refund again", async () => {
    const order = `${language}-refused`;
    provider.faults.set(order, { pays: false, status: 402 });
    for (const host of [language, language, other] as const) expect(await refund(shared[host], order)).toEqual(REFUSED);
    expect(provider.requestsFor(order)).toHaveLength(1);
  });

  it("keeps two users, two orders and two amounts apart", async () => {
    // Without percent-encoding, the second user's refund of `order` would have the key of Alice's `b/order`.
    const [alice, second, order] = [shared[language], await start(language, { SHOP_USER: "alice/b" }), language];
    const calls = [
      [alice, order, 20],
      [alice, order, 21],
      [second, order, 20],
      [alice, `b/${order}`, 20],
    ] as const;
    for (const done of ["Refunded.", EARLIER]) {
      for (const [host, id, cents] of calls) expect((await refund(host, id, { cents })).text).toContain(done);
    }
    expect(provider.refundsOf(order).map(({ cents }) => cents)).toEqual([20, 21, 20]);
    expect(provider.refundsOf(`b/${order}`)).toHaveLength(1);
  });

  it.for([
    ["every ASCII character", String.fromCharCode(...Array(128).keys())],
    ["other characters", "é e\u0301 ß 注文 😀 \u2028 \ufeff %2F"],
    ["512 bytes of key", "x".repeat(512 - `alice/${language}/20`.length)],
  ])("has the other server's key for an order with %s", async ([, characters]) => {
    const order = language + characters;
    expectOneRefund(order, await refund(shared[language], order), "Refunded.");
    expectOneRefund(order, await refund(shared[other], order), EARLIER);
    expect(await sidecar.begin({ address: { operation: "refund", key: keyOf(order) } })).toMatchObject({
      outcome: "REPLAY",
    });
  });

  it("has the other server's key for an order whose key is hashed", async () => {
    const order = language + "😀".repeat(42);
    expectOneRefund(order, await refund(shared[language], order), "Refunded.");
    expectOneRefund(order, await refund(shared[other], order), EARLIER);
  });

  it.for<[string, object]>([
    ...["20", true, null, 20.5, 0, -20, 2 ** 53, [20]].map((cents): [string, object] => [
      `${JSON.stringify(cents)} as cents`,
      { cents },
    ]),
    ["no cents", { cents: undefined }],
    ["no reason", { reason: undefined }],
    ["an empty order", { order: "" }],
    ["a number as the order", { order: 17 }],
  ])("rejects %s, and tells the model how to call", async ([name, changed]) => {
    const args = argumentsFor(`${language} ${name}`, changed);
    expect(await shared[language].call(args)).toEqual(failure(expect.stringContaining(INVALID)));
    expect(provider.requestsFor(args.order)).toEqual([]);
  });
});

describe.concurrent("the example", { timeout: PYTHON_MS_MAX }, () => {
  it("prints what its README shows, and its provider pays once", async () => {
    const PORT = String(await reservePort());
    const command = `cd "$0" && exec ${blockOf(README, "provider")}`;
    const demo = spawnSidecar({ PORT }, ["sh", "-c", command, clone.path]);
    await eventually(() => demo.stdout().includes("listening"));
    const script = blockOf(README, "retry");
    const shown = script.match(/(?<=^# ).*\n/gm)?.join("");
    // As the model would, repeat a call that has missed the sidecar's deadline on a busy machine.
    const patient = script.replace(/^examples.*/gm, "$& || $& || $&");
    const printed = await follow(patient, `http://127.0.0.1:${PORT}`);
    expect(printed.replaceAll(`${LATER.text}\n`, "")).toBe(shown);
    demo.signal("SIGTERM");
    await demo.exited;
    expect(demo.stdout().match(/^re_.*/gm)).toEqual(["re_1: refunded 2000 cents of A-17"]);
  });

  // The root's tsc leaves out the files that import the SDK, because a fresh clone does not have it.
  it("passes tsc", async () => {
    await execute({ cwd: example }, join(ROOT, "node_modules/.bin/tsc"));
  });

  it("passes ruff and mypy", async () => {
    const python = await pythonWithTools();
    const place = { cwd: example, env: CLIENT };
    const settings = join(ROOT, "clients/python/pyproject.toml");
    await execute(place, python, "-m", "ruff", "format", "--check", "--no-cache", `--config=${settings}`, "server.py");
    await execute(place, python, "-m", "ruff", "check", "--no-cache", `--config=${settings}`, "server.py");
    const args = ["--cache-dir=/dev/null", `--config-file=${settings}`, "--python-executable=.venv/bin/python"];
    await execute(place, python, "-m", "mypy", ...args, "server.py");
  });
});

it("no server has written anything but JSON-RPC to stdout", () => {
  expect(hosts.flatMap(({ noise }) => noise)).toEqual([]);
});

/** A number that `JSON.stringify` writes exactly like this. TypeScript's library does not declare the function. */
function rawJson(text: string): unknown {
  return (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON(text);
}
