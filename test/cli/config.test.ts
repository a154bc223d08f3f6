import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { SETTINGS } from "../../src/config/settings.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { freshFolder } from "../support/sidecar.ts";
import { onceward } from "./process.ts";

describe("onceward config", () => {
  let folder: string;
  let file: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "onceward-config-"));
    file = join(folder, "onceward.yaml");
    writeFileSync(file, "retention: 2h\nlease: 10s\nnamespaces:\n  payments:\n    lease: 45s\n    fail_open: true\n");
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it("shows every setting with its effective value and source", async () => {
    const { code, stdout, stderr } = await onceward(["config"], {
      env: { ONCEWARD_CONFIG: file, ONCEWARD_LEASE: "20s" },
    });
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    const rows = stdout.trimEnd().split("\n").slice(1);
    expect(rows.map((row) => row.split(" ")[0])).toEqual(expect.arrayContaining(Object.keys(SETTINGS)));
    expect(stdout).toMatch(/^lease +20s +ONCEWARD_LEASE$/m);
    expect(stdout).toMatch(/^retention +2h +file$/m);
    expect(stdout).toMatch(/^wait_max +30s +default$/m);
    expect(stdout).toMatch(/^namespaces\.payments\.lease +45s +file$/m);
    expect(stdout).not.toContain("\u001b");
  });

  it("prints the settings and their sources as one JSON object with --json", async () => {
    const { stdout } = await onceward(["config", "--json"], { env: { ONCEWARD_CONFIG: file, ONCEWARD_PORTAL: "x" } });
    const { settings, namespaces, unknown } = JSON.parse(stdout);
    expect(Object.keys(settings)).toEqual(Object.keys(SETTINGS));
    expect(settings.retention).toEqual({ value: "2h", source: "file", variable: "ONCEWARD_RETENTION" });
    expect(namespaces).toEqual({ payments: { lease: "45s", fail_open: "true" } });
    expect(unknown).toEqual(["ONCEWARD_PORTAL"]);
  });

  it("masks secrets, and warns about unknown variables", async () => {
    const secret = Buffer.from("a secret of enough bytes").toString("base64");
    const env = {
      ONCEWARD_STORE: "redis://user:hunter2@redis.example:6379",
      ONCEWARD_FINGERPRINT_SECRETS: `k1=${secret}`,
      ONCEWARD_BIND: "127.0.0.1:1",
    };
    for (const args of [["config"], ["config", "--json"]]) {
      const { code, stdout, stderr } = await onceward(args, { env });
      expect(code).toBe(0);
      expect(stdout).toContain("redis.example");
      expect(stdout).toContain("k1=***");
      expect(stdout + stderr).not.toMatch(new RegExp(`hunter2|${secret}`));
      expect(stderr).toBe("onceward: ONCEWARD_BIND is not a setting: did you mean ONCEWARD_LISTEN?\n");
    }
  });

  it("reports a valid configuration with --check", async () => {
    const ended = await onceward(["config", "--check"], { env: { ONCEWARD_CONFIG: file } });
    expect(ended).toEqual({ code: 0, stdout: "", stderr: expect.stringContaining(`is valid: read ${file}\n`) });
  });

  it("reports that it read no file if none is set", async () => {
    const stderr = expect.stringContaining("no file was read, because ONCEWARD_CONFIG is not set");
    expect(await onceward(["config", "--check"])).toEqual({ code: 0, stdout: "", stderr });
  });

  it.each(["config", "config --check", "config --json", "serve"])(
    "prints one line per configuration problem, and exits with 78: onceward %s",
    async (args) => {
      const bad = join(folder, "bad.yaml");
      writeFileSync(bad, "retension: 2h\nlog_level: loud\n");
      const env = { ONCEWARD_CONFIG: bad, ONCEWARD_LISTEN: "nowhere", ONCEWARD_LEASE: "30" };
      const { code, stdout, stderr } = await onceward(args.split(" "), { env });
      expect({ code, stdout }).toEqual({ code: 78, stdout: "" });
      expect(stderr.trimEnd().split("\n").sort()).toEqual([
        "ONCEWARD_LEASE: 30 has no unit: write 30s",
        "ONCEWARD_LISTEN: must be host:port or unix:/path: write nowhere:7600",
        "log_level (in the file): must be debug, info, warn, error or silent",
        "retension (in the file): is not a setting: did you mean retention?",
      ]);
    },
  );
});

