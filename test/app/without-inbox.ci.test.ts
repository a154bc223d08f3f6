import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterEach, expect, it, onTestFinished } from "vitest";
import { reservePort } from "../support/ports.ts";
import { untilReady } from "../support/ready.ts";
import { redisLab } from "../support/redis-lab.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";

const lab = redisLab();
afterEach(killAll);

const INBOX = /src\/(proxy|store\/\w+)\/inbox\//;
const OUTBOX = /src\/(app|service|store\/postgres)\/outbox|node_modules\/pg\//;

/** Reports on stderr when a matching module is loaded. */
const spy = (modules: RegExp) =>
  `data:text/javascript,${encodeURIComponent(
    `import { registerHooks } from "node:module";
   registerHooks({ load(url, context, next) {
     if (${modules}.test(url)) console.error("LOADED " + url);
     return next(url, context);
   } });`,
  )}`;
const MAIN = fileURLToPath(new URL("../../src/main.ts", import.meta.url));
/** Longer than the inbox's slowest timer, ms. */
const WATCH_MS = 1500;

/** With a settings file, whose watcher must not load the inbox either. */
function start(store: string, modules = INBOX, text = "topics: []") {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  const file = join(path, "onceward.yaml");
  writeFileSync(file, text);
  const settings = { ONCEWARD_STORE: store, ONCEWARD_CONFIG: file, SHOP_URL: `postgres://shop@/shop?host=${path}` };
  return startProcess(settings, [process.execPath, "--import", spy(modules), MAIN, "serve"]);
}

it("a sidecar without an inbox loads no inbox code and creates no inbox directory", async () => {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  const sidecar = await start(`embedded:${path}`);
  expect((await fetch(`http://${sidecar.ready.ops}/metrics`)).status).toBe(200);
  expect([sidecar.stderr(), existsSync(join(path, "CURRENT")), existsSync(join(path, "inbox"))]).toEqual([
    "",
    true,
    false,
  ]);
});

it("a sidecar without an inbox sends no inbox commands to Redis", async () => {
  const server = await lab.server();
  const monitor = await lab.client(server).monitor();
  onTestFinished(() => monitor.disconnect());
  const commands: string[] = [];
  monitor.on("monitor", (_time, args: string[]) => commands.push(args.slice(0, 8).join(" ")));
  const sidecar = await start(server.url());
  await untilReady(sidecar.ready.ops);
  await sleep(WATCH_MS);
  expect(commands.length).toBeGreaterThan(0);
  // Matches the inbox's keys, and the commands that only the inbox sends.
  expect(commands.filter((command) => /\{ow\d{4}\}[iqt]|^(persist|zscore|info memory)/i.test(command))).toEqual([]);
  expect(sidecar.stderr()).toBe("");
});

it.for([false, true])("a sidecar loads the relay and the driver only with an outbox: %s", async (hasOutbox) => {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  const settings = {
    topics: [{ name: "orders", namespace: "default", targets: ["a"] }],
    targets: { a: { url: `http://127.0.0.1:${await reservePort()}`, sign: "none" } },
    ...(hasOutbox && { outbox: { url: "env:SHOP_URL", topics: ["orders"] } }),
  };
  const sidecar = await start(`embedded:${path}`, OUTBOX, JSON.stringify(settings));
  const metrics = await (await fetch(`http://${sidecar.ready.ops}/metrics`)).text();
  expect([sidecar.stderr().includes("LOADED"), /^onceward_outbox/m.test(metrics)]).toEqual([hasOutbox, hasOutbox]);
});
