/** The TypeScript client of each release against the current one: its API, and the data that it stored. */

import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { idempotencyKey } from "../../clients/typescript/src/express.ts";
import { type OnceAttempt, type Onceward, SCHEMA } from "../../clients/typescript/src/index.ts";
import { openLab } from "../clients/typescript/lab.ts";
import { SECOND } from "../support/commands.ts";
import { freshFolder } from "../support/sidecar.ts";
import { LATEST_RELEASE, RELEASES } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

// The client of the first release had no `once`: client-program.ts covers it.
const TREES = RELEASES.filter(({ commit }) => !commit.startsWith("76dcc1c")).map((one) => ({
  ...one,
  tree: treeOf(one),
}));

const SOURCE = "clients/typescript/src";
const never = () => expect.unreachable();

/** The client's tests in a tree that import none of its internal modules. */
function publicTests(tree: string, entries: readonly string[]): string[] {
  return globSync("test/clients/typescript/*.test.ts", { cwd: tree }).filter((file) => {
    const imported = readFileSync(join(tree, file), "utf8").match(/(?<=clients\/typescript\/src\/)[\w/.-]+/g) ?? [];
    return imported.every((module) => entries.includes(module));
  });
}

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

const AVAILABLE = TREES.filter(({ tree }) => tree !== undefined);
if (AVAILABLE.length === 0) it.skip("the released clients need git's history", () => {});

describe.each(AVAILABLE)("after an upgrade from the TypeScript client of $version", ({ tree, commit }) => {
  const load = (file: string) => createRequire(import.meta.url)(join(tree!.path, SOURCE, file));
  let released: Onceward;
  let lab: Awaited<ReturnType<typeof openLab>>;
  beforeAll(async () => {
    lab = await openLab();
    released = load("index.ts").openOnceward({ address: lab.sidecar });
    return () => {
      released.close();
      return lab.stop();
    };
  });

  it.each<[string, object]>([
    ["plain", { b: [1n, "é"], a: new Date(0), c: {} }],
    ["with getters", { amount: new Money() }],
    // Later clients mark such a result as not replayable.
    ...(commit.startsWith("b3cb2b8") ? [["without readable fields", new (class {})()] as [string, object]] : []),
  ])("a result is replayed for the same fingerprint: %s", async (key, fingerprint) => {
    const first = await released.once("charge", key, () => ({ at: new Date(0) }), { fingerprint });
    expect(await lab.client.once("charge", key, never, { fingerprint })).toEqual(first);
  });

  it("rows in onceward_effects are found", async () => {
    using database = new DatabaseSync(":memory:");
    database.exec(SCHEMA);
    const both = (effect: () => string) => (attempt: OnceAttempt) => [
      attempt.inTx(database, effect),
      attempt.inTx(database, effect, "fee"),
    ];
    const crash = (attempt: OnceAttempt) => Promise.reject(both(() => "paid")(attempt));
    await expect(released.once("charge", "row", crash, { repeatable: true })).rejects.toEqual(["paid", "paid"]);
    await lab.advance(300 * SECOND);
    expect(await lab.client.once("charge", "row", both(never), { repeatable: true })).toEqual(["paid", "paid"]);
  });

  it("an HTTP response is replayed", async () => {
    const guards = [load("express.ts").idempotencyKey(released, () => "u1"), idempotencyKey(lab.client, () => "u1")];
    const server = createServer((request, response) =>
      guards.shift()(request, response, () => response.writeHead(201, { location: "/1" }).end("paid")),
    ).listen(0, "127.0.0.1");
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/pay?a=%20`;
    const post = () => fetch(url, { method: "POST", headers: { "idempotency-key": "k" }, body: "é" });
    await post();
    const replay = await post();
    expect([replay.status, await replay.text()]).toEqual([201, "paid"]);
    expect(Object.fromEntries(replay.headers)).toMatchObject({ location: "/1", "idempotent-replayed": "true" });
  });

  if (commit !== LATEST_RELEASE?.commit) return;

  it("its exports remain, and its own tests, examples and CLI still compile", () => {
    const { path, remove } = freshFolder();
    onTestFinished(remove);
    for (const part of ["src", "proto", "test", "clients/conformance", "examples", "scripts", "package.json"]) {
      cpSync(join(tree!.path, part), join(path, part), { recursive: true });
    }
    cpSync(join(ROOT, SOURCE), join(path, SOURCE), { recursive: true });
    symlinkSync(join(ROOT, "node_modules"), join(path, "node_modules"));
    // The types of the messages are not committed.
    execFileSync(process.execPath, ["scripts/generate-types.ts"], { cwd: path });
    const { exports } = JSON.parse(readFileSync(join(tree!.path, SOURCE, "../package.json"), "utf8"));
    const entries = Object.keys(exports).map((name) => (name === "." ? "index.ts" : `${name.slice(2)}.ts`));
    // Each entry point must still export every name, types included.
    const reexports = entries
      .filter((file) => existsSync(join(tree!.path, SOURCE, file)))
      .map((file) => {
        const text = readFileSync(join(tree!.path, SOURCE, file), "utf8");
        const lists = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(
          ([, list = ""]) => list.match(/\w+(?=\s*(?:,|$))/g) ?? [],
        );
        const declared =
          text.match(/(?<=^export (?:async |abstract )?(?:function|class|const|interface|type) )\w+/gm) ?? [];
        const names = [...new Set([...lists, ...declared])];
        expect(names, file).not.toEqual([]);
        writeFileSync(join(path, `exports-${file}`), `export type { ${names} } from "./${SOURCE}/${file}";`);
        return `exports-${file}`;
      });
    const include = [...reexports, "examples", "src/cli", ...publicTests(path, entries)];
    // The release leaves out the examples that need libraries of their own.
    const { exclude } = JSON.parse(readFileSync(join(tree!.path, "tsconfig.json"), "utf8"));
    const config = { extends: join(ROOT, "tsconfig.json"), include, exclude };
    writeFileSync(join(path, "tsconfig.json"), JSON.stringify(config));
    const { status, stdout } = spawnSync(join(ROOT, "node_modules/.bin/tsc"), { cwd: path, encoding: "utf8" });
    expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
  }, 300_000);
});
