/** Writes the types of the protobuf messages. They are erased at run time, so only the type checker needs them. */
import { globSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ROOT, run } from "./support/run.ts";

const TYPES = "src/api/gen";
/** These options describe the messages that the codecs in src/api/codec read and write. */
const LOADER_OPTIONS = ["--longs=String", "--enums=String", "--defaults", "--oneofs"];

for (const name of readdirSync(join(ROOT, TYPES))) {
  if (name !== "messages.ts") rmSync(join(ROOT, TYPES, name), { recursive: true });
}
const args = [
  ...LOADER_OPTIONS,
  "--grpcLib=@grpc/grpc-js",
  "--importFileExtension=.ts",
  ...["-I", "proto", "node_modules/google-proto-files"],
  ...["-O", TYPES],
  ...globSync("onceward/**/*.proto", { cwd: join(ROOT, "proto") }).sort(),
  ...["google/rpc/error_details.proto", "google/rpc/status.proto"],
];
const { ok, output } = run("proto-loader-gen-types", args, { output: "pipe", minutesMax: 2 });
if (!ok) process.stderr.write(output);
process.exitCode = ok ? 0 : 1;
