/** Follows docs/tutorial.md in an empty project. Each client's tests call it. */
import { mkdirSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { environmentOf, execute, OWN_NODE, succeed } from "../package/stranger.ts";
import { DATABASE } from "../support/database.ts";
import { reservePort } from "../support/ports.ts";
import { programFolder } from "../support/postgres-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { page, ROOT } from "./followed.ts";

interface Setup {
  /** The folder of a running PostgreSQL server's socket. The tutorial gets a new database in it. */
  readonly socketFolder: string;
  /** The TypeScript client, if it is already packed. It replaces the page's `npm pack`. */
  readonly tarball?: string;
  /** Tells a package manager where to find packages. */
  readonly env?: Readonly<Record<string, string>>;
}

const BLOCK = /<!-- tutorial: (\w+)(?: (\S+))? -->\n```\w+\n([\s\S]*?)```/g;

/** Runs the page's commands in one shell, and compares their output with the comments below them. */
export async function followTutorial(variant: "express" | "fastapi", setup: Setup): Promise<void> {
  const { path: parent, remove } = freshFolder();
  onTestFinished(remove);
  // The folder itself is no link, so that `../shop` stays inside `parent`.
  mkdirSync(join(parent, "onceward"));
  for (const name of ["scripts", "src", "clients"]) symlinkSync(join(ROOT, name), join(parent, "onceward", name));

  const blocks = [...page("docs/tutorial.md").matchAll(BLOCK)].filter(
    ([, name]) => name === "both" || name === variant,
  );
  const commands = blocks.map(([, , file, code]) => (file ? `cat > ${file} <<'FILE'\n${code}FILE\n` : code)).join("");
  const server = `postgres://test@${encodeURIComponent(setup.socketFolder)}:5432`;
  const script = commands
    .replace("npm ci\n", "") // this checkout is installed already
    .replace(/^npm pack .*/m, (line) => (setup.tarball ? `cp '${setup.tarball}' .` : line))
    .replace(/postgres:\/\/\S+/, `${server}/tutorial`)
    .replaceAll("8000", String(await reservePort()));

  const address = `127.0.0.1:${await reservePort()}`;
  const env = {
    ...setup.env,
    PATH: `${environmentOf({ folder: parent, node: OWN_NODE }).PATH}${delimiter}${programFolder()}`,
    ONCEWARD_LISTEN: address,
    ONCEWARD_ADDRESS: address,
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
  };
  const shell = { folder: parent, node: OWN_NODE, env };
  await succeed(shell, "psql", `${server}/${DATABASE}`, "-c", "CREATE DATABASE tutorial");
  const cleanUp = "trap 'kill $(jobs -p) 2>/dev/null; cat onceward.log server.log >&2' EXIT";
  const { stdout, stderr } = await execute(shell, "bash", "-c", `${cleanUp}\ncd onceward\n${script}`);

  const shellBlocks = blocks.flatMap(([, , file, code]) => (file ? [] : [code])).join("");
  const expected = [...shellBlocks.matchAll(/^# (.*)$/gm)].map(([, line]) => line);
  expect(expected).toContain("2|payment-2");
  expect(stdout.trimEnd().split("\n").slice(-expected.length), stdout + stderr).toEqual(expected);
}
