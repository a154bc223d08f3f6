/** The TypeScript client of b3cb2b8 against the current one: its API, and the data that it stored. */

import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { idempotencyKey } from "../../clients/typescript/src/express.ts";
import { type OnceAttempt, type Onceward, SCHEMA } from "../../clients/typescript/src/index.ts";
import { openLab } from "../clients/typescript/lab.ts";
import { SECOND } from "../support/commands.ts";
import { freshFolder } from "../support/sidecar.ts";
import { RELEASES } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const tree = treeOf(RELEASES.find(({ commit }) => commit.startsWith("b3cb2b8"))!);
const lab = await openLab();
afterAll(async () => {
  await lab.stop();
  tree?.remove();
});

const SOURCE = "clients/typescript/src";
const never = () => expect.unreachable();

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

describe.skipIf(tree === undefined)("after an upgrade from the released TypeScript client", () => {
  const load = (file: string) => createRequire(import.meta.url)(join(tree!.path, SOURCE, file));
  let released: Onceward;
  beforeAll(() => {
    released = load("index.ts").openOnceward({ address: lab.sidecar });
    return released.close;
  });

  it.each([
    ["plain", { b: [1n, "é"], a: new Date(0), c: {} }],
    ["with getters", { amount: new Money() }],
    ["without readable fields", new (class {})()],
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

  it("its exports remain, and its own tests, examples and CLI still compile", () => {
    const { path, remove } = freshFolder();
    onTestFinished(remove);
    for (const part of ["src", "test", "clients/conformance", "examples", "scripts", "package.json"]) {
      cpSync(join(tree!.path, part), join(path, part), { recursive: true });
    }
    cpSync(join(ROOT, SOURCE), join(path, SOURCE), { recursive: true });
    symlinkSync(join(ROOT, "node_modules"), join(path, "node_modules"));
    const index = readFileSync(join(tree!.path, SOURCE, "index.ts"), "utf8");
    writeFileSync(join(path, "exports.ts"), index.replace(/from ".*"/g, `from "./${SOURCE}/index.ts"`));
    const tests = ["ask", "effect-row", "express", "fastify", "grpc", "http", "once", "queue", "run", "services"];
    const include = [
      "exports.ts",
      "examples",
      "src/cli",
      ...tests.map((name) => `test/clients/typescript/${name}.test.ts`),
    ];
    // The released sidecar, which these files import, was written for the types of a later Node.
    for (const file of ["src/base/sha256.ts", ...globSync("src/server/guard/*.ts", { cwd: path })]) {
      writeFileSync(join(path, file), `// @ts-nocheck\n${readFileSync(join(path, file), "utf8")}`);
    }
    writeFileSync(join(path, "tsconfig.json"), JSON.stringify({ extends: join(ROOT, "tsconfig.json"), include }));
    const { status, stdout } = spawnSync(join(ROOT, "node_modules/.bin/tsc"), { cwd: path, encoding: "utf8" });
    expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
  }, 300_000);
});