describe("onceward config with guard routes and webhooks", () => {
  const folder = freshFolder();
  afterAll(() => folder.remove());
  const env = {
    ONCEWARD_CONFIG: join(folder.path, "proxy.yaml"),
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:1",
    HOOK_SECRET: "a-secret-that-is-never-printed",
  };
  const route = { match: { path: "/v1/*" }, preset: "stripe", amount: "form:amount", currency: "form:currency" };
  const webhook = { path: "/hooks", scheme: "github", secrets: ["env:HOOK_SECRET"] };
  const http = { jwks: join(folder.path, "missing.json"), routes: [route] };
  writeFileSync(env.ONCEWARD_CONFIG, JSON.stringify({ http, webhooks: [webhook] }));

  it("shows them with their defaults, and shows where a secret is read from but not its value", async () => {
    const [text, json] = [await onceward(["config"], { env }), await onceward(["config", "--json"], { env })];
    expect(text.stdout).toMatch(/http\.routes\[0\]\.match\.methods\W+POST,PATCH,DELETE\W+default/);
    expect(text.stdout).toMatch(/webhooks\[0\]\.secrets\W+env:HOOK_SECRET\W+file/);
    expect(JSON.parse(json.stdout)).toMatchObject({
      http: { body_max: "10MiB", routes: [{ ...route, ambiguous: "store" }, { preset: "ietf" }] },
      webhooks: [{ ...webhook, namespace: "default", wait: "8s" }],
    });
    expect(text.stdout + json.stdout).not.toContain(env.HOOK_SECRET);
  });

  it("fails with --check if the file in http.jwks cannot be read", async () => {
    const { code, stderr } = await onceward(["config", "--check"], { env });
    expect([code, stderr]).toEqual([78, expect.stringContaining(`http.jwks: cannot read ${http.jwks}`)]);
  });
});

describe("a target's headers and dead_letter_on", () => {
  const folder = freshFolder();
  afterAll(() => folder.remove());
  const run = (command: string, fields: object) => {
    const env = { ONCEWARD_CONFIG: join(folder.path, "inbox.yaml"), TOKEN: "never-printed" };
    const targets = { a: { url: "https://localhost/", sign: "none", ...fields } };
    writeFileSync(env.ONCEWARD_CONFIG, JSON.stringify({ topics: [{ name: "orders", targets: ["a"] }], targets }));
    return onceward(command.split(" "), { env });
  };

  it("are shown as they are written", async () => {
    const headers = { Authorization: "Bearer env:TOKEN", "Event-Key": "event:key", "X-Region": "text:eu" };
    const { stdout } = await run("config --json", { headers, dead_letter_on: [422] });
    expect(JSON.parse(stdout).targets.a).toMatchObject({ headers, dead_letter_on: [422] });
    expect(stdout).not.toContain("never-printed");
  });

  it.each(["config --check", "serve"])("are rejected by %s if they are invalid", async (command) => {
    const { code, stdout, stderr } = await run(command, { headers: { "X-Id": "event:name" }, dead_letter_on: [429] });
    expect(code).toBe(78);
    expect(stdout + stderr).toMatch(/targets.a.headers: X-Id must be one of event:id.*must not list 429/s);
  });
});

it("onceward config --check reports invalid settings, unsafe ones and each invalid file in one run", async () => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "invalid");
  writeFileSync(file, "neither a key nor a certificate nor a list of callers\n");
  const files = ["TLS_CERTIFICATE", "TLS_PRIVATE_KEY", "TLS_CLIENT_CA", "ACCESS", "ENCRYPTION_KEYS"];
  const env = {
    ...{ ONCEWARD_LEASE: "soon", ONCEWARD_STORE: "redis-sentinel://127.0.0.1:1/main", ONCEWARD_FAILOPEN: "true" },
    ...Object.fromEntries(files.map((name) => [`ONCEWARD_${name}`, file])),
  };
  const { code, stderr } = await onceward(["config", "--check"], { env });
  expect(code).toBe(78);
  const named = ["LEASE", "FAILOPEN", "DURABILITY", "TLS_CERTIFICATE", "TLS_CLIENT_CA", "ACCESS", "ENCRYPTION_KEYS"];
  expect(stderr.match(/(?<=^ONCEWARD_)\w+/gm)).toEqual(named);
});
