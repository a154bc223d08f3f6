/** How single files are changed on their way into the packaged program. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import type { Plugin } from "esbuild";
import { ROOT } from "./run.ts";

/** Code that finds what lies beside it by its own place is given the place it would have under `dist/`. */
const placed: Plugin = {
  name: "placed",
  setup({ onLoad }) {
    onLoad({ filter: /\/(src\/.*\.ts|node_modules\/@grpc\/.*\.js)$/ }, ({ path }) => {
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
 * asks for, such as the whole of undici behind node:http. Each name is exported separately, so that the bundle keeps
 * only those in use, and does not copy the module for each file that imports it.
 */
const required: Plugin = {
  name: "required",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:/ }, ({ path, kind }) =>
      kind === "import-statement" ? { path, namespace: "required" } : { path, external: true },
    );
    onLoad({ filter: /.*/, namespace: "required" }, ({ path }) => {
      const names = Object.keys(process.getBuiltinModule(path) ?? {});
      const lines = names.map(
        (name, n) => `const e${n} = /* @__PURE__ */ read("${name}"); export { e${n} as ${name} };`,
      );
      const head = `const all = require("${path}"); const read = (name) => all[name]; export default all;`;
      return { contents: [head, ...lines].join("\n") };
    });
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

/**
 * The ES module build of this package loads grpc-js through `createRequire`, which a bundler cannot follow. At run time
 * that finds no grpc-js, or a second copy. Its CommonJS build has a plain `require`, and one `import()`. That is
 * replaced too, because esbuild gives a dynamic import of CommonJS only a default export.
 */
const grpcExporterAsCommonJs: Plugin = {
  name: "grpc-exporter-as-commonjs",
  setup({ onResolve, onLoad, resolve }) {
    onLoad({ filter: /\/otlp-grpc-exporter-base\/.*\.cjs$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replaceAll('await import("@grpc/grpc-js")', 'require("@grpc/grpc-js")'),
    }));
    onResolve({ filter: /^@opentelemetry\/otlp-grpc-exporter-base$/ }, ({ path, kind, resolveDir }) =>
      kind === "import-statement" ? resolve(path, { kind: "require-call", resolveDir }) : undefined,
    );
  },
};

/** The main file of this package passes `require` around as a value, which a bundler cannot follow. */
const jsoncParserAsModule: Plugin = {
  name: "jsonc-parser-as-module",
  setup({ onResolve, resolve }) {
    onResolve({ filter: /^jsonc-parser$/ }, ({ kind, resolveDir }) =>
      resolve("jsonc-parser/lib/esm/main.js", { kind, resolveDir }),
    );
  },
};

/** The sidecar is bundled apart from the commands. Sharing files with them would split it into dozens more. */
export const SIDECAR = join(ROOT, "src/app/serve.ts");

const sidecarApart: Plugin = {
  name: "sidecar-apart",
  setup({ onResolve }) {
    onResolve({ filter: /\/app\/serve\.ts$/ }, () => ({ path: "./serve.mjs", external: true }));
  },
};

/**
 * esbuild groups modules by the entry points that reach them. If everything that loads on demand also imports the
 * sidecar, all that the sidecar always needs lands in one file. Likewise, each part of a store imports that store.
 */
const oneCore: Plugin = {
  name: "one-core",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /\.ts$/ }, ({ path, kind, resolveDir }) =>
      kind === "dynamic-import" ? { path: relative(ROOT, join(resolveDir, path)), namespace: "on-demand" } : undefined,
    );
    onLoad({ filter: /.*/, namespace: "on-demand" }, ({ path }) => {
      const store = join(ROOT, ...path.split(sep).slice(0, 3), "open.ts");
      const imports = [SIDECAR, store].filter(existsSync).map((file) => `import ${JSON.stringify(file)};`);
      return { contents: `${imports.join("")} export * from ${JSON.stringify(`./${path}`)};`, resolveDir: ROOT };
    });
  },
};

const SHARED_PLUGINS = [placed, required, databaseBeside, grpcExporterAsCommonJs, jsoncParserAsModule];

export const COMMAND_PLUGINS: readonly Plugin[] = [sidecarApart, ...SHARED_PLUGINS];
export const SIDECAR_PLUGINS: readonly Plugin[] = [oneCore, ...SHARED_PLUGINS];
