import { type ChildProcess, spawn } from "node:child_process";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { PROBLEMS } from "../../src/proxy/http/problem.ts";
import { openService } from "../support/guarded.ts";
import { reservePort } from "../support/ports.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { linesOf, page, ROOT, run, withTestedProgram } from "./followed.ts";

const text = page("docs/guard.md");
const running: ChildProcess[] = [];
afterEach(async () => {
  const ended = running.splice(0);
  for (const { pid = 0 } of ended) process.kill(-pid, "SIGTERM");
  await Promise.all(ended.map((child) => child.exitCode ?? new Promise((resolve) => child.once("close", resolve))));
});

it("a stranger comes from nothing to a replayed answer in five commands", async () => {
  const folder = freshFolder();
  const [install, service, sidecar, ...calls] = linesOf(text, "guard");
  expect([install, calls.length]).toEqual(["npm ci", 2]);
  const ports: Record<string, number> = { 8080: await reservePort(), 3000: await reservePort() };
  const here = (line = "") => line.replace(/8080|3000/g, (port) => String(ports[port]));
  const env = {
    ONCEWARD_STORE: `embedded:${folder.path}`,
    ONCEWARD_LISTEN: "127.0.0.1:0",
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
  };
  let printed = "";
  for (const line of [service, sidecar]) {
    const options = { cwd: ROOT, env: { ...process.env, ...env }, detached: true };
    const child = spawn("bash", ["-c", withTestedProgram(here(line)).replace(/ &$/, "")], options);
    child.stdout.on("data", (piece) => {
      printed += piece;
    });
    running.push(child);
  }
  await vi.waitUntil(() => printed.includes("onceward is ready"), { timeout: 60_000 });
  const answers = [];
  for (const call of calls)
    answers.push(await run("bash", ["-c", here(call).replace("-i", "-si --retry 9 --retry-all-errors")]));
  expect(answers.map((answer) => answer.endsWith("receipt 1\n"))).toEqual([true, true]);
  expect(answers.map((answer) => answer.includes("Idempotent-Replayed: true"))).toEqual([false, true]);
  folder.remove();
});

it("replays the response that an operator stores for a held key", { timeout: 120_000 }, async () => {
  const folder = freshFolder();
  onTestFinished(() => killAll().finally(folder.remove));
  const upstream = await openService((_, response) => response.writeHead(500).end());
  onTestFinished(upstream.close);
  const { ready } = await startProcess({
    ONCEWARD_STORE: `embedded:${folder.path}`,
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: upstream.address,
  });
  const shell = (command: string) => run("bash", ["-c", command], { ONCEWARD_ADDRESS: ready.listen });
  const headers = { authorization: "Bearer alice", "idempotency-key": "order-17" };
  const post = () => fetch(`http://${ready.http}/charges`, { method: "POST", headers });

  expect(await (await post()).text()).toBe("");
  const [key = ""] = /\w+:order-17/.exec(await shell("onceward list --state unknown")) ?? [];
  expect(await shell(linesOf(text, "resolve").join("\n").replace("<key>", key))).toContain("RESOLVED");
  const retry = await post();
  expect([retry.status, retry.headers.get("content-type"), await retry.text()]).toEqual([
    201,
    "application/json",
    '{"id":17}',
  ]);
});

it("the page has every error, with its status", () => {
  const rows = [...text.matchAll(/^\| <a id="([\w-]+)"><\/a>`\1` \| (\d+) \|/gm)].map(([, name, status]) => [
    name,
    Number(status),
  ]);
  const ours = Object.entries(PROBLEMS).filter(([name]) => !name.startsWith("webhook_"));
  expect(rows).toEqual(ours.map(([name, { status }]) => [name.replaceAll("_", "-"), status]));
});
