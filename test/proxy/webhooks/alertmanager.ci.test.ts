/** A real Alertmanager posts to the path that the manual shows. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parseYaml } from "../../../src/config/yaml.ts";
import { page } from "../../docs/followed.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { findTool } from "../../support/tools.ts";
import { eventually, openLab, PATH } from "../inbox/lab.ts";

const TOKEN = "a-token-that-alertmanager-presents";

it("delivers firing and resolved once each", { timeout: 120_000 }, async (context) => {
  const program = findTool("prometheus-alertmanager") ?? context.skip("needs prometheus-alertmanager");
  const [, yaml = ""] = /### Fixed tokens\s+```yaml\n([\s\S]*?)```/.exec(page("docs/reference/senders.md")) ?? [];
  const { webhooks } = parseYaml(yaml) as { webhooks: object[] };
  const webhook = { ...webhooks[0], path: PATH, secrets: "env:TOKEN" };
  const lab = await openLab(context, undefined, { webhook, env: { TOKEN } });

  const folder = freshFolder();
  const config = join(folder.path, "alertmanager.yaml");
  const receiver = { url: lab.url, send_resolved: true, http_config: { authorization: { credentials: TOKEN } } };
  const route = { receiver: "inbox", group_wait: "10ms", group_interval: "200ms", repeat_interval: "200ms" };
  writeFileSync(config, JSON.stringify({ route, receivers: [{ name: "inbox", webhook_configs: [receiver] }] }));
  const alertmanager = spawn(program, [
    `--config.file=${config}`,
    `--storage.path=${folder.path}`,
    "--web.listen-address=127.0.0.1:0",
    "--cluster.listen-address=",
  ]);
  const exited = once(alertmanager, "exit");
  context.onTestFinished(async () => {
    alertmanager.kill("SIGKILL");
    await exited;
    folder.remove();
  });
  let log = "";
  alertmanager.stderr.setEncoding("utf8").on("data", (text: string) => {
    log += text;
  });
  const listening = /Listening on" address=(127\.0\.0\.1:\d+)\s/;
  await eventually(() => expect(log).toMatch(listening));
  const report = async (fields: object) => {
    const body = JSON.stringify([{ labels: { alertname: "DiskFull" }, ...fields }]);
    const url = `http://${listening.exec(log)?.[1]}/api/v2/alerts`;
    const response = await fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body });
    expect(response.status).toBe(200);
  };

  const { events } = lab.deps.inboxCounters.source(PATH);
  const startsAt = new Date();
  await report({ startsAt });
  await eventually(() => expect(events.duplicate).toBeGreaterThanOrEqual(2));
  await report({ startsAt, endsAt: new Date() });
  await eventually(() => expect(events.accepted).toBeGreaterThanOrEqual(2));
  await lab.settled();
  const received = lab.upstream.received.map(({ body, headers }) => [
    JSON.parse(String(body)).status,
    headers.authorization,
  ]);
  expect(received).toEqual([
    ["firing", `Bearer ${TOKEN}`],
    ["resolved", `Bearer ${TOKEN}`],
  ]);
});
