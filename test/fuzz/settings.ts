/** The settings file and the access file. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAccessFile } from "../../src/config/access/file.ts";
import { ConfigError, loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { type Target, variantOf, withVariant } from "./target.ts";

const SETTINGS = `lease: 30s
namespaces:
  pay: &policy { retention: 2d }
  refunds: *policy
http:
  routes:
    - match: { path: /charges/*, methods: [POST] }
      key: json:/id
webhooks:
  - { path: /in, scheme: github, secrets: "env:SECRET", targets: [audit] }
topics:
  - name: orders
    targets: [audit]
targets:
  audit: { url: "http://127.0.0.1:3000/events", sign: none }
`;
const ACCESS = `callers:
  - name: payments
    token_sha256: ${"a".repeat(64)}
    namespaces: &all [pay, refunds]
    role: caller
  - { name: console, certificate: console.example, namespaces: *all, role: operator }
`;
/** Nothing is started, so no address here or in an input is used. */
const ENVIRONMENT = {
  ...GUARD_CHOICES,
  ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
  ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:3000",
  SECRET: SENDER_SECRETS.github,
};

function readSettings(bytes: Buffer): void {
  const folder = mkdtempSync(join(tmpdir(), "onceward-fuzz-"));
  try {
    const file = join(folder, "onceward.yaml");
    writeFileSync(file, bytes);
    loadSettings({ ...ENVIRONMENT, ONCEWARD_CONFIG: file }, parseYaml);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function readAccess(bytes: Buffer): void {
  parseAccessFile(bytes.toString(), { hasClientCa: true });
}

export const settings = {
  seeds: () => [withVariant(0, SETTINGS), withVariant(1, ACCESS)],
  run(input) {
    try {
      variantOf(input, [readSettings, readAccess])(input.subarray(1));
      return `read ${input[0]}`;
    } catch (error) {
      if (!(error instanceof ConfigError) || /call stack|is not a function|Cannot read prop/.test(error.message))
        throw error;
      return error.problems[0]?.slice(-40) ?? "";
    }
  },
} satisfies Target;
