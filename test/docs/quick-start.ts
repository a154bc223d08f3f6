/** Runs a page's quick start, which starts servers in the background. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { onTestFinished } from "vitest";
import { eventually } from "../support/eventually.ts";
import { reservePort } from "../support/ports.ts";
import { freshFolder } from "../support/sidecar.ts";
import { blocksOf, run, withTestedProgram } from "./followed.ts";
import { expectShown } from "./shown.ts";

/**
 * Runs the blocks with this name in an empty folder, on free ports. Empty lines separate the steps. A step is repeated
 * until it prints what its comments say, as a reader would while the servers start.
 * @returns what each step printed, except for the servers
 */
export async function followQuickStart(
  text: string,
  name: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<string[]> {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const ports: Record<string, number> = { 3000: await reservePort(), 8080: await reservePort() };
  const address = `unix:${folder.path}/grpc.sock`;
  const env = {
    ONCEWARD_LISTEN: address,
    ONCEWARD_ADDRESS: address,
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
    OTEL_SDK_DISABLED: "true",
    ...variables,
  };
  const steps = blocksOf(text, name)
    .flatMap((block) => block.trim().split("\n\n"))
    .map((step) => `cd "${folder.path}"\n${step.replace(/\b(3000|8080)\b/g, (port) => String(ports[port]))}`);
  const outputs: string[] = [];
  for (const step of steps) {
    const [command = "", ...prints] = step.split("\n# ");
    const attempt = async () => {
      const output = await run("bash", ["-c", command], env);
      for (const line of prints) expectShown(output, line, command);
      return output;
    };
    if (command.endsWith("&")) start(command.slice(0, -1), env);
    else outputs.push(await eventually(attempt));
  }
  return outputs;
}

function start(command: string, env: Readonly<Record<string, string>>): void {
  // The command gets a process group of its own, so that its children are killed with it.
  const options = { env: { ...process.env, ...env }, detached: true, stdio: "ignore" } as const;
  const child = spawn("bash", ["-c", withTestedProgram(command)], options);
  onTestFinished(async () => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    process.kill(-child.pid, "SIGKILL");
    await once(child, "exit");
  });
}
