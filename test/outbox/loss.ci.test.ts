/** After the store has lost events, each stream still arrives in order. */
import { execFileSync } from "node:child_process";
import { afterEach, expect, it, onTestFinished } from "vitest";
import { acceptLoss } from "../copy/lab.ts";
import { keys, POLL } from "../service/inbox/lab.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { untilReady } from "../support/ready.ts";
import { redisLab } from "../support/redis-lab.ts";
import { killAll, startProcess } from "../support/sidecar.ts";
import { type OutboxLab, openOutbox, usePostgres } from "./lab.ts";

const server = usePostgres();
const redis = redisLab();
const STREAMS = keys(20, "s");
/** With 20 streams, the kept rows fill more than a batch. */
const KEPT = 11;

afterEach(killAll);

function commit(lab: OutboxLab, from: number, to = from) {
  const numbers = Array.from({ length: to - from + 1 }, (_, n) => from + n);
  return lab.insert(...numbers.flatMap((n) => STREAMS.map((stream) => ({ stream, body: `${stream} ${n}` }))));
}

async function commitWhilePaused(lab: OutboxLab, from: number, to: number) {
  await lab.pause("a");
  await commit(lab, from, to);
  await lab.holdChecks();
}

async function expectInOrder(lab: OutboxLab, count: number) {
  await expect.poll(() => lab.bodies().length, POLL).toBeGreaterThanOrEqual(count * STREAMS.length);
  const streams = STREAMS.map((stream) => lab.bodies().filter((body) => body.startsWith(`${stream} `)));
  expect(streams).toEqual(STREAMS.map((stream) => keys(count, `${stream} `)));
}

it("restores all rows before a new one, when Redis restarts empty under two sidecars", async () => {
  const store = await redis.server();
  const lab = await openOutbox(server(), { store: store.url() });
  const other = await startProcess({ ONCEWARD_CONFIG: lab.file, ONCEWARD_STORE: store.url(), SHOP_URL: lab.url });
  await untilReady(other.ready.ops);
  await commitWhilePaused(lab, 1, KEPT);
  await store.kill();
  await commit(lab, KEPT + 1);
  await store.restartEmpty();
  await acceptLoss(lab.client());
  await expectInOrder(lab, KEPT + 1);
});

it("finds the loss at startup, without a new or a due row", async () => {
  const store = await redis.server();
  const lab = await openOutbox(server(), { store: store.url() });
  await commitWhilePaused(lab, 1, 2);
  await lab.deploy({ outbox: { topics: ["mails"] }, otherTopics: ["mails"] });
  await store.restartEmpty();
  await acceptLoss(lab.client());
  await lab.deploy({});
  await expectInOrder(lab, 2);
});

it("finds that PostgreSQL has lost only the newest events", async () => {
  const store = await PostgresServer.start({ settings: ["fsync = off"] });
  onTestFinished(() => store.remove());
  const lab = await openOutbox(server(), { store: store.url(await store.newDatabase()) });
  await commitWhilePaused(lab, 1, 2);
  await store.stop("SIGINT");
  execFileSync("cp", ["-a", store.data, `${store.data}-old`]);
  await store.resume();
  await commit(lab, 3, 4);
  await lab.holdChecks();
  // As usual, the oldest rows are checked last.
  await lab.sql("UPDATE onceward_outbox SET check_at = now() + interval '1 day' WHERE id > 40");
  await store.stop();
  await commit(lab, 5);
  execFileSync("rm", ["-r", store.data]);
  execFileSync("mv", [`${store.data}-old`, store.data]);
  await store.resume();
  await acceptLoss(lab.client());
  await lab.relayed();
  await lab.resume("a");
  await expectInOrder(lab, 5);
});

it("finds a loss that no outage has announced before it relays a new row", async () => {
  const lab = await openOutbox(server(), { store: (await redis.server()).url() });
  await lab.insert("first");
  await lab.receives(["first"]);
  await lab.insert({ ...lab.lost, stream: "s", check_at: "infinity" }, { stream: "s", body: "new" });
  await lab.receives(["first", "lost", "new"]);
});

it("restores the older rows first if a young row's check finds the loss", async () => {
  const lab = await openOutbox(server());
  const lost = (body: string, due: string) => ({ ...lab.lost, stream: "s", body, check_at: due });
  await lab.insert(lost("old", "infinity"), lost("young", "yesterday"));
  await lab.receives(["old", "young"]);
});

it("restores nothing until the operator accepts the loss", async () => {
  const store = await redis.server();
  const lab = await openOutbox(server(), { store: store.url() });
  await commitWhilePaused(lab, 1, 2);
  await store.restartEmpty();
  const info = () => lab.client().call("AdminService/GetServerInfo", {});
  await expect.poll(async () => JSON.stringify(await info()), POLL).toContain("accept-loss");
  await expect.poll(() => lab.logged.map(({ msg }) => msg), POLL).toContain("outbox rows wait for the inbox");
  expect([lab.bodies(), await lab.sql("SELECT FROM onceward_outbox WHERE check_at IS NULL")]).toEqual([[], []]);
  await redis.accept(store);
  await expectInOrder(lab, 2);
});
