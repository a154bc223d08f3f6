/** Builds the console's static files in memory: for `dist/`, and for a sidecar that runs from a checkout. */
import { basename, join } from "node:path";
import { build } from "esbuild";
import { ROOT } from "./run.ts";

interface BuiltConsole {
  /** By file name. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** The source files that are in the bundle, relative to the project's folder. */
  readonly inputs: readonly string[];
}

export async function buildConsole(): Promise<BuiltConsole> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: ["main.tsx", "index.html", "icon.svg"].map((name) => join(ROOT, "console", name)),
    loader: { ".html": "copy", ".svg": "copy" },
    // The image is built without the project's tsconfig.json, which console/tsconfig.json extends.
    tsconfigRaw: { compilerOptions: { jsx: "react-jsx", jsxImportSource: "preact" } },
    outdir: "assets",
    write: false,
    bundle: true,
    splitting: true, // the charts and the CSV parser load when a page needs them
    metafile: true,
    minify: true,
    format: "esm",
    target: ["chrome123", "firefox124", "safari17.5"],
    legalComments: "none", // the licences are in THIRD-PARTY.txt
    logLevel: "warning",
  });
  const files = new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
  return { files, inputs: Object.keys(metafile.inputs) };
}
