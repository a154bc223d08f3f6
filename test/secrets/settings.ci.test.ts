/** Breaks each setting that can hold a secret, and looks for the secret in all that the sidecar prints. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { afterAll, afterEach, describe, expect, it, vi } from "vitest";
import { startSidecar } from "../../src/app/sidecar.ts";
import { NOT_A_PATH } from "../../src/base/pasted-secret.ts";
import { configCommand } from "../../src/cli/commands/config.ts";
import { httpFields } from "../../src/config/http-routes.ts";
import { limitFields, topicFields } from "../../src/config/inbox.ts";
import { INJECTOR_SETTINGS, injectorVariable, loadInjectorSettings } from "../../src/config/injector-settings.ts";
import { ConfigError, type Environment, readSettings } from "../../src/config/load.ts";
import { outboxFields } from "../../src/config/outbox.ts";
import type { Setting } from "../../src/config/setting.ts";
import { SETTINGS } from "../../src/config/settings.ts";
import { targetFields } from "../../src/config/target.ts";
import { hmacFields, tokenFields } from "../../src/config/webhook-custom.ts";
import { fieldsOfWebhook } from "../../src/config/webhooks.ts";
import { openLogger } from "../../src/telemetry/logger.ts";
import { readOtlpSettings } from "../../src/telemetry/otlp/settings.ts";
import { eventually } from "../support/eventually.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { hasTool } from "../support/tools.ts";
import { CASES, NOT_SECRET, PASTED_KEYS, type Place } from "./cases.ts";
import { leaksIn, PASSWORD, PRIVATE_KEY, WHSEC } from "./markers.ts";

const folder = freshFolder();
const REDIS_ARGS = [
  ["--requirepass", "another password"],
  // An unknown command is rejected with a quote of its arguments.
  ["--rename-command", "AUTH", "", "--rename-command", "HELLO", ""],
];
const servers = hasTool("redis-server")
  ? await Promise.all(REDIS_ARGS.map((args) => RedisServer.start({ args, tcp: true })))
  : [];
afterAll(async () => {
  await Promise.all(servers.map((server) => server.remove()));
  folder.remove();
});
afterEach(() => {
  vi.unstubAllEnvs();
});

let files = 0;
const newPath = () => join(folder.path, String(files++));
const place: Place = {
  file(text) {
    const path = newPath();
    writeFileSync(path, text);
    return path;
  },
  redis: [`127.0.0.1:${servers[0]?.port ?? 1}`, `127.0.0.1:${servers[1]?.port ?? 2}`],
};

const usesRedis = (environment: Environment) => /rediss?:/.test(JSON.stringify(environment));

/** Runs `onceward config` in both formats. It runs in this process, because there are over a hundred cases. */
async function outputOfConfig(environment: Environment): Promise<string> {
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
  const writes = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, "write").mockReturnValue(true));
  try {
    for (const args of [[], ["--json"]]) await configCommand().parseAsync(args, { from: "user" });
    return writes.flatMap(({ mock }) => mock.calls.map(([text]) => text)).join("");
  } finally {
    for (const write of writes) write.mockRestore();
    process.exitCode = undefined;
  }
}

/** Starts a sidecar, and returns its error with all causes, or its log, readiness and metrics. */
async function outputOfStart(environment: Environment): Promise<string> {
  const lines: string[] = [];
  const logger = openLogger({ level: "debug", out: { write: (line) => void lines.push(line) } });
  try {
    const sidecar = await startSidecar((await readSettings(environment)).settings, { logger });
    // Connection errors are logged after the start.
    const hasWarned = () => lines.some((line) => /"level":[45]0/.test(line));
    if (usesRedis(environment)) await eventually(hasWarned, { timeout: 30_000 });
    for (const path of ["/readyz", "/metrics"]) {
      const response = await fetch(`http://${sidecar.ops}${path}`);
      lines.push(`${path} ${response.status}`, await response.text());
    }
    await sidecar.stop();
  } catch (error) {
    lines.push(`cannot start: ${inspect(error, { depth: 10 })}`);
  }
  return lines.join("\n");
}

