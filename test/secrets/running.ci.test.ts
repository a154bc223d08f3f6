/** Gives a sidecar a valid secret in every setting, breaks each while it runs, and searches all that it emits. */

import { afterAll, expect, it, onTestFinished } from "vitest";
import { onceward } from "../cli/process.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { eventually } from "../support/eventually.ts";
import { startReceiver } from "../support/otlp-receiver.ts";
import { RedisServer } from "../support/redis-server.ts";
import { accessFileText, writeCredentials } from "../support/secured.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { hasTool } from "../support/tools.ts";
import { sendAs } from "../support/webhook-senders.ts";
import { CA, IDENTITY, leaksIn, PASSWORD, PRIVATE_KEY, TOKEN, WHSEC } from "./markers.ts";

const folder = freshFolder();
const { write } = writeCredentials(folder.path);
afterAll(async () => {
  await killAll();
  folder.remove();
});

/** Starts a sidecar whose three inbox targets fail: by status, by TLS, and by a closed connection. */
async function start() {
  const redis = await RedisServer.start({ args: ["--requirepass", PASSWORD], tcp: true });
  const collector = await startReceiver();
  onTestFinished(async () => void (await Promise.all([redis.remove(), collector.stop()])));
  const [failing, untrusted, closing] = [
    await openReceiver({ onTestFinished }),
    await openReceiver({ onTestFinished }, IDENTITY),
    await openReceiver({ onTestFinished }),
  ];
  failing.respond = ({ headers }, response) => void response.writeHead(500).end(`bad key ${headers["x-api-key"]}`);
  closing.respond = (_, response) => void response.destroy();
  const secrets = `file:${write("signing", WHSEC)}`;
  const headers = { "X-Api-Key": `file:${write("header", PASSWORD)}`, Authorization: "env:SECRET" };
  const targets = Object.entries({ failing, untrusted, closing }).map(([name, { url }]) => [
    name,
    { url: `${url}/${PASSWORD}?token=${PASSWORD}`, secrets, headers, max_attempts: 1, breaker_failures: 1 },
  ]);
  const webhook = { path: "/in", scheme: "standard", secrets: [secrets, "env:SECRET"] };
  const file = {
    webhooks: [
      { ...webhook, targets: targets.map(([name]) => name) },
      { path: "/token", scheme: "token", token: "query:token", id: "body", secrets: "env:SECRET" },
    ],
    targets: Object.fromEntries(targets),
  };
  const entry = { name: "root", role: "operator", tokens: [TOKEN], namespaces: "*" } as const;
  const env = {
    ONCEWARD_LOG_LEVEL: "debug",
    ONCEWARD_STORE: `redis://:${PASSWORD}@127.0.0.1:${redis.port}`,
    ONCEWARD_LEASE_NODES: redis.tcpUrl(1),
    ONCEWARD_REDIS_PASSWORD_FILE: write("password", PASSWORD),
    ONCEWARD_FINGERPRINT_SECRETS: `a=${PASSWORD}`,
    ONCEWARD_TLS_CERTIFICATE: write("tls.crt", IDENTITY.certificate),
    ONCEWARD_TLS_PRIVATE_KEY: write("tls.key", PRIVATE_KEY),
    ONCEWARD_TLS_CLIENT_CA: write("clients.crt", CA.certificate),
    ONCEWARD_ACCESS: write("access.yaml", accessFileText([entry])),
    ONCEWARD_CONFIG: write("onceward.yaml", JSON.stringify(file)),
    ...{
      ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
      ...GUARD_CHOICES,
      ONCEWARD_HTTP_UPSTREAM: failing.address,
      SECRET: WHSEC,
    },
    OTEL_EXPORTER_OTLP_HEADERS: `api-key=${PASSWORD}`,
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${collector.httpUrl}/v1/traces`,
    OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: `http://app:${PASSWORD}@${failing.address}/?key=${PASSWORD}`,
    ...{ OTEL_LOG_LEVEL: "all", OTEL_BSP_SCHEDULE_DELAY: "100", OTEL_METRIC_EXPORT_INTERVAL: "2000" },
  };
  return { sidecar: await startProcess(env), env, redis, collector };
}

/** Posts a webhook, and returns the status and body of the response. */
async function post({ ready }: RunningSidecar, id: string, secret: string): Promise<string> {
  const { headers, body } = sendAs("standard", { id, body: "{}", at: Math.floor(Date.now() / 1000) }, secret);
  const response = await fetch(`http://${ready.http}/in?token=${PASSWORD}`, {
    ...{ method: "POST", body: body.toString() },
    headers: { ...headers, authorization: `Bearer ${TOKEN}` },
  });
  return `${response.status} ${await response.text()}`;
}

