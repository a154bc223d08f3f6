/**
 * Writes every file that follows from another one: the compiled proto, the codecs, the generated pages.
 * All are made in a folder of their own first; then they replace what is there, or, with `--check`, are only compared
 * with it, each difference named.
 */
import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { DOCUMENTS } from "./documents.ts";
import { renderApiCodec } from "./support/api-codec.ts";
import { renderClientCodec } from "./support/client-codec.ts";
import { renderClientMessages } from "./support/client-messages.ts";
import type { ProtoFile } from "./support/descriptors.ts";
import { renderMessageTables } from "./support/message-tables.ts";
import { ROOT, run } from "./support/run.ts";

/** What reflection serves. */
const DESCRIPTORS = "proto/onceward.binpb";
const GOOGLE = "node_modules/google-proto-files";
/** What a sidecar speaks besides `proto/`: where it lies, by the name that everybody knows it by. */
const STANDARD = {
  "google/rpc/error_details.proto": `${GOOGLE}/google/rpc/error_details.proto`,
  "google/rpc/status.proto": `${GOOGLE}/google/rpc/status.proto`,
  "grpc/health/v1/health.proto": "node_modules/grpc-health-check/proto/health/v1/health.proto",
};
const TYPES = "src/api/gen";
/** The codec. Nothing else may lie in this folder: files whose proto is gone are removed. */
const CODEC = "src/api/codec";
/** The same: what the TypeScript client knows of the contract. */
const CLIENT = "clients/typescript/src/gen";
/** Written once and copied there: the client is a package of its own. */
const COPIED = ["protobuf-reader.ts", "protobuf-writer.ts"];
const TOOL_MINUTES_MAX = 2;

class ToolFailed extends Error {}

function tool(command: string, args: readonly string[]): void {
  const { ok, output } = run(command, args, { output: "pipe", minutesMax: TOOL_MINUTES_MAX });
  if (!ok) throw new ToolFailed(`${output.trimEnd()}\n${command} ${args[0]} failed`);
}

function produce(folder: string): void {
  mkdirSync(join(folder, dirname(DESCRIPTORS)), { recursive: true });
  const files = describe(join(folder, DESCRIPTORS));
  mkdirSync(join(folder, TYPES), { recursive: true });
  writeFileSync(join(folder, TYPES, "messages.ts"), renderMessageTables(files));
  mkdirSync(join(folder, CODEC), { recursive: true });
  for (const [name, code] of Object.entries(renderApiCodec(files))) writeFileSync(join(folder, CODEC, name), code);
  mkdirSync(join(folder, CLIENT), { recursive: true });
  writeFileSync(join(folder, CLIENT, "messages.ts"), renderClientMessages(files));
  for (const [name, code] of Object.entries(renderClientCodec(files))) writeFileSync(join(folder, CLIENT, name), code);
  for (const name of COPIED) cpSync(join(ROOT, "src/api", name), join(folder, CLIENT, name));
  for (const { path, render } of DOCUMENTS) {
    mkdirSync(join(folder, dirname(path)), { recursive: true });
    writeFileSync(join(folder, path), render(files));
  }
}

/** Writes the descriptors of all that a sidecar speaks, and returns them. */
function describe(descriptors: string): readonly ProtoFile[] {
  const folder = mkdtempSync(join(tmpdir(), "onceward-described-"));
  try {
    const [sources, json] = [join(folder, "proto"), join(folder, "files.json")];
    cpSync(join(ROOT, "proto/onceward"), join(sources, "onceward"), { recursive: true });
    for (const [name, path] of Object.entries(STANDARD)) cpSync(join(ROOT, path), join(sources, name));
    tool("buf", ["build", sources, "--as-file-descriptor-set", "-o", descriptors]);
    tool("buf", ["build", sources, "--as-file-descriptor-set", "-o", json]);
    return JSON.parse(readFileSync(json, "utf8")).file;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Every generated file under a folder, by its path from there. */
function generatedIn(folder: string): string[] {
  const patterns = [
    DESCRIPTORS,
    `${CLIENT}/*.ts`,
    `${TYPES}/messages.ts`,
    `${CODEC}/*.ts`,
    ...DOCUMENTS.map(({ path }) => path),
  ];
  return globSync(patterns, { cwd: folder });
}

interface Difference {
  readonly path: string;
  readonly kind: "missing" | "left over" | "differs";
}

function differences(fresh: string): Difference[] {
  const found: Difference[] = [];
  for (const path of new Set([...generatedIn(fresh), ...generatedIn(ROOT)])) {
    const [made, kept] = [join(fresh, path), join(ROOT, path)];
    if (!existsSync(kept)) found.push({ path, kind: "missing" });
    else if (!existsSync(made)) found.push({ path, kind: "left over" });
    else if (!readFileSync(made).equals(readFileSync(kept))) found.push({ path, kind: "differs" });
  }
  return found.sort((a, b) => (a.path < b.path ? -1 : 1));
}

function replace(fresh: string): void {
  for (const folder of [CODEC, CLIENT]) rmSync(join(ROOT, folder), { recursive: true, force: true });
  cpSync(fresh, ROOT, { recursive: true });
}

const fresh = mkdtempSync(join(tmpdir(), "onceward-generate-"));
try {
  const checkOnly = process.argv.includes("--check");
  produce(fresh);
  const found = differences(fresh);
  if (!checkOnly) replace(fresh);
  if (!checkOnly) tool("node", ["scripts/generate-types.ts"]);
  for (const { path, kind } of found) {
    const done = kind === "left over" ? "removed" : "wrote";
    process.stdout.write(`${checkOnly ? kind : done}: ${path}\n`);
  }
  process.exitCode = checkOnly && found.length > 0 ? 1 : 0;
} catch (error) {
  if (!(error instanceof ToolFailed)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
} finally {
  rmSync(fresh, { recursive: true, force: true });
}
