/**
 * Makes the packaged program in `dist/`: a few bundled files, and beside them what they read, laid out as in the
 * repository. What is native stays a dependency of the package. With `--image` it lies there too, so that the
 * folder needs nothing but Node. With `--package` nothing is made for this very Node, and so
 * nothing is started: npm builds like that wherever it installs from a checkout or from git.
 * `--out=` names another folder than `dist/`. `--arch=` is the image's architecture, by default this machine's.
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
import { folderOf, NATIVE, noticesOf, type Package, readPackage, withNeeds } from "./support/packages.ts";
import { ROOT } from "./support/run.ts";

const option = (prefix: string) => process.argv.find((arg) => arg.startsWith(prefix))?.slice(prefix.length);
const OUT = option("--out=") ?? join(ROOT, "dist");
/** As Node names it. A builder that does not know the target passes an empty value. */
const ARCH = option("--arch=")?.replace("amd64", "x64") || process.arch;

/** Where the demo's payloads come from; no image has them. */
const PAYLOADS = "node_modules/@octokit/webhooks-examples";
/** What of a native package is used at run time, on the target architecture. */
const USED = [
  "package.json",
  "**/*.js",
  "{LICEN[CS]E,licen[cs]e,NOTICE}*",
  `prebuilds/${process.platform}-${ARCH}/!(*.musl).node`,
];

/** What the program reads at run time, from the project's folder. */
const ASSETS = [
  "package.json",
  "proto/onceward.binpb",
  "proto/onceward/v1/*.proto",
  "src/store/**/*.{lua,sql}",
  "node_modules/google-proto-files/google/rpc/{status,error_details}.proto",
  "node_modules/@grpc/reflection/build/proto/grpc/**/*.proto",
];

/** Where the program looks for what V8 makes of it: see src/onceward.js. */
const COMPILED = join(OUT, "compiled");
/** How long one start may take that fills it, ms. */
const START_MS_MAX = 60_000;

/** Runs at the head of every file of the bundle; all have one place. */
const HEAD = [
  'import { createRequire as makeRequire } from "node:module";',
  "const require = makeRequire(import.meta.url);", // packages that are CommonJS inside still ask for Node's own modules
  "const bundleUrl = import.meta.url;",
].join("\n");

const isForImage = process.argv.includes("--image");
const isForPackage = process.argv.includes("--package");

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
if (isForImage) {
  for (const one of inside) writeScannerManifest(one);
  inside.push(...placeNative());
  writeCommand();
} else inside.push(packPayloads());
inside.sort((a, b) => a.name.localeCompare(b.name));
writeFileSync(join(OUT, "THIRD-PARTY.txt"), noticesOf(inside));
writeFileSync(join(OUT, "sbom.cdx.json"), billOfMaterials(inside));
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
    splitting: true, // what a command does not need is not read
    chunkNames: "[name]-[hash]", // beside the entry: all have one place
    platform: "node",
    format: "esm",
    target: "node24",
    legalComments: "linked",
    // `debug` loads `supports-color` if it is installed, and only a development dependency brings it.
    external: [...NATIVE, "supports-color"],
    plugins: [...plugins],
    minify: true,
    banner: { js: HEAD },
    logLevel: "warning",
  });
  return Object.keys(metafile.inputs);
}

/** Puts a file of the project where it has the same place under `dist/`. */
function place(file: string): void {
  mkdirSync(dirname(join(OUT, file)), { recursive: true });
  cpSync(join(ROOT, file), join(OUT, file));
}

/** By default, image scanners find a package by its package.json, and do not read the SBOM. */
function writeScannerManifest({ name, version: given }: Package): void {
  const version = given.replace(/^v/, "");
  const folder = join(OUT, "bundled", `${name}@${version}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), `${JSON.stringify({ name, version })}\n`);
}

/** The command on the image's PATH. It names Node's path, because the image has no `env` to find it. */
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

/** Writes what the demo reads of a package of 9 MB, in 36 kB: much is in all of the payloads. */
function packPayloads(): Package {
  const file = join(OUT, relative(ROOT, fileURLToPath(PACKED_PAYLOADS)));
  mkdirSync(dirname(file), { recursive: true });
  const whole = { params: { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS } };
  writeFileSync(file, brotliCompressSync(JSON.stringify(loadPayloads()), whole));
  return readPackage(PAYLOADS);
}

/** Starts the program once in each way that matters. */
async function fillCompiled(): Promise<void> {
  mkdirSync(COMPILED);
  const folder = mkdtempSync(join(tmpdir(), "onceward-build-"));
  try {
    // Nobody listens on that socket: a sidecar starts without its Redis.
    for (const store of [`embedded:${join(folder, "store")}`, `redis+unix://${join(folder, "none.sock")}`]) {
      await startOnce(["serve"], { ONCEWARD_STORE: store, ONCEWARD_OPS_LISTEN: "127.0.0.1:0" });
    }
    await startOnce(["--version"], {});
    // Node writes the files for their owner only, and the image runs as another user.
    for (const file of globSync("*/*", { cwd: COMPILED })) chmodSync(join(COMPILED, file), 0o644);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Node keeps what V8 made of everything that was used, when it ends. */
async function startOnce(args: readonly string[], settings: Readonly<Record<string, string>>): Promise<void> {
  const others = Object.entries(process.env).filter(([name]) => !/^(ONCEWARD_|NODE_)/.test(name));
  const env = { ...Object.fromEntries(others), ...settings, ONCEWARD_LISTEN: "127.0.0.1:0" };
  const child = spawn(process.execPath, [join(OUT, "onceward.mjs"), ...args], {
    env,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: START_MS_MAX,
    killSignal: "SIGKILL",
  });
  // A sidecar says that it is ready, and is stopped; a command ends by itself.
  child.stdout.once("data", () => args[0] === "serve" && child.kill("SIGTERM"));
  const [code, signal] = await once(child, "exit");
  if (code !== 0) throw new Error(`onceward ${args.join(" ")} ended with ${signal ?? code}`);
}
