/**
 * `npm run generate:python` writes the stubs within the Python client, or into the folder that is named. They are made
 * by the oldest protoc whose output runs on all versions of protobuf since 3.20: what newer ones write refuses older
 * runtimes.
 */
import { chmodSync, globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pythonWith } from "./support/python.ts";
import { ROOT, run } from "./support/run.ts";

/** The stubs need at least these versions of grpcio and protobuf: keep clients/python/pyproject.toml in step. */
const TOOLS = ["grpcio-tools==1.86.1", "mypy-protobuf==5.1.0", "protobuf==7.37.1"];
const STUBS = "onceward/v1";
const MINUTES_MAX = 2;

/** protoc starts its plugins as programs. */
function plugin(folder: string, python: string, name: string, main: string): string {
  const file = join(folder, name);
  writeFileSync(file, `#!/bin/sh\nexec '${python}' -c 'from mypy_protobuf.main import ${main}; ${main}()'\n`);
  chmodSync(file, 0o755);
  return `--plugin=${name}=${file}`;
}

const target = resolve(process.argv[2] ?? join(ROOT, "clients/python/src"));
const python = await pythonWith(TOOLS);
const folder = mkdtempSync(join(tmpdir(), "onceward-stubs-"));
rmSync(join(target, STUBS), { recursive: true, force: true });
mkdirSync(target, { recursive: true });
const { ok, output } = run(
  python,
  [
    ...["-m", "grpc_tools.protoc", "-Iproto", "-Inode_modules/google-proto-files"],
    plugin(folder, python, "protoc-gen-mypy", "main"),
    plugin(folder, python, "protoc-gen-mypy_grpc", "grpc"),
    ...[`--python_out=${target}`, `--grpc_python_out=${target}`],
    ...[`--mypy_out=quiet:${target}`, `--mypy_grpc_out=quiet:${target}`],
    ...globSync("onceward/v1/*.proto", { cwd: join(ROOT, "proto") }).sort(),
  ],
  { output: "pipe", minutesMax: MINUTES_MAX },
);
rmSync(folder, { recursive: true, force: true });
// Messages alone have no services.
for (const file of globSync("types_pb2_grpc.*", { cwd: join(target, STUBS) })) rmSync(join(target, STUBS, file));
process.stderr.write(output);
process.exitCode = ok ? 0 : 1;
