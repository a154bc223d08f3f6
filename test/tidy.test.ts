import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import manifest from "../package.json" with { type: "json" };
import { METHODS } from "../src/api/gen/messages.ts";
import { RPCS } from "../src/service/rpcs.ts";
import { importsOf, placesOf, type SourceFile, sources } from "./support/tree.ts";

const LINE_COLUMNS_MAX = 120;

/**
 * A file imports from its own folder and from folders of a lower rank; folders whose ranks differ only in their
 * decimals are parts of one layer. The longest matching path is a file's folder.
 */
const RANKS: Readonly<Record<string, number>> = {
  "src/base/": 0,
  "src/api/": 1,
  "src/csv/": 1,
  "src/config/": 1,
  "src/domain/": 1,
  "src/reconcile/": 2,
  "src/telemetry/": 2,
  "src/store/": 3,
  "src/store/embedded/": 4,
  "src/store/redis/scripts/": 4,
  "src/store/redis/shards/": 4.1,
  "src/store/redis/": 4.2,
  "src/store/postgres/": 4,
  "src/store/quorum/": 4,
  "src/service/": 4,
  "src/server/": 5,
  "src/proxy/http/": 6,
  "src/proxy/guard/": 7,
  "src/proxy/webhooks/": 7,
  "src/proxy/observe/": 8,
  "src/proxy/inbox/": 8,
  "src/proxy/": 9,
  "src/demo/": 10,
  "src/drill/": 10,
  "src/injector/": 10,
  "src/app/": 11,
  "src/cli/": 12,
  "src/main.ts": 13,
};

const STORE_FOLDER = /^src\/store\/(embedded|postgres|redis|quorum)\//;

/** All that `src/` may import from outside itself, apart from Node's modules. The build packs the demo's payloads. */
const IMPORTABLE = [...Object.keys(manifest.dependencies), "clients/typescript/src", "@octokit/webhooks-examples"];

/** All that `src/` may read at run time. A checkout builds the console on demand. */
const READABLE = [
  "src",
  "package.json",
  "proto",
  "node_modules/google-proto-files",
  "console",
  "scripts/support/console-bundle.ts",
];

