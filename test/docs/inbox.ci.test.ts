import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { DatabaseSync } from "node:sqlite";
import { json } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { event, openLab } from "../proxy/inbox/lab.ts";
import { commandsOf } from "../simulation/operations/manual.ts";
import { reservePort } from "../support/ports.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { blockOf, follow, page, run, sqlOf, statementsOf, stepsOf, withTestedProgram } from "./followed.ts";
import { followQuickStart } from "./quick-start.ts";
import { expectShown } from "./shown.ts";

const PAGE = page("docs/inbox.md") + page("docs/reference/inbox.md");

it("leads from nothing to a redriven dead letter", { timeout: 180_000 }, async () => {
  const outputs = await followQuickStart(PAGE, "inbox");
  expect(outputs).toHaveLength(5);
  expect(outputs.at(-1)).toContain("SUCCEEDED");
});

it("enqueues an event and shows its gap with the page's settings", async () => {
  const folder = freshFolder();
  onTestFinished(() => killAll().finally(folder.remove));
  const settings = blockOf(PAGE, "settings")
    .replace(/:(8080|7602)\b/g, ":0")
    .replace(/audit\.example|127\.0\.0\.1:3000/g, `127.0.0.1:${await reservePort()}`);
  writeFileSync(`${folder.path}/inbox.yaml`, settings);
  const serve = withTestedProgram(blockOf(PAGE, "serve"));
  const sidecar = await startProcess({}, ["bash", "-c", `cd "${folder.path}" && exec env ${serve}`]);
  const steps = stepsOf(PAGE);
  expect(steps).toHaveLength(3);
  for await (const { asked, printed, prints } of follow(steps, sidecar.ready)) expectShown(printed, prints, asked);
});

it("lists the dead letters of every source after a target's outage", { timeout: 180_000 }, async () => {
  const server = createServer((_, response) => response.writeHead(500).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const folder = freshFolder();
  onTestFinished(() => void server.close());
  onTestFinished(() => killAll().finally(folder.remove));
  const topics = ["orders", "refunds"].map((name) => ({ name, targets: ["audit"] }));
  const targets = { audit: { url: `http://127.0.0.1:${port}/events`, sign: "none", max_attempts: 1 } };
  writeFileSync(`${folder.path}/inbox.yaml`, JSON.stringify({ topics, targets }));
  const { ready } = await startProcess({
    ONCEWARD_CONFIG: `${folder.path}/inbox.yaml`,
    ONCEWARD_STORE: `embedded:${folder.path}/store`,
  });
  const onceward = (line = "") =>
    run(process.execPath, [MAIN, ...line.split(" ").slice(1)], { ONCEWARD_ADDRESS: ready.listen });
  for (const { name } of topics) await onceward(`onceward inbox enqueue ${name} ${name}-1 --body {}`);
  const [, list] = commandsOf("findOutage", { "--namespace payments": "--namespace default" });
  const listed = async () => (await onceward(list?.line)).match(/^\w+-1\b/gm)?.toSorted();
  await expect.poll(listed, { timeout: 60_000 }).toEqual(["orders-1", "refunds-1"]);
});

/** A target that runs the page's transaction. It loses the response to each first attempt, after the commit. */
async function startTarget() {
  const [table = "", transaction = ""] = sqlOf(PAGE);
  const [begin = "", insert = "", update = "", commit = ""] = statementsOf(transaction);
  const database = new DatabaseSync(":memory:");
  database.exec(`${table} CREATE TABLE accounts (id, balance); INSERT INTO accounts VALUES (1, 0)`);
  let acknowledged = 0;
  const server = createServer(async (request, response) => {
    const { headers } = request;
    const { cents } = (await json(request)) as { cents: number }; // the test's own body
    database.exec(begin);
    const { changes } = database
      .prepare(insert)
      .run({ id: `${headers["webhook-id"]}${headers["onceward-replay"] ?? ""}` });
    if (changes === 1) database.prepare(update).run({ cents, account: 1 });
    database.exec(commit);
    if (headers["onceward-attempt"] === "1") response.destroy();
    else response.end(() => acknowledged++);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  onTestFinished(() => void server.close());
  const state = () => ({ acknowledged, ...database.prepare("SELECT balance FROM accounts").get() });
  return { url: `http://127.0.0.1:${port}/events`, state };
}

it("processes a repeated event once, and once more per replay run", { timeout: 180_000 }, async () => {
  const target = await startTarget();
  const folder = freshFolder();
  onTestFinished(() => killAll().finally(folder.remove));
  const settings = {
    topics: [{ name: "credits", targets: ["bank"] }],
    targets: { bank: { url: target.url, sign: "none", backoff_base: "100ms" } },
  };
  writeFileSync(`${folder.path}/inbox.yaml`, JSON.stringify(settings));
  const { ready } = await startProcess({
    ONCEWARD_CONFIG: `${folder.path}/inbox.yaml`,
    ONCEWARD_STORE: `embedded:${folder.path}/store`,
  });
  const inbox = (...args: readonly string[]) =>
    run(process.execPath, [MAIN, "inbox", ...args], { ONCEWARD_ADDRESS: ready.listen });
  const poll = () => expect.poll(target.state, { timeout: 60_000 });

  await inbox("enqueue", "credits", "first", "--body", '{"cents":100}');
  await inbox("enqueue", "credits", "second", "--body", '{"cents":5}');
  await poll().toEqual({ acknowledged: 2, balance: 105 });
  await inbox("replay", "credits", "--target", "bank", "--key", "first", "--run", "again", "--reason", "test");
  await poll().toEqual({ acknowledged: 3, balance: 205 });
});

it("ends on the newest state if the target compares versions, but not if it deduplicates by id", async (context) => {
  const [, save = ""] = /const SAVE = `(.*?)`/s.exec(page("docs/ordering.md")) ?? [];
  const database = new DatabaseSync(":memory:");
  onTestFinished(() => database.close());
  database.exec("CREATE TABLE orders (id TEXT PRIMARY KEY, status TEXT, version BIGINT NOT NULL DEFAULT -1)");
  const lab = await openLab(context, undefined, {
    webhook: { stream: "json:/s", sequence: "json:/n", order: "newer" },
    targets: { upstream: { backoff_base: "1s", breaker_failures: 0 } },
  });
  // It processes every request, but the response to 3 is a timeout until 2 has arrived.
  lab.upstream.respond = ({ id }) => {
    database.prepare(save.replaceAll("$", "?")).run("order-17", `state ${id}`, Number(id));
    return id === "3" && !lab.upstream.ids().includes("2") ? 504 : 200;
  };
  await lab.accept(event("1", { s: "order-17", n: 1 }));
  await lab.settled();
  await lab.accept(event("3", { s: "order-17", n: 3 }));
  await expect.poll(() => lab.metrics().deliveries.failed).toBeGreaterThan(0);
  await lab.accept(event("2", { s: "order-17", n: 2 }));
  await lab.settled();
  expect(lab.upstream.ids().join("")).toMatch(/^13+23$/);
  expect([...new Set(lab.upstream.ids())].at(-1), "the last event that deduplication by id lets through").toBe("2");
  expect(database.prepare("SELECT status FROM orders").all()).toMatchObject([{ status: "state 3" }]);
});