it("keeps every secret out of logs, errors, commands, metrics and traces", { timeout: 240_000 }, async ({ skip }) => {
  skip(!hasTool("redis-server"), "needs redis-server");
  const { sidecar, env, redis, collector } = await start();
  const outputs: string[] = [];
  const caller = {
    ...{ ONCEWARD_ADDRESS: `https://${sidecar.ready.listen}`, ONCEWARD_TOKEN: TOKEN },
    ONCEWARD_CALLER_CA: write("trusted.crt", CA.certificate),
  };
  const run = async (line: string, more: Readonly<Record<string, string>> = {}) => {
    const { stdout, stderr } = await onceward(line.split(" "), { env: { ...caller, ...more } });
    outputs.push(stdout, stderr);
    return stdout + stderr;
  };
  const scrape = async (path: string) => {
    outputs.push(await (await fetch(`http://${sidecar.ready.ops}${path}`)).text());
    return outputs.at(-1);
  };
  const logged = (pattern: RegExp) => eventually(() => expect(sidecar.stdout()).toMatch(pattern));

  await eventually(async () => expect(await post(sidecar, "first", WHSEC)).toBe("200 "));
  outputs.push(await post(sidecar, "forged", `${WHSEC}AAAA`));
  for (const [token, status] of Object.entries({ [WHSEC]: 500, [PASSWORD]: 401 })) {
    const response = await fetch(`http://${sidecar.ready.http}/token?token=${token}`, { method: "POST", body: "{}" });
    expect(response.status).toBe(status);
    outputs.push(await response.text());
  }
  await eventually(async () => expect((await scrape("/metrics"))?.match(/breaker_open\{.*\} 1/g)).toHaveLength(3));
  expect(await run("inbox list --json")).toContain("500");
  expect(await run("inbox show /in first --json")).toContain("bad key ***");
  expect(await run("config --json", env)).toContain("***");
  expect(await run("stats", { ONCEWARD_TOKEN: `${TOKEN}z` })).toContain("the token is not in");
  await logged(/telemetry export failed/);

  write("tls.key", PRIVATE_KEY.replace(/\n./, "\n!"));
  write("clients.crt", PRIVATE_KEY);
  write("access.yaml", `callers: [{ name: root, token_sha256: ${TOKEN} }]`);
  write("signing", `${WHSEC}!`);
  write("onceward.yaml", `store: "redis://:${PASSWORD}@localhost\n\tlease: 1s`);
  for (const file of ["tls_certificate", "tls_client_ca", "access"]) await logged(RegExp(`"${file}".*RELOAD_FAILED`));
  await logged(/the settings file is invalid/);
  await redis.restart(["--requirepass", "another password"]);
  await logged(/WRONGPASS/);
  outputs.push(await post(sidecar, "second", WHSEC));
  expect(await run("info --json")).toContain("RELOAD_FAILED");
  for (const path of ["/readyz", "/metrics"]) await scrape(path);

  sidecar.signal("SIGTERM");
  await sidecar.exited;
  expect(collector.spans.map(({ name }) => name).join()).toMatch(/deliver/i);
  expect(collector.spans.map(({ name }) => name)).toContain("POST /token");
  expect(collector.headers()["api-key"]).toBe(PASSWORD);
  const everything = [...outputs, sidecar.stdout(), sidecar.stderr(), collector.raw().toString("latin1")];
  expect(leaksIn(everything.join("\n"))).toEqual([]);
});

const CALLER_PAIR = {
  ONCEWARD_CALLER_CERTIFICATE: write("caller.crt", IDENTITY.certificate),
  ONCEWARD_CALLER_PRIVATE_KEY: write("caller.key", PRIVATE_KEY),
};

it.each([
  ["a token with a space", { ONCEWARD_TOKEN: `Bearer ${TOKEN}` }],
  ["a token instead of its path", { ONCEWARD_TOKEN_FILE: TOKEN }],
  ["a token file with two lines", { ONCEWARD_TOKEN_FILE: write("tokens", `${TOKEN}\n${TOKEN}`) }],
  ["a key instead of its path", { ...CALLER_PAIR, ONCEWARD_CALLER_PRIVATE_KEY: PRIVATE_KEY }],
  ["a key as the CA", { ONCEWARD_CALLER_CA: write("not-a-ca", PRIVATE_KEY) }],
])("a command reports %s without the secret", async (_mistake, env) => {
  const target = await openReceiver({ onTestFinished }, IDENTITY);
  const { stderr } = await onceward(["stats", "--address", `https://${target.address}`], { env });
  expect(leaksIn(stderr)).toEqual([]);
  expect(stderr).toContain(Object.keys(env).at(-1));
});