it("has cases for every setting that can hold a secret", () => {
  const sections = {
    ...{
      "": SETTINGS,
      "http.": httpFields(),
      "webhooks.": { ...fieldsOfWebhook(), ...hmacFields(), ...tokenFields() },
    },
    ...{ "topics.": topicFields(), "targets.": targetFields(), "inbox.": limitFields(), "outbox.": outboxFields() },
  };
  const takesText = ({ schema, default: fallback }: Setting<unknown>) => {
    const isChoice = /^must be [\w-]+(, [\w-]+)* or [\w-]+(\. |$)/.test(
      schema.safeParse("?").error?.issues[0]?.message ?? "",
    );
    return !isChoice && !["number", "boolean"].includes(typeof schema.safeParse(fallback).data);
  };
  const names = Object.entries(sections).flatMap(([prefix, table]) =>
    Object.entries<Setting<unknown>>(table).flatMap(([name, setting]) => (takesText(setting) ? [prefix + name] : [])),
  );
  const advice = "add each new setting to CASES or NOT_SECRET in cases.ts";
  expect([...Object.keys(CASES), ...NOT_SECRET].toSorted(), advice).toEqual(names.toSorted());
});

it("recognizes a secret as text, hex, base64 or a Buffer", () => {
  const decoded = Buffer.from(PASSWORD, "base64");
  const forms = [WHSEC, decoded.toString("hex"), JSON.stringify(decoded), btoa(`a:${PASSWORD}`), PRIVATE_KEY];
  expect(forms.map((form) => leaksIn(form).length)).toEqual(forms.map(() => 1));
});

describe.each(Object.entries(CASES))("%s", (_setting, cases) => {
  it.for(Object.entries(cases(place)))("is reported without its secret: %s", async ([, broken], { skip }) => {
    skip(broken.starts === true && usesRedis(broken.env ?? {}) && servers.length === 0, "needs redis-server");
    const environment = {
      ...{ ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" },
      ONCEWARD_STORE: `embedded:${newPath()}`,
      ...(broken.file && { ONCEWARD_CONFIG: place.file(JSON.stringify(broken.file)) }),
      ...broken.env,
    };
    const output = (await outputOfConfig(environment)) + (broken.starts ? await outputOfStart(environment) : "");
    expect(leaksIn(output)).toEqual([]);
    const isReported = !output.includes("SETTING ") || /^onceward: |cannot start|"level":[45]0/m.test(output);
    expect(isReported, output).toBe(true);
  });
});

it.each(
  Object.keys(INJECTOR_SETTINGS)
    .map(injectorVariable)
    .filter((name) => !/LISTEN|RELOAD|DRAIN|LOG/.test(name)),
)("%s rejects a key without printing it", (variable) => {
  for (const key of Object.values(PASTED_KEYS)) {
    expect(() => loadInjectorSettings({ [variable]: key })).toThrow(new ConfigError([`${variable}: ${NOT_A_PATH}`]));
  }
});

describe.each(["", "TRACES_", "METRICS_"])("OTEL_EXPORTER_OTLP_%s*", (signal) => {
  it.each([
    ["HEADERS", "no name", PASSWORD],
    ["HEADERS", "a colon", `Authorization: Basic ${PASSWORD}==`],
    ["HEADERS", "bad encoding", `key=${PASSWORD}%`],
    ["ENDPOINT", "no scheme", `app:${PASSWORD}@localhost`],
    ["ENDPOINT", "a slash in the password", `https://app:${PASSWORD}/${PASSWORD}@localhost`],
    ["ENDPOINT", "a token in the query", `localhost/v1?token=${PASSWORD}`],
    ...["CLIENT_KEY", "CLIENT_CERTIFICATE", "CERTIFICATE"].flatMap((name) =>
      Object.entries(PASTED_KEYS).map(([mistake, key]) => [name, mistake, key]),
    ),
  ])("%s is reported without its secret: %s", (name, _mistake, value) => {
    const variable = `OTEL_EXPORTER_OTLP_${signal}${name}`;
    const reports = readOtlpSettings({ [variable]: value }).ignored.join("\n");
    expect(leaksIn(reports)).toEqual([]);
    expect(reports).toContain(variable);
  });
});
