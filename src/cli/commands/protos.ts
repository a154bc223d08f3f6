import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Command } from "commander";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { readErrorReason } from "../../base/file-text.ts";
import { printError, usageError, withExitCode } from "../exit.ts";
import { printable } from "../format.ts";
import { withExample } from "../options.ts";
import { print } from "../output.ts";

/** Where the files lie, in a checkout and beside the packaged program alike. Each has its name from there. */
const OURS = fileURLToPath(new URL("../../../proto/", import.meta.url));
const GOOGLE = fileURLToPath(new URL("../../../node_modules/google-proto-files/", import.meta.url));
/** What our files import and no protoc brings along, and what the details of our errors are made of. */
const IMPORTED = ["google/rpc/status.proto", "google/rpc/error_details.proto"];

interface ProtosOptions {
  readonly force?: true;
}

interface ProtoFile {
  readonly path: string;
  readonly text: string;
  /** What stands there now; undefined = nothing. */
  readonly before: string | undefined;
}

const EXIT_HELP = `
Writes onceward/v1/*.proto, google/rpc/status.proto and google/rpc/error_details.proto. The Go stubs are in the module
github.com/onceward/onceward/gen/go.

Exit status: 0 if all files are in place; 1 if an existing file differs, in which case nothing is written.`;

export function protosCommand(): Command {
  const command = new Command("protos")
    .argument("<dir>", "output directory; created if missing")
    .description("Writes the .proto files that clients are generated from. Does not need a sidecar.")
    .option("--force", "replace files that differ")
    .addHelpText("after", EXIT_HELP);
  return withExample(
    command,
    "onceward protos proto",
    "protoc -I proto --python_out=. proto/onceward/v1/*.proto proto/google/rpc/*.proto",
  ).action(withExitCode(protos));
}

async function protos(folder: string, { force }: ProtosOptions): Promise<ExitCode> {
  try {
    const files = filesFor(folder);
    const foreign = files.filter(({ text, before }) => before !== undefined && before !== text);
    if (foreign.length > 0 && !force) {
      for (const { path } of foreign) printError(`${printable(path)} has different content`);
      printError("nothing was written: choose another directory, or overwrite with --force");
      return EXIT_CODE.no;
    }
    print(files.map(write).join("\n"));
    return EXIT_CODE.done;
  } catch (error) {
    throw usageError(`cannot write to ${printable(folder)}: ${readErrorReason(error)}`, error);
  }
}

function filesFor(folder: string): readonly ProtoFile[] {
  const ours = globSync("onceward/v1/*.proto", { cwd: OURS }).sort();
  const sources = [
    ...ours.map((name) => ({ name, source: join(OURS, name) })),
    ...IMPORTED.map((name) => ({ name, source: join(GOOGLE, name) })),
  ];
  return sources.map(({ name, source }) => {
    const path = join(folder, name);
    const before = existsSync(path) ? readFileSync(path, "utf8") : undefined;
    return { path, text: readFileSync(source, "utf8"), before };
  });
}

/** Writes one file where it has to be written, and says so. */
function write({ path, text, before }: ProtoFile): string {
  if (before === text) return `unchanged ${printable(path)}`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return `wrote ${printable(path)}`;
}
