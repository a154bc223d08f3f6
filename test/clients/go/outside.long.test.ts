import { type ChildProcess, spawn } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { packGo } from "../../../scripts/support/release.ts";
import { page } from "../../docs/followed.ts";
import { releaseCommand } from "../../docs/release-files.ts";
import { type RunningDatabase, startDatabase } from "../../support/database.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { openSql } from "../../support/sql.ts";
import { execute, GO_MS_MAX, HAS_GO, INTEGRATIONS, ROOT } from "./go.ts";
import { publish } from "./publish.ts";

const { path: folder, remove } = freshFolder();
const [proxy, readme, example] = ["onceward-go", "readme", "example"].map((name) => join(folder, name)) as [
  string,
  string,
  string,
];
const README = page("clients/go/README.md");
/** Makes Go look for modules in the unpacked release first. */
let env: Record<string, string> = {};
let archive = "";
let database: RunningDatabase;

beforeAll(async () => {
  if (!HAS_GO) return;
  [archive = ""] = await packGo(folder);
  await execute({ folder }, "tar", "-xzf", archive);
  const [cache, proxies] = (await execute({ folder: ROOT }, "go", "env", "GOMODCACHE", "GOPROXY")).split("\n");
  database = await startDatabase("postgres");
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder}/store` });
  env = {
    ONCEWARD_ADDRESS: ready.listen,
    DATABASE_URL: `host=${database.place.path} user=test dbname=postgres`,
    LISTEN: "127.0.0.1:0",
    GOPROXY: `file://${proxy},file://${cache}/cache/download,${proxies}`,
    GONOSUMDB: "github.com/onceward/*",
    GOMODCACHE: join(folder, "modules"),
    GOFLAGS: "-modcacherw -trimpath -mod=mod",
  };
}, GO_MS_MAX);
afterAll(async () => {
  await database?.stop();
  await killAll();
  remove();
}, GO_MS_MAX);

/** Starts the example, and resolves to its address once it listens. */
async function startExample(program: string): Promise<{ readonly child: ChildProcess; readonly url: string }> {
  const child = spawn(program, { env: { ...process.env, ...env }, stdio: ["ignore", "ignore", "pipe"] });
  for await (const line of createInterface(child.stderr)) {
    const address = /listening on (\S+)$/.exec(line)?.[1];
    if (address !== undefined) return { child, url: `http://${address}` };
    throw new Error(line);
  }
  throw new Error("the example has ended");
}

describe.skipIf(!HAS_GO)("outside of the checkout (skipped where Go is not installed)", () => {
  it("the client is installed as its page says, and its example charges once", { timeout: GO_MS_MAX }, async () => {
    mkdirSync(readme);
    const [install = ""] = [...README.matchAll(/```sh\n([\s\S]*?)```/g)].map((match) => match[1]);
    const place = {
      folder: readme,
      env: { ONCEWARD_ADDRESS: env.ONCEWARD_ADDRESS!, ONCEWARD_REPO: await publish(folder) },
    };
    const program = /<!-- tried -->\n```go\n([\s\S]*?)```/.exec(README)?.[1] ?? "";
    writeFileSync(join(readme, "main.go"), program);
    await execute(place, "go", "mod", "init", "example.com/shop");
    await execute(place, "sh", "-ec", install);
    const run = (text: string) => {
      writeFileSync(join(readme, "main.go"), program.replace("receipt 1", text));
      return execute(place, "go", "run", ".");
    };
    expect([await run("receipt 1"), await run("receipt 2")]).toEqual(["receipt 1 <nil>\n", "receipt 1 <nil>\n"]);
  });

  it("the client is installed from the release, which has every module", { timeout: GO_MS_MAX }, async () => {
    const shop = join(folder, "shop");
    cpSync(join(folder, archive), join(shop, archive));
    const program = /<!-- tried -->\n```go\n([\s\S]*?)```/.exec(README)?.[1] ?? "";
    writeFileSync(join(shop, "main.go"), program.replace("payment-17", "released"));
    const GOPROXY = env.GOPROXY?.replace(`file://${proxy},`, "") ?? "";
    const place = { folder: shop, env: { ...env, GOPROXY } };
    await execute(place, "sh", "-ec", `go mod init example.com/shop; ${releaseCommand(archive)}`);
    expect(await execute(place, "go", "run", ".")).toBe("receipt 1 <nil>\n");
    const modules = INTEGRATIONS.map((name) => `github.com/onceward/onceward/clients/go/${name}@v${manifest.version}`);
    await execute({ folder: shop, env }, "go", "mod", "download", ...modules);
  });

  it("the payment endpoint charges once, before and after it is killed", { timeout: GO_MS_MAX }, async () => {
    cpSync(join(ROOT, "examples/go"), example, { recursive: true });
    const drop = ["clients/go", "gen/go"].map((name) => `-dropreplace=github.com/onceward/onceward/${name}`);
    await execute({ folder: example, env }, "go", "mod", "edit", ...drop);
    await execute({ folder: example, env }, "go", "build", "-o", "payments", ".");
    const sql = openSql(database.place);
    await sql.run("CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT);");
    await sql.run("INSERT INTO accounts VALUES (1, 1000);");
    const answers: string[] = [];
    for (const order of ["17", "18"]) {
      const { child, url } = await startExample(join(example, "payments"));
      const charge = async () => (await fetch(`${url}/payments/${order}`, { method: "POST" })).text();
      answers.push(...(await Promise.all([charge(), charge(), charge()])));
      child.kill("SIGKILL");
    }
    expect(new Set(answers)).toEqual(new Set(['{"payment":"17","balance":900}\n', '{"payment":"18","balance":800}\n']));
    expect((await sql.run("SELECT balance FROM accounts;")).rows).toEqual(["800"]);
    sql.close();
  });
});
