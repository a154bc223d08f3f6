import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { afterAll, expect, it, vi } from "vitest";
import { PROBLEMS } from "../../src/proxy/http/problem.ts";
import { freshFolder } from "../support/sidecar.ts";
import { page, ROOT, run } from "./followed.ts";

const PAGE = page("docs/webhooks.md");
/** Longest that a server of the page takes to start on a busy machine, ms. */
const BOUND = { timeout: 60_000, interval: 100 };

const folder = freshFolder();
const started: ChildProcess[] = [];
afterAll(async () => {
  for (const child of started) {
    // Each is a group of its own, since npm starts further processes.
    if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, "SIGKILL");
    if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
  }
  folder.remove();
});

async function freePort(): Promise<string> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  server.close();
  return String(typeof address === "object" ? address?.port : "");
}

/** Starts what the page runs in the background. */
function start(command: string): void {
  const env = {
    ...{
      ...process.env,
      ONCEWARD_LISTEN: "127.0.0.1:0",
      ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
      OTEL_SDK_DISABLED: "true",
    },
    ONCEWARD_STORE: `embedded:${folder.path}/store`,
  };
  started.push(spawn("bash", ["-c", command], { cwd: ROOT, env, detached: true, stdio: "ignore" }));
}

it("leads from nothing to a replayed answer in five commands", async () => {
  const [, block = ""] = /<!-- tried: webhook -->\n```sh\n([\s\S]*?)```/.exec(PAGE) ?? [];
  const [service, guard] = [await freePort(), await freePort()];
  const here = block
    .replaceAll("webhooks.yaml", join(folder.path, "webhooks.yaml"))
    .replaceAll("3000", service)
    .replaceAll("8080", guard);
  const steps = here.trim().split("\n\n");
  expect(steps).toHaveLength(5);
  for (const step of steps) {
    const [command = "", prints = ""] = step.split("\n# ");
    if (command.endsWith("&")) start(command.slice(0, -1));
    else {
      const output = () => run("bash", ["-c", command]);
      // The page's reader looks until the servers are there.
      await vi.waitFor(async () => expect(await output()).toContain(prints), BOUND);
    }
  }
});

it("explains every reason for which a delivery is refused", () => {
  const names = Object.keys(PROBLEMS).filter((name) => name.startsWith("webhook_"));
  const missing = names.filter((name) => !PAGE.includes(`<a id="${name.replaceAll("_", "-")}"></a>`));
  expect(names.length).toBeGreaterThan(5);
  expect(missing).toEqual([]);
});
