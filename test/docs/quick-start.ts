/** Runs a page's quick start, which starts servers in the background. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import { reservePort } from "../support/ports.ts";
import { freshFolder } from "../support/sidecar.ts";
import { ROOT, run, withTestedProgram } from "./followed.ts";

/** Longest that a server of the page takes to start on a busy machine, ms. */
const BOUND = { timeout: 60_000, interval: 100 };

/**
 * Runs the block with this name on free ports. A command is repeated until it prints what its comment says, as a reader
 * would while the servers start.
 * @returns the number of commands
 */
export async function followQuickStart(text: string, name: string): Promise<number> {
  const [, block = ""] = new RegExp(`<!-- tried: ${name} -->\\n\`\`\`sh\\n([\\s\\S]*?)\`\`\``).exec(text) ?? [];
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const ports: Record<string, number> = { 3000: await reservePort(), 8080: await reservePort() };
  const address = `unix:${folder.path}/grpc.sock`;
  const env = {
    ...{ ONCEWARD_LISTEN: address, ONCEWARD_ADDRESS: address, ONCEWARD_OPS_LISTEN: "127.0.0.1:0" },
    ...{ ONCEWARD_STORE: `embedded:${folder.path}/store`, OTEL_SDK_DISABLED: "true" },
  };
  const steps = block
    .replace(/\b(3000|8080)\b/g, (port) => String(ports[port]))
    .replace(/\w+\.yaml/g, (file) => join(folder.path, file))
    .trim()
    .split("\n\n");
  for (const step of steps) {
    const [command = "", prints = ""] = step.split("\n# ");
    if (command.endsWith("&")) start(command.slice(0, -1), env);
    else await vi.waitFor(async () => expect(await run("bash", ["-c", command], env)).toContain(prints), BOUND);
  }
  return steps.length;
}

function start(command: string, env: Readonly<Record<string, string>>): void {
  // The command gets a process group of its own, because npm starts further processes.
  const options = { cwd: ROOT, env: { ...process.env, ...env }, detached: true, stdio: "ignore" } as const;
  const child = spawn("bash", ["-c", withTestedProgram(command)], options);
  onTestFinished(async () => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    process.kill(-child.pid, "SIGKILL");
    await once(child, "exit");
  });
}
