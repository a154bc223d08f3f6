/** How single files are changed on their way into the packaged program. */
import { readFileSync } from "node:fs";
import { dirname, relative, sep } from "node:path";
import type { Plugin } from "esbuild";
import { ROOT } from "./run.ts";

/** Code that finds what lies beside it by its own place is given the place it would have under `dist/`. */
const placed: Plugin = {
  name: "placed",
  setup({ onLoad }) {
    onLoad({ filter: /\/((src|examples)\/.*\.ts|node_modules\/@grpc\/.*\.js)$/ }, ({ path }) => {
      const url = (of: string) =>
        `new URL(${JSON.stringify(`./${relative(ROOT, of).split(sep).join("/")}`)}, bundleUrl)`;
      const text = readFileSync(path, "utf8");
      if (path.endsWith(".ts")) {
        // What is required later is bundled all the same: a `require` is, and is carried out where it stands.
        const bundled = text.replaceAll("lazyRequire(", "require(").replaceAll("import.meta.url", `${url(path)}.href`);
        return { contents: bundled, loader: "ts" };
      }
      return { contents: text.replaceAll("__dirname", `require("node:url").fileURLToPath(${url(dirname(path))})`) };
    });
  },
};

/**
 * Node's own modules are required rather than imported: an import reads every export of them, and so loads what nobody
 * asks for, such as the whole of undici behind node:http.
 */
const required: Plugin = {
  name: "required",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:/ }, ({ path, kind }) =>
      kind === "import-statement" ? { path, namespace: "required" } : { path, external: true },
    );
    onLoad({ filter: /.*/, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = require(${JSON.stringify(path)})`,
    }));
  },
};

/** The database is no part of the bundle: whoever copies the bundle alone is told what to do about it. */
const databaseBeside: Plugin = {
  name: "database-beside",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^classic-level$/ }, ({ path, kind }) =>
      kind === "import-statement" ? { path, namespace: "beside" } : { path, external: true },
    );
    onLoad({ filter: /.*/, namespace: "beside" }, ({ path }) => ({
      contents: `
        try { module.exports = require("${path}"); } catch (cause) {
          if (cause.code !== "MODULE_NOT_FOUND") throw cause;
          throw new Error("the embedded store needs the package ${path}, which is not here. Install onceward with " +
            "npm rather than copy a part of it, or let ONCEWARD_STORE name a Redis", { cause });
        }`,
    }));
  },
};

export const PLUGINS: readonly Plugin[] = [placed, required, databaseBeside];
