/**
 * Builds the program into `dist/`: the JavaScript bundles, and the files that they read at run time, at the same
 * relative paths as in the repository. Native packages are not bundled, and remain dependencies of the npm package.
 *
 * --image      Also copies the native packages, so that the output needs only Node to run.
 * --archive    Like --image, but also copies the Node that runs this script, and keeps the demo's payloads.
 * --package    Skips V8's code cache, which is specific to one Node version and is filled by starting the program.
 *              npm builds with this flag when it installs from a checkout or from git.
 * --out=DIR    The output folder, instead of `dist/`.
 * --arch=ARCH  The image's architecture. By default, this machine's.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, constants } from "node:zlib";
import { build, type Plugin } from "esbuild";
import { loadPayloads, PACKED_PAYLOADS } from "../src/demo/webhooks.ts";
import { billOfMaterials } from "./support/bill-of-materials.ts";
import { COMMAND_PLUGINS, SIDECAR, SIDECAR_PLUGINS } from "./support/bundling.ts";
import { buildConsole } from "./support/console-bundle.ts";
import { ownNode } from "./support/own-node.ts";
import { folderOf, NATIVE, noticesOf, type Package, readPackage, withNeeds } from "./support/packages.ts";
import { ROOT } from "./support/run.ts";

const option = (prefix: string) => process.argv.find((arg) => arg.startsWith(prefix))?.slice(prefix.length);
const OUT = option("--out=") ?? join(ROOT, "dist");
/** The target architecture, spelled as in `process.arch`. `--arch=` is empty if the builder sets no TARGETARCH. */
const ARCH = option("--arch=")?.replace("amd64", "x64") || process.arch;

/** The package with the demo's webhook payloads. They are left out of the image. */
const PAYLOADS = "node_modules/@octokit/webhooks-examples";
/** The files to copy from a native package: its code, its licence and its addon for the target architecture. */
const USED = [
  "package.json",
  "**/*.js",
  "{LICEN[CS]E,licen[cs]e,NOTICE}*",
  `prebuilds/${process.platform}-${process.platform === "darwin" ? "x64+arm64" : ARCH}/!(*.musl).node`,
];

/** The files that the program reads at run time, relative to the repository's root. */
const ASSETS = [
  "package.json",
  "proto/onceward.binpb",
  "proto/onceward/v1/*.proto",
  "src/store/**/*.{lua,sql}",
  "node_modules/google-proto-files/google/rpc/{status,error_details}.proto",
  "node_modules/@grpc/reflection/build/proto/grpc/**/*.proto",
];

/** The folder of V8's code cache, which src/onceward.js loads. */
const COMPILED = join(OUT, "compiled");
/** The timeout for each run of the program that fills the code cache, ms. */
const START_MS_MAX = 60_000;

/**
 * The code at the top of every bundled file. bundling.ts resolves asset paths against `bundleUrl`, which works from any
 * of these files because they are all in one folder.
 */
const HEAD = [
  'import { createRequire as makeRequire } from "node:module";',
  "const require = makeRequire(import.meta.url);", // bundled CommonJS packages `require` Node's built-in modules
  "const bundleUrl = import.meta.url;",
].join("\n");

const isForImage = process.argv.includes("--image");
const isForPackage = process.argv.includes("--package");
const node = process.argv.includes("--archive") ? ownNode() : undefined;

rmSync(OUT, { recursive: true, force: true });
const inputs = [
  ...(await bundle({ main: join(ROOT, "src/main.ts") }, COMMAND_PLUGINS)),
  ...(await bundle({ serve: SIDECAR }, SIDECAR_PLUGINS)),
];
const unbundled = inputs.filter(
  (file) =>
    file.startsWith("node_modules/") &&
    readFileSync(join(ROOT, file), "utf8").includes("createRequire(import.meta.url)"),
);
if (unbundled.length > 0) {
  throw new Error(`these files load packages that an installation lacks, see bundling.ts: ${unbundled.join(", ")}`);
}
cpSync(join(ROOT, "src/onceward.js"), join(OUT, "onceward.mjs"));
const assets = globSync(ASSETS, { cwd: ROOT });
for (const asset of assets) place(asset);
const page = await buildConsole();
mkdirSync(join(OUT, "console"));
for (const [name, bytes] of page.files) writeFileSync(join(OUT, "console", name), bytes);
const bundled = [...inputs, ...assets, ...page.inputs].map(folderOf).filter((folder) => folder !== undefined);
const inside = [...new Set(bundled)].map(readPackage);
if (isForImage || node !== undefined) {
  for (const one of inside) writeScannerManifest(one);
  inside.push(...placeNative());
}
if (isForImage) writeCommand();
else inside.push(packPayloads());
if (node !== undefined) cpSync(node.program, join(OUT, "node"));
inside.sort((a, b) => a.name.localeCompare(b.name));
writeFileSync(join(OUT, "THIRD-PARTY.txt"), noticesOf(inside, node));
writeFileSync(join(OUT, "sbom.cdx.json"), billOfMaterials(inside, node));
// Compiled code is valid only on the architecture that produced it.
if (!isForPackage && ARCH === process.arch) await fillCompiled();
const bytes = globSync("*.mjs", { cwd: OUT }).reduce((sum, name) => sum + statSync(join(OUT, name)).size, 0);
process.stdout.write(`dist/onceward.mjs: ${Math.round(bytes / 1024)} KiB in all\n`);

