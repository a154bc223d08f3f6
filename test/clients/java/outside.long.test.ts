import { type ChildProcess, spawn } from "node:child_process";
import { cpSync, globSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { JAVA_SOURCES, packJavaCopy } from "../../../scripts/support/release.ts";
import { page } from "../../docs/followed.ts";
import { releaseCommand } from "../../docs/release-files.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { openSql } from "../../support/sql.ts";
import { execute, HAS_JAVA, JAVA_MS_MAX, QUICK_JVM, ROOT } from "./java.ts";
import { startServers } from "./servers.ts";

const { path: folder, remove } = freshFolder();
const REPOSITORY = join(folder, ".m2/repository");
const README = page("clients/java/README.md");
let servers: Awaited<ReturnType<typeof startServers>>;

beforeAll(async () => {
  if (!HAS_JAVA) return;
  linkRepository(join(homedir(), ".m2/repository"), REPOSITORY, ["io", "github", "onceward"]);
  const commands = /```sh\n([\s\S]*?)```/.exec(README)?.[1] ?? "false";
  const env = { MAVEN_OPTS: [...QUICK_JVM, `-Dmaven.repo.local=${REPOSITORY}`].join(" "), URL: await commitSources() };
  await execute(folder, env, "sh", "-ec", commands.replace("<repository URL>", '"$URL"'));
  await replaceByRelease(env);
  servers = await startServers();
}, JAVA_MS_MAX);
afterAll(async () => {
  await servers?.stop();
  remove();
});

/**
 * Installs the release's archive in place of what the README's commands installed. The release's Maven step creates its
 * own jars, but reuses the compiled classes to save time.
 */
async function replaceByRelease(env: Readonly<Record<string, string>>): Promise<void> {
  const group = join(REPOSITORY, "io/github/onceward");
  const artifacts = () => globSync("**/*.{jar,pom}", { cwd: group }).sort();
  const installed = artifacts();
  rmSync(group, { recursive: true });
  const copy = join(folder, "onceward");
  for (const jar of globSync("clients/java/*/target/*.jar", { cwd: copy })) rmSync(join(copy, jar));
  const [archive = ""] = await packJavaCopy(folder, copy, env);
  await execute(folder, { HOME: folder }, "sh", "-ec", releaseCommand(archive));
  expect(artifacts()).toEqual(installed);
}

/** Returns the URL of a git repository with the current sources, committed or not. */
async function commitSources(): Promise<string> {
  const origin = join(folder, "origin");
  for (const part of JAVA_SOURCES) {
    cpSync(join(ROOT, part), join(origin, part), { recursive: true, filter: (path) => !path.endsWith("/target") });
  }
  const commit = "git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm sources";
  await execute(origin, {}, "sh", "-ec", `git init -q; git add .; ${commit}`);
  return `file://${origin}`;
}

/** A repository with everything that is in another one but the folder by that path, which is its own. */
function linkRepository(from: string, to: string, [own = "", ...rest]: readonly string[]): void {
  mkdirSync(to, { recursive: true });
  if (own === "") return;
  mkdirSync(join(from, own), { recursive: true });
  for (const name of readdirSync(from)) if (name !== own) symlinkSync(join(from, name), join(to, name));
  linkRepository(join(from, own), join(to, own), rest);
}

/** A project with one class and one dependency, as somebody writes it who has read the page. */
function writeProject(path: string, dependency: string, program: string): void {
  const coordinates = "<groupId>com.example</groupId><artifactId>shop</artifactId><version>1</version>";
  const java = "<maven.compiler.release>25</maven.compiler.release>";
  mkdirSync(join(path, "src/main/java"), { recursive: true });
  writeFileSync(
    join(path, "pom.xml"),
    `<project><modelVersion>4.0.0</modelVersion>${coordinates}
<properties>${java}</properties><dependencies>${dependency}</dependencies></project>`,
  );
  writeFileSync(join(path, "src/main/java/Main.java"), program);
}

/** Maven has our own modules, and asks no registry for them. */
const OPTIONS = ["--batch-mode", `-Dmaven.repo.local=${REPOSITORY}`];
/** Without the option, the plugin waits 15 s for the client's idle daemon threads. */
const EXEC = ["org.codehaus.mojo:exec-maven-plugin:3.8.1:java", "-Dexec.cleanupDaemonThreads=false"];
const mavenEnv = () => ({ ...servers.env, MAVEN_OPTS: QUICK_JVM.join(" ") });

/** Starts the example, and resolves to its address once it listens. */
async function startExample(path: string): Promise<{ readonly child: ChildProcess; readonly url: string }> {
  const url = `${servers.env.TEST_DATABASES.split(" ")[0]}`;
  const env = { ...process.env, ...mavenEnv(), DATABASE_URL: url, PORT: "0" };
  const args = [...OPTIONS, "--quiet", "compile", "exec:java"];
  const child = spawn("mvn", args, { cwd: path, env, stdio: ["ignore", "pipe", "inherit"] });
  const said: string[] = [];
  for await (const line of createInterface(child.stdout)) {
    const address = /listening on \/(\S+)$/.exec(line)?.[1];
    if (address !== undefined) return { child, url: `http://${address}` };
    said.push(line);
  }
  throw new Error(`the example has ended: ${said.join("\n")}`);
}

describe.skipIf(!HAS_JAVA)("outside of the checkout (skipped where a JDK or Maven is not installed)", () => {
  it("the client is installed from the release, and its example charges once", { timeout: JAVA_MS_MAX }, async () => {
    const dependency = /```xml\n([\s\S]*?)```/.exec(README)?.[1] ?? "";
    const program = /<!-- tried -->\n```java\n([\s\S]*?)```/.exec(README)?.[1] ?? "";
    const shop = join(folder, "shop");
    const run = (receipt: string) => {
      writeProject(shop, dependency, program.replace("receipt 1", receipt));
      return execute(shop, mavenEnv(), "mvn", ...OPTIONS, "compile", ...EXEC, "-Dexec.mainClass=Main");
    };
    for (const receipt of ["receipt 1", "receipt 2"]) {
      const printed = await run(receipt);
      expect(printed).toMatch(/^receipt 1$/m);
      expect(printed).not.toMatch(/Downloading.*onceward/);
    }
  });

  it("the payment endpoint charges once, before and after it is killed", { timeout: JAVA_MS_MAX }, async () => {
    const example = join(folder, "example");
    cpSync(join(ROOT, "examples/java"), example, { recursive: true });
    const sql = openSql(servers.postgres);
    await sql.run("CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT);");
    await sql.run("INSERT INTO accounts VALUES (1, 1000);");
    const answers: string[] = [];
    for (const order of ["17", "18"]) {
      const { child, url } = await startExample(example);
      const charge = async () => (await fetch(`${url}/payments/${order}`, { method: "POST" })).text();
      answers.push(...(await Promise.all([charge(), charge(), charge()])));
      child.kill("SIGKILL");
    }
    expect(new Set(answers)).toEqual(new Set(['{"payment":"17","balance":900}', '{"payment":"18","balance":800}']));
    expect((await sql.run("SELECT balance FROM accounts;")).rows).toEqual(["800"]);
    sql.close();
  });
});
