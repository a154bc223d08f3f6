import { type ChildProcess, spawn } from "node:child_process";
import { copyFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { packPython } from "../../../scripts/support/release.ts";
import { ROOT } from "../../../scripts/support/run.ts";
import { page } from "../../docs/followed.ts";
import { releaseCommand } from "../../docs/release-files.ts";
import { type RunningDatabase, startDatabase } from "../../support/database.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { openSql } from "../../support/sql.ts";
import { execute, PYTHON_MS_MAX } from "./python.ts";
import { offlinePip } from "./wheels.ts";

const { path: parent, remove } = freshFolder();
const folder = join(parent, "shop");
const checkout = join(parent, "onceward");
const PYTHON = join(folder, "venv/bin/python");
const README = page("clients/python/README.md");

let env: Record<string, string> = {};
let database: RunningDatabase;

/** A project next to a checkout. Dependencies come from cached wheels, so pip contacts no registry. */
beforeAll(async () => {
  mkdirSync(folder);
  cpSync(join(ROOT, "clients/python"), join(checkout, "clients/python"), { recursive: true });
  await execute({}, "python3", "-m", "venv", join(folder, "venv"));
  database = await startDatabase("postgres");
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder}/store` });
  env = {
    PATH: `${join(folder, "venv/bin")}:${process.env.PATH}`,
    ...(await offlinePip()),
    ONCEWARD_GIT_URL: `file://${checkout}`,
    ONCEWARD_ADDRESS: ready.listen,
    DATABASE_URL: `host=${database.place.path} user=test dbname=postgres`,
  };
  const [wheel = ""] = await packPython(folder, env);
  await execute({ cwd: folder, env }, "sh", "-c", releaseCommand(wheel));
}, PYTHON_MS_MAX);
afterAll(async () => {
  await database?.stop();
  await killAll();
  remove();
});

/** Does what a page says to install. */
async function install(text: string): Promise<void> {
  await execute({ cwd: folder, env }, "sh", "-c", /pip install [^\n`]+/.exec(text)?.[0] ?? "");
}

function exampleOf(name: string): string {
  const block = new RegExp(`<!-- ${name} -->\\n *\`\`\`python\\n([\\s\\S]*?)\`\`\``).exec(README)?.[1] ?? "";
  return block.replace(new RegExp(`^${/^ */.exec(block)?.[0]}`, "gm"), "");
}

function run(program: string): Promise<string> {
  writeFileSync(join(folder, "shop.py"), program);
  return execute({ cwd: folder, env }, "python", "shop.py");
}

/** Starts the payment endpoint, and resolves to its address once it listens. */
async function startPayments(): Promise<{ readonly child: ChildProcess; readonly url: string }> {
  const args = ["-m", "uvicorn", "--port", "0", "payments:app"];
  const child = spawn(PYTHON, args, {
    cwd: folder,
    env: { ...process.env, ...env },
    stdio: ["ignore", "ignore", "pipe"],
  });
  const said: string[] = [];
  for await (const line of createInterface(child.stderr)) {
    const url = /running on (http:\S+)/.exec(line)?.[1];
    if (url !== undefined) return { child, url };
    said.push(line);
  }
  throw new Error(said.join("\n"));
}

describe("the Python client outside of the checkout", () => {
  const first = exampleOf("tried");

  it("is installed from the release's wheel, and its example charges once", async () => {
    expect([await run(first), await run(first)]).toEqual([
      "charging\nreceipt of payment-17\n",
      "receipt of payment-17\n",
    ]);
  });

  it("has the licence in the wheel", async () => {
    const read = 'from importlib.metadata import distribution as d; print(d("onceward").read_text("licenses/LICENSE"))';
    expect(await run(read)).toBe(`${page("LICENSE")}\n`);
  });

  it("is installed from a git URL, with the Django migration", { timeout: PYTHON_MS_MAX }, async () => {
    const git = "git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false";
    await execute({ cwd: checkout }, "sh", "-c", `git init -q && git add . && ${git} commit -qm client`);
    await execute({ env }, "pip", "uninstall", "--yes", "onceward");
    await install(README.slice(README.indexOf('pip install "git+')));
    expect(await execute({ env }, "pip", "show", "--files", "onceward")).toContain("django/migrations/0001_initial.py");
    expect(await run(first.replace("payment-17", "payment-19"))).toBe("charging\nreceipt of payment-19\n");
  });

  it("runs the payment example, which charges once and repeats a rejection", { timeout: PYTHON_MS_MAX }, async () => {
    const sql = openSql(database.place);
    copyFileSync(join(ROOT, "examples/python/payments.py"), join(folder, "payments.py"));
    // The client is installed already.
    const [command = "missing"] = /pip install [^\n`]+/.exec(page("examples/python/payments.py")) ?? [];
    await install(command.replace("../onceward/clients/python", ""));
    const { child, url } = await startPayments();
    onTestFinished(() => void child.kill("SIGKILL"));
    const charge = async (order: string) => {
      const response = await fetch(`${url}/payments/${order}`, { method: "POST" });
      return `${response.status} ${await response.text()}`;
    };
    const receipt = '200 {"payment":"17","balance":900}';
    expect(await Promise.all([charge("17"), charge("17")])).toEqual([receipt, receipt]);
    expect((await sql.run("SELECT balance FROM accounts;")).rows).toEqual(["900"]);

    await sql.run("DELETE FROM accounts;");
    const rejection = '402 {"detail":"the charge was declined"}';
    expect([await charge("18"), await charge("18")]).toEqual([rejection, rejection]);
    sql.close();
  });
});
