import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { untilReady } from "../../test/support/ready.ts";
import { BUNDLE } from "../support/bundle.ts";
import { type SidecarOptions, startSidecar } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";
import { SECRET, type Traffic } from "./traffic.ts";

interface InboxOptions extends SidecarOptions {
  readonly concurrency: number;
}

/**
 * Starts the bundle with two GitHub paths in a namespace called `name`. `/hooks` is delivered to the upstream, and
 * `/large` to a second target, so that it is delivered while the upstream holds a backlog.
 */
export async function startInbox(workspace: Workspace, name: string, traffic: Traffic, options: InboxOptions) {
  const target = `127.0.0.1:${traffic.targetPort}`;
  const inbox = { backlog_bytes: "2048MiB", backlog_entries: 1_000_000 };
  const webhook = { scheme: "github", secrets: "env:GITHUB_SECRET", namespace: name, inbox };
  const settings = {
    http: { routes: [{ mode: "off" }] },
    webhooks: [
      { ...webhook, path: "/hooks", targets: ["upstream"] },
      { ...webhook, path: "/large", targets: ["large"] },
    ],
    targets: {
      upstream: { timeout: "30m", concurrency: options.concurrency },
      large: { url: `http://${target}/large`, sign: "none", timeout: "5m" },
    },
  };
  const file = join(workspace.directory, `${name}.yaml`);
  writeFileSync(file, JSON.stringify(settings));
  const env = {
    GITHUB_SECRET: SECRET,
    ONCEWARD_CONFIG: file,
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: target,
  };
  const sidecar = await startSidecar(workspace, name, { ...options, program: BUNDLE, env });
  await untilReady(sidecar.ops);
  return { ...sidecar, http: sidecar.http ?? "" };
}