/** The folders that may import a package. An unlisted package may be used anywhere but in `base` and `domain`. */
const PACKAGE_FOLDERS: readonly (readonly [name: RegExp, folders: readonly string[]])[] = [
  [/^(@grpc\/|grpc-)/, ["src/server/grpc/"]],
  [/^ioredis$/, ["src/store/"]],
  [/^pg$/, ["src/store/postgres/"]],
  [/^redlock$/, ["src/store/quorum/"]],
  [/^classic-level$/, ["src/store/embedded/"]],
  [/^pino$/, ["src/telemetry/"]],
  [/^@opentelemetry\//, ["src/telemetry/"]],
  [/^@exodus\/bytes\//, ["src/base/file-text.ts", "src/proxy/http/"]],
  [/^(jsonc-parser|leven)$/, ["src/base/"]],
  [/^canonicalize$/, ["src/domain/"]],
  [/^(commander|picocolors)$/, ["src/cli/"]],
  [/^clients\//, ["src/cli/", "src/demo/"]],
  [/^@octokit\//, ["src/demo/"]],
];

/** A folder of some machine: nothing a stranger has. */
const MACHINE_PATH = /(?<![\w.])\/(home|root|Users|work)\/\w|\b[A-Z]:\\\w/;

function isWithin(roots: readonly string[], path: string): boolean {
  return roots.some((root) => `${path}/`.startsWith(`${root}/`));
}

function folderOf(path: string): string | undefined {
  const fitting = Object.keys(RANKS).filter((folder) => path.startsWith(folder));
  return fitting.sort((a, b) => b.length - a.length)[0];
}

/** Undefined when it may; otherwise what is wrong, in words. */
function whyNotImport(folder: string, path: string, imported: string): string | undefined {
  const from = folderOf(imported);
  if (imported.startsWith("node:")) return undefined;
  if (!imported.startsWith("src/")) return whyNotPackage(folder, path, imported);
  if (from === undefined) return `${path} imports ${imported}: that folder has no rank`;
  const store = STORE_FOLDER.exec(imported)?.[0];
  if (store !== undefined && !path.startsWith(store) && folder !== "src/app/") {
    return `${path} imports ${imported}: only src/app/ may import from a store's folder`;
  }
  if (from === folder || liesBelow(from, folder)) return undefined;
  return `${path} imports ${imported}: ${from} does not lie below ${folder}`;
}

function liesBelow(lower: string, upper: string): boolean {
  const [low, up] = [RANKS[lower] ?? 0, RANKS[upper] ?? 0];
  if (Math.floor(low) < Math.floor(up)) return true;
  return low < up && lower.startsWith("src/store/redis/") && upper.startsWith("src/store/redis/");
}

function whyNotPackage(folder: string, path: string, name: string): string | undefined {
  if (!isWithin(IMPORTABLE, name)) return `${path} imports ${name}, which is not part of the program`;
  const folders = PACKAGE_FOLDERS.find(([pattern]) => pattern.test(name))?.[1];
  if (folders !== undefined)
    return folders.some((one) => path.startsWith(one)) ? undefined : `${path} imports ${name}: only ${folders} may`;
  const pure = folder === "src/base/" || folder === "src/domain/";
  return pure ? `${path} imports ${name}: ${folder} does without packages` : undefined;
}

/** The highest n of `NAME[n]`; 0 = none. */
function highest(name: string, lua: string): number {
  const numbers = [...lua.matchAll(new RegExp(`\\b${name}\\[(\\d+)\\]`, "g"))].map((match) => Number(match[1]));
  return Math.max(0, ...numbers);
}

function faultsOfHeader({ path, text }: SourceFile): string[] {
  const stem = path.replace(/^.*\/|\.lua$/g, "");
  const header = /^--\[\[\n([\s\S]*?)\n\]\]/.exec(text);
  if (header === null) return [`${path}: no header`];
  const [whole, said = ""] = header;
  const body = text.slice(whole.length).replace(/--.*$/gm, "");
  const faults: string[] = [];
  if (!said.startsWith(`${stem}: `)) faults.push(`${path}: the header does not begin with "${stem}: "`);
  for (const name of ["KEYS", "ARGV"]) {
    const listed = [...said.matchAll(new RegExp(`^${name}\\[(\\d+)\\]`, "gm"))].map((match) => Number(match[1]));
    const inOrder = listed.every((number, index) => number === index + 1);
    if (!inOrder) faults.push(`${path}: ${name} is not listed 1, 2, 3 … in the header`);
    const used = highest(name, body);
    if (listed.length !== used)
      faults.push(`${path}: the header lists ${listed.length} ${name}, the body uses ${used}`);
  }
  for (const word of ["Returns", "Writes"]) {
    if (!new RegExp(`^${word}\\s`, "m").test(said)) faults.push(`${path}: the header has no line "${word}"`);
  }
  return faults;
}

describe("the tests", () => {
  const tests = sources("test/**/*.ts").filter(({ path }) => path !== "test/tidy.test.ts");
  const find = (pattern: RegExp) => tests.flatMap(({ path, text }) => placesOf(pattern, path, text));

  it("guess no port: use port 0, a Unix socket or reservePort", () => {
    expect(find(/(free|unused|random)_?ports?\b|\.listen\((\{ port: )?[1-9]/i)).toEqual([]);
  });

  it("poll with expect.poll or eventually", () => {
    expect(find(/\bvi\s*\.wait(For|Until)\b/)).toEqual([]);
  });

  it("await every property, whose failure would otherwise not fail its test", () => {
    expect(find(/(?<!await )\bfc\.assert\(/)).toEqual([]);
  });

  it("say which error they expect", () => {
    const anyError = /(?<!not)\.toThrow(Error)?\((Error|""|expect\.any\w*\((Error)?\))?\)/;
    const anyRejection =
      /rejects\.(not\.|toBeDefined|toBeTruthy|toBeInstanceOf\(Error\)|\w+\(expect\.any\w*\((Error)?\))/;
    expect([...find(anyError), ...find(anyRejection)]).toEqual([]);
  });

  it("draw random numbers from a seed", () => {
    expect(find(/Math\.random\(/)).toEqual([]);
  });
});

describe("the tree", () => {
  const program = sources("src/**/*.ts");
  const scripts = sources("src/store/redis/scripts/*.lua");
  const code = sources(
    "{src,clients,examples,test,scripts,monitoring,bench}/**/*.ts",
    "console/**/*.{ts,tsx,css}",
    "src/**/*.lua",
    "proto/**/*.proto",
    "*.ts",
  );

  it("has for every RPC a row that says what it does", () => {
    const ours = Object.keys(METHODS).filter((name) => name.startsWith("onceward.v1."));
    const missing = ours.filter((name) => {
      const [service = "", method = ""] = name.replace("onceward.v1.", "").split("/");
      const rows: Readonly<Record<string, unknown>> = RPCS[service as keyof typeof RPCS];
      return rows[method] === undefined;
    });
    expect(ours.length).toBeGreaterThan(20);
    expect(missing).toEqual([]);
  });

  it("has no line that is too wide", () => {
    const tooWide = new RegExp(`^.{${LINE_COLUMNS_MAX + 1}}`, "u");
    expect(code.flatMap(({ path, text }) => placesOf(tooWide, path, text))).toEqual([]);
  });

  it("imports downwards only", () => {
    const wrong = program.flatMap((file) => {
      const folder = folderOf(file.path);
      if (folder === undefined) return [`${file.path}: its folder has no rank`];
      return importsOf(file).map((imported) => whyNotImport(folder, file.path, imported));
    });
    expect(wrong.filter((why) => why !== undefined)).toEqual([]);
  });

  it("reads only the program's own files at run time", () => {
    const fileUrl = /new URL\(\s*"([^"]+)",\s*import\.meta\.url/g;
    const wrong = program.flatMap(({ path, text }) => {
      const read = [...text.matchAll(fileUrl)].map(([, name = ""]) => join(dirname(path), name));
      const rest = text.replace(fileUrl, "").replaceAll("createRequire(import.meta.url)", "");
      const unchecked = placesOf(/import\.meta|\bimport\(`/, path, rest);
      return [
        ...read.filter((file) => !isWithin(READABLE, file)).map((file) => `${path} reads ${file}`),
        ...unchecked.map((place) => `${place} computes a path: use new URL("…", import.meta.url)`),
      ];
    });
    expect(wrong).toEqual([]);
  });

  it("has for every Lua transition the domain function that it translates", () => {
    const twins = new Set(sources("src/domain/*.ts").map(({ path }) => path));
    const twinOf = (path: string) => path.replace("src/store/redis/scripts/", "src/domain/").replace(/\.lua$/, ".ts");
    expect(scripts.map(({ path }) => path).filter((path) => !twins.has(twinOf(path)))).toEqual([]);
  });

  it("says at the head of every Lua transition which keys and arguments it takes", () => {
    expect(scripts.flatMap(faultsOfHeader)).toEqual([]);
  });

  it("names no folder of anybody's machine", () => {
    const everything = sources("**/*.{ts,lua,proto,md,json,yaml,yml,grit,sh}", ".ci/*", "Dockerfile*");
    const readable = everything.filter(({ path }) => path !== "package-lock.json");
    expect(readable.flatMap(({ path, text }) => placesOf(MACHINE_PATH, path, text))).toEqual([]);
  });
});
