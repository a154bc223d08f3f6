/** Runs each documented `onceward run` of a script, with a script whose worker is ended halfway. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { paste, startBeside } from "../cli/process.ts";
import { freshFolder } from "../support/sidecar.ts";
import { blockOf, page } from "./followed.ts";
import { BLOCKS } from "./recipes/blocks.ts";

const [container] = parse(blockOf(page("docs/reference/kubernetes.md"), "job")).spec.jobTemplate.spec.template.spec
  .containers;
const COMMANDS: string[] = [
  container.command.join(" "),
  ...BLOCKS.flatMap(({ code }) => code.match(/onceward run .* -- \.?\/.*/g) ?? []),
];

it("finds the CronJob, the nightly job and the examples of --help", () => {
  expect(COMMANDS.length).toBeGreaterThanOrEqual(4);
});

it.each(COMMANDS)("holds the key after a timeout, SIGKILL or SIGTERM under %s", async (command) => {
  const [beside, folder] = [await startBeside(), freshFolder()];
  onTestFinished(() => beside.stop().finally(folder.remove));
  const workers = ["timeout 0.01 sleep 600", "sh -c 'kill -KILL $$'", "sh -c 'kill -TERM $$'"];
  const runJob = (index: number) =>
    paste(command.replace(/run \S+/, `run job-${index}`).replace(/ -- .*/, " -- sh job"), beside.address, folder.path);
  const statuses = [];
  for (const [index, worker] of workers.entries()) {
    writeFileSync(join(folder.path, "job"), `echo paid >> ledger\n${worker}\nexit $?\n`);
    statuses.push((await runJob(index)).code);
  }
  expect(statuses).toEqual([124, 137, 143]);
  // The record reads UNKNOWN only after its lease has expired.
  const { stdout } = await beside.onceward("list");
  expect(stdout.match(/job-\d .*(IN_PROGRESS|UNKNOWN)/g) ?? [], stdout).toHaveLength(3);
  for (const index of workers.keys()) expect((await runJob(index)).stderr).toMatch(/IN_PROGRESS|DEAD_LETTERED/);
  expect(readFileSync(join(folder.path, "ledger"), "utf8")).toBe("paid\n".repeat(3));
});
