import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../scripts/support/run.ts";
import { CERTIFICATE, KEY } from "../support/certificates.ts";
import { freshFolder, killAll, spawnSidecar } from "../support/sidecar.ts";

const { path: folder, remove } = freshFolder();
const at = (name: string) => join(folder, name);
beforeAll(() => {
  mkdirSync(at("folder"));
  for (const [name, text] of Object.entries({
    ...{ "bad.yaml": "lease: 30s\n\tdrain: 1s\n", "misspelt.yaml": "leese: 1m\n", certificate: CERTIFICATE, key: KEY },
    ...{ word: "x", "empty.json": "{}" },
  })) {
    writeFileSync(at(name), text);
  }
});
afterAll(async () => {
  await killAll();
  remove();
});

interface FailedStart {
  readonly why: string;
  readonly env: Readonly<Record<string, string>>;
  /** The expected stderr, in which DIR stands for the test's folder. */
  readonly told: string;
}

/** Runs a command until it ends, and returns its exit code and output. */
async function start(command: "serve" | "inject", env: Readonly<Record<string, string>>) {
  const child = spawnSidecar(env, [process.execPath, join(ROOT, "src/main.ts"), command]);
  const { code } = await child.exited;
  return { code, stdout: child.stdout(), stderr: child.stderr().replaceAll(folder, "DIR") };
}

const PREFIX = "onceward cannot start: ";
const SERVE: readonly FailedStart[] = [
  {
    why: "a value is invalid",
    env: { ONCEWARD_LEASE: "30", ONCEWARD_STORE: "localhost:6379" },
    told:
      "ONCEWARD_STORE: must include the store type: write redis://localhost:6379\n" +
      "ONCEWARD_LEASE: 30 has no unit: write 30s",
  },
  {
    why: "its config file is missing",
    env: { ONCEWARD_CONFIG: at("none.yaml") },
    told: "ONCEWARD_CONFIG: cannot read DIR/none.yaml: there is no such file",
  },
  {
    why: "its config file is invalid YAML",
    env: { ONCEWARD_CONFIG: at("bad.yaml") },
    told: "ONCEWARD_CONFIG: DIR/bad.yaml: line 2 is indented with a tab: use spaces",
  },
  {
    why: "its config file has a misspelled setting",
    env: { ONCEWARD_CONFIG: at("misspelt.yaml") },
    told: "leese (in the file): is not a setting: did you mean lease?",
  },
  {
    why: "its store path contains a file",
    env: { ONCEWARD_STORE: `embedded:${at("word")}/store` },
    told:
      `${PREFIX}cannot create the directory DIR/word/store: part of the path is a file (ENOTDIR): remove it, ` +
      "or set ONCEWARD_STORE to another directory",
  },
  {
    why: "its store is a file",
    env: { ONCEWARD_STORE: `embedded:${at("word")}` },
    told:
      `${PREFIX}cannot open the database in DIR/word: part of the path is a file (ENOTDIR): remove it, ` +
      "or set ONCEWARD_STORE to another directory",
  },
  {
    why: "its Redis CA file is missing",
    env: { ONCEWARD_STORE: "rediss://127.0.0.1:1", ONCEWARD_REDIS_CA: at("none.pem") },
    told: `${PREFIX}ONCEWARD_REDIS_CA: cannot read DIR/none.pem: there is no such file`,
  },
  {
    why: "its socket directory is missing",
    env: { ONCEWARD_STORE: `embedded:${at("a")}`, ONCEWARD_LISTEN: `unix:${at("none/s")}` },
    told: `${PREFIX}the directory of unix:DIR/none/s does not exist: create it, or set ONCEWARD_LISTEN to another path`,
  },
  {
    why: "its ops socket path is too long",
    env: { ONCEWARD_STORE: `embedded:${at("b")}`, ONCEWARD_OPS_LISTEN: `unix:${at("s".repeat(120))}` },
    told:
      `${PREFIX}the path of unix:DIR/${"s".repeat(120)} is too long for a socket: ` +
      "set ONCEWARD_OPS_LISTEN to a shorter one",
  },
];

const INJECT: readonly FailedStart[] = [
  {
    why: "a value is invalid",
    env: { ONCEWARD_INJECT_LISTEN: "10250", ONCEWARD_INJECT_LOG_LEVEL: "warning" },
    told:
      "ONCEWARD_INJECT_LISTEN: must be host:port: write [::]:10250\n" +
      "ONCEWARD_INJECT_LOG_LEVEL: must be debug, info, warn, error or silent: write warn, not warning",
  },
  {
    why: "its template is missing",
    env: { ONCEWARD_INJECT_TEMPLATE: at("none.json") },
    told: `${PREFIX}ONCEWARD_INJECT_TEMPLATE: cannot read DIR/none.json: there is no such file`,
  },
  {
    why: "its template is invalid JSON",
    env: { ONCEWARD_INJECT_TEMPLATE: at("word") },
    told:
      `${PREFIX}the template is not valid JSON: line 1, column 1: strings and field names need double quotes ("): ` +
      "ONCEWARD_INJECT_TEMPLATE must point to the template rendered by this version's chart",
  },
  {
    why: "its template does not match its version",
    env: { ONCEWARD_INJECT_TEMPLATE: at("empty.json") },
    told:
      `${PREFIX}the template does not match this version at version, native, transport, isEmbedded, ` +
      "acknowledgedPerPod, podLabels, embedded, variants: " +
      "ONCEWARD_INJECT_TEMPLATE must point to the template rendered by this version's chart",
  },
  {
    why: "its certificate is invalid",
    env: { ONCEWARD_INJECT_CERTIFICATE: at("word") },
    told: `${PREFIX}ONCEWARD_INJECT_CERTIFICATE must point to a PEM file with a certificate`,
  },
  {
    why: "its key is invalid",
    env: { ONCEWARD_INJECT_PRIVATE_KEY: at("word") },
    told: `${PREFIX}ONCEWARD_INJECT_PRIVATE_KEY must point to a PEM file with a private key without a passphrase`,
  },
  {
    why: "its key is a directory",
    env: { ONCEWARD_INJECT_PRIVATE_KEY: at("folder") },
    told: `${PREFIX}ONCEWARD_INJECT_PRIVATE_KEY: cannot read DIR/folder: it is a directory`,
  },
];

describe("a failed start reports the problem, the setting and the fix", () => {
  it.each(SERVE)("for the sidecar, when $why", async ({ env, told }) => {
    const { code, stdout, stderr } = await start("serve", env);
    expect({ stdout, stderr }).toEqual({ stdout: "", stderr: `${told}\n` });
    expect([1, 78]).toContain(code);
  });

  it.each(INJECT)("for the Kubernetes sidecar injector, when $why", async ({ env, told }) => {
    const good = {
      ONCEWARD_INJECT_LISTEN: "127.0.0.1:0",
      ONCEWARD_INJECT_OPS_LISTEN: "127.0.0.1:0",
      ONCEWARD_INJECT_TEMPLATE: join(ROOT, "test/kubernetes/injector/sidecar.json"),
      ONCEWARD_INJECT_CERTIFICATE: at("certificate"),
      ONCEWARD_INJECT_PRIVATE_KEY: at("key"),
    };
    const { code, stdout, stderr } = await start("inject", { ...good, ...env });
    expect({ stdout, stderr }).toEqual({ stdout: "", stderr: `${told}\n` });
    expect([1, 78]).toContain(code);
  });
});
