/** OncewardHttpNoRequests relies on these metrics to tell a bypassed proxy from a working or disabled one. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { openService } from "../support/guarded.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../support/sidecar.ts";

let folder: ReturnType<typeof freshFolder>;
beforeEach(() => {
  folder = freshFolder();
});
afterEach(async () => {
  await killAll();
  folder.remove();
});

const scrape = async ({ ready }: RunningSidecar) => (await fetch(`http://${ready.ops}/metrics`)).text();

it("reports no listener when the proxy is disabled", async () => {
  const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  expect(await scrape(sidecar)).toContain("\nonceward_http_listening 0\n");
});

it("reports the listener and counts a request that is only observed", async () => {
  const service = await openService((_, response) => void response.end("ok"));
  onTestFinished(() => service.close());
  const config = join(folder.path, "onceward.yaml");
  writeFileSync(config, "http: { routes: [{ mode: observe }] }");
  const sidecar = await startProcess({
    ONCEWARD_CONFIG: config,
    ONCEWARD_STORE: `embedded:${folder.path}/store`,
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: service.address,
    ONCEWARD_HTTP_OBSERVATIONS: join(folder.path, "observed.log"),
  });
  const response = await fetch(`http://${sidecar.ready.http}/orders`, { method: "POST", body: "{}" });
  expect(await response.text()).toBe("ok");
  const metrics = await scrape(sidecar);
  expect(metrics).toContain("\nonceward_http_listening 1\n");
  expect(metrics).toContain('onceward_http_requests_total{onceward_http_answer="passed"} 1\n');
});