/** Writes one entry point and its chunks, and returns the files that went into them. */
async function bundle(entryPoints: Record<string, string>, plugins: readonly Plugin[]): Promise<string[]> {
  const { metafile } = await build({
    entryPoints,
    outdir: OUT,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    metafile: true,
    splitting: true, // a command loads only the chunks that it needs
    chunkNames: "[name]-[hash]", // no subfolder, because `bundleUrl` in HEAD relies on a single folder
    platform: "node",
    format: "esm",
    target: "node26",
    legalComments: "linked",
    // `debug` loads `supports-color` if it is installed. It is only here through a development dependency.
    external: [...NATIVE, "supports-color"],
    plugins: [...plugins],
    minify: true,
    banner: { js: HEAD },
    logLevel: "warning",
  });
  return Object.keys(metafile.inputs);
}

/** Copies a file from the repository to the same relative path in the output folder. */
function place(file: string): void {
  mkdirSync(dirname(join(OUT, file)), { recursive: true });
  cpSync(join(ROOT, file), join(OUT, file));
}

/** Writes a minimal package.json for a bundled package. By default, image scanners read those and not the SBOM. */
function writeScannerManifest({ name, version: given }: Package): void {
  const version = given.replace(/^v/, "");
  const folder = join(OUT, "bundled", `${name}@${version}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), `${JSON.stringify({ name, version })}\n`);
}

/** Writes the `onceward` command for the image's PATH. Its shebang has Node's full path, as the image has no `env`. */
function writeCommand(): void {
  mkdirSync(join(OUT, "bin"));
  writeFileSync(join(OUT, "bin/onceward"), '#!/nodejs/bin/node\nimport("../onceward.mjs");\n', { mode: 0o755 });
}

function placeNative(): Package[] {
  const native = withNeeds(NATIVE);
  const used = native.flatMap(({ folder }) =>
    globSync(
      USED.map((file) => join(folder, file)),
      { cwd: ROOT },
    ),
  );
  if (!used.some((file) => file.endsWith(".node"))) {
    throw new Error(`${NATIVE.join(", ")} has no addon for ${process.platform}-${ARCH}: build for amd64 or arm64`);
  }
  for (const file of used) place(file);
  return native;
}

/** Compresses the payloads that the demo uses from a 9 MB package. They are so similar that they fit in 36 kB. */
function packPayloads(): Package {
  const file = join(OUT, relative(ROOT, fileURLToPath(PACKED_PAYLOADS)));
  mkdirSync(dirname(file), { recursive: true });
  const whole = { params: { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS } };
  writeFileSync(file, brotliCompressSync(JSON.stringify(loadPayloads()), whole));
  return readPackage(PAYLOADS);
}

/** Fills V8's code cache by running `serve` with the embedded store, `serve` with Redis, and `--version`. */
async function fillCompiled(): Promise<void> {
  mkdirSync(COMPILED);
  const folder = mkdtempSync(join(tmpdir(), "onceward-build-"));
  try {
    // The Redis socket does not exist. The build needs no Redis, because a sidecar starts even if Redis is down.
    for (const store of [`embedded:${join(folder, "store")}`, `redis+unix://${join(folder, "none.sock")}`]) {
      await startOnce(["serve"], { ONCEWARD_STORE: store, ONCEWARD_OPS_LISTEN: "127.0.0.1:0" });
    }
    await startOnce(["--version"], {});
    // Node makes the cache files readable only by their owner, but the image runs as a different user.
    for (const file of globSync("*/*", { cwd: COMPILED })) chmodSync(join(COMPILED, file), 0o644);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Runs the built program once. On exit, Node writes the code cache for every module that the program loaded. */
async function startOnce(args: readonly string[], settings: Readonly<Record<string, string>>): Promise<void> {
  const others = Object.entries(process.env).filter(([name]) => !/^(ONCEWARD_|NODE_)/.test(name));
  const env = { ...Object.fromEntries(others), ...settings, ONCEWARD_LISTEN: "127.0.0.1:0" };
  const child = spawn(process.execPath, [join(OUT, "onceward.mjs"), ...args], {
    env,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: START_MS_MAX,
    killSignal: "SIGKILL",
  });
  // Stop `serve` at its first output, which reports that it is ready. Other commands exit without a signal.
  child.stdout.once("data", () => args[0] === "serve" && child.kill("SIGTERM"));
  const [code, signal] = await once(child, "exit");
  if (code !== 0) throw new Error(`onceward ${args.join(" ")} ended with ${signal ?? code}`);
}
