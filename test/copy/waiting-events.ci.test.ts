/** Copies of a store with waiting inbox events. Each test follows the steps that the command prints. */
import { Client } from "pg";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { follow, onceward } from "../cli/process.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { PostgresServer, startPooler } from "../support/postgres-server.ts";
import { MAIN } from "../support/program.ts";
import { spawnSidecar } from "../support/sidecar.ts";
import {
  backupFile,
  copy,
  countReplays,
  embedded,
  POLL,
  readySidecar,
  redis,
  rejection,
  runCopy,
  runEffects,
  type Sidecar,
  sidecarOn,
} from "./lab.ts";
import { holdAt } from "./valve.ts";

let db: PostgresServer;
beforeAll(async () => {
  db = await PostgresServer.start();
});
afterAll(() => db.remove());

const STORES = {
  Redis: async () => (await redis({ args: ["--appendonly", "yes"] })).url(),
  PostgreSQL: async () => db.url(await db.newDatabase()),
};
const KINDS = ["Redis", "PostgreSQL"] as const;
const SLOW = { timeout: 180_000 };
const ENV = { ONCEWARD_POSTGRES_TIMEOUT: "30s" };
const QUEUE = { namespace: "shop", source: "orders", target: "audit" };

/** A target of the topic, and the settings of a sidecar that delivers to it. */
async function openTarget(status: number) {
  const receiver = await openReceiver({ onTestFinished });
  const delivered: string[] = [];
  receiver.respond = async ({ body }) => {
    delivered.push(body.toString());
    return status;
  };
  const audit = { sign: "none", url: receiver.url, backoff_base: "50ms", backoff_cap: "100ms", max_attempts: 0 };
  const config = { topics: [{ name: "orders", namespace: "shop", targets: ["audit"] }], targets: { audit } };
  return { delivered, config };
}

const enqueue = ({ client }: Sidecar, key: string) => client.enqueue("orders", key, key, { namespace: "shop" });
const queueOf = async ({ call }: Sidecar) => (await call("InboxService/ListQueues", { namespace: "shop" })).queues[0];

/** A served store whose target is down, so that the event `first` waits. */
async function storeWithEvent(url: string): Promise<Sidecar> {
  const sidecar = await readySidecar(url, ENV, (await openTarget(503)).config);
  await runEffects(sidecar, 1);
  await enqueue(sidecar, "first");
  return sidecar;
}

describe.each(KINDS)("a merge on %s", SLOW, (kind) => {
  it("is rejected while the source would deliver the same events, and works after the steps it names", async () => {
    const [from, to, { delivered, config }] = [await STORES[kind](), await STORES[kind](), await openTarget(200)];
    const [old, early] = [await storeWithEvent(from), await readySidecar(to, ENV, config)];
    await runEffects(early, 1, "early");
    expect(await rejection(from, to)).toContain("pass --merge (with --finish");
    expect(await rejection(from, to, "--merge", "--check")).toContain("both stores would deliver");
    const steps = await rejection(from, to, "--merge");
    const address = { key: "k0" };
    expect((await early.call("IdempotencyService/Get", { address })).record).toBeUndefined();
    expect(await queueOf(early)).toMatchObject({ waiting: "0" });

    expect(await follow(steps, "inbox pause", old.address)).toMatchObject({ code: 0 });
    expect(await copy(from, to, "--merge")).toMatchObject({ queues: [{ ...QUEUE, waiting: 1, pausedBy: "source" }] });
    await enqueue(old, "second");
    const { stdout } = await runCopy([from, to, "--merge", "--finish"]);
    expect(delivered).toEqual([]);
    expect(await follow(stdout, "inbox resume", early.address)).toMatchObject({ code: 0 });
    await expect.poll(() => delivered.toSorted(), POLL).toEqual(["first", "second"]);
    expect(await rejection(to, from)).toMatch(/has been moved to .*: merge into that store/);
  });

  it("says whether events are sent immediately, and accepts a source that nothing serves", async () => {
    const [from, to, { delivered, config }] = [await STORES[kind](), await STORES[kind](), await openTarget(200)];
    await (await storeWithEvent(from)).stop();
    const sidecar = await readySidecar(to, ENV, config);
    expect(await runCopy([from, to, "--merge", "--check"])).toMatchObject({
      stdout: expect.stringMatching(/shop +orders +audit +1 +immediately\n.*pass --pause/s),
      stderr: expect.not.stringContaining("serve"),
    });
    await sidecar.call("InboxService/PauseQueue", QUEUE);
    expect(await copy(from, to, "--merge", "--check")).toMatchObject({ queues: [{ pausedBy: "target" }] });
    await sidecar.call("InboxService/ResumeQueue", QUEUE);
    await copy(from, to, "--merge");
    await expect.poll(() => delivered, POLL).toEqual(["first"]);
  });

  it("holds the events of a backup until a discard is repeated, by the steps of a strict sidecar", async () => {
    const [from, to, file] = [await STORES[kind](), await STORES[kind](), backupFile()];
    const { delivered, config } = await openTarget(200);
    // A backup of a running sidecar can catch an attempt, and discard skips that delivery until its lease expires.
    await (await storeWithEvent(from)).stop();
    await copy(from, file);
    const strict = await sidecarOn(to, { ...ENV, ONCEWARD_STRICT: "true" }, config);
    await expect.poll(strict.readiness, POLL).toMatch(/--merge --pause.*accept-loss/);
    const advice = (await strict.readiness()).replace("file:BACKUP STORE", `'${file}' '${to}'`);
    const { stdout } = await follow(advice, "copy", strict.address);
    const run = (...args: string[]) => onceward([...args, "--address", strict.address]);
    expect(await run("accept-loss", "--yes")).toMatchObject({ code: 0 });
    await strict.ready();
    expect(await countReplays(strict, 1)).toBe(1);
    expect(await queueOf(strict)).toMatchObject({ paused: true, waiting: "1" });
    const discard = ["inbox", "discard", "orders", "--state", "waiting", "-n", "shop", "--reason", "forged"];
    expect(await run(...discard)).toEqual({
      code: 0,
      stdout: "orders to audit: discarded 1 waiting delivery\n",
      stderr: "",
    });
    await follow(stdout, "inbox resume", strict.address);
    await enqueue(strict, "second");
    await expect.poll(() => delivered, POLL).toEqual(["second"]);
  });
});

it("merges a restored dump behind PgBouncer, whose idle connections have onceward's name", SLOW, async () => {
  const [live, restored, to] = [await db.newDatabase(), await db.newDatabase(), await STORES.Redis()];
  const pooler = await startPooler(db);
  onTestFinished(() => pooler.remove());
  await storeWithEvent(pooler.url(live));
  expect(await rejection(pooler.url(live), to, "--merge")).toContain("both stores would deliver");
  await db.client("psql", "-f", db.file("dump", await db.client("pg_dump", live)), restored);
  // The pooler then keeps two connections, and the command's own statements name both.
  const readers = [new Client(pooler.url(restored)), new Client(pooler.url(restored))];
  for (const reader of readers) await reader.connect().then(() => reader.query("BEGIN"));
  for (const reader of readers) await reader.query("COMMIT").then(() => reader.end());
  expect(await copy(pooler.url(restored), to, "--merge")).toMatchObject({ queues: [{ ...QUEUE, waiting: 1 }] });
});

it("warns if it cannot tell whether the source is served", SLOW, async () => {
  const [source, to] = [await redis({ args: ["--rename-command", "client", ""] }), await STORES.Redis()];
  await storeWithEvent(source.url());
  const warning = expect.stringMatching(/may still serve.*--pause/);
  expect(await runCopy([source.url(), to, "--merge"])).toMatchObject({ code: 0, stderr: warning });
});

it("pauses the queues of an embedded store, running or stopped", SLOW, async () => {
  const [from, to, file, { config }] = [await STORES.Redis(), embedded(), backupFile(), await openTarget(200)];
  const old = await storeWithEvent(from);
  await copy(from, file);
  const sidecar = await readySidecar(to, {}, config);
  const side = `sidecar:${sidecar.address}`;
  expect(await copy(file, side, "--merge", "--pause")).toMatchObject({ queues: [{ pausedBy: "merge" }] });
  expect(await queueOf(sidecar)).toMatchObject({ paused: true, waiting: "1" });
  await enqueue(old, "second");
  expect(await copy(from, side, "--merge", "--check")).toMatchObject({ queues: [{ pausedBy: "target" }] });
  await sidecar.stop();
  expect(await copy(from, to, "--merge")).toMatchObject({ queues: [{ pausedBy: "target" }] });
});

it.each(["Redis", "PostgreSQL", "embedded"] as const)("restores with paused queues to %s", SLOW, async (kind) => {
  const [from, file, { delivered, config }] = [await STORES.Redis(), backupFile(), await openTarget(200)];
  const to = kind === "embedded" ? embedded() : await STORES[kind]();
  await storeWithEvent(from);
  await copy(from, file);
  await copy(file, to, "--pause");
  const sidecar = await readySidecar(to, ENV, config);
  const { queues } = await sidecar.call("InboxService/ListQueues", { namespace: "shop" });
  expect(queues).toMatchObject([{ target: "audit", paused: true, waiting: "1" }]);
  await sidecar.call("InboxService/ResumeQueue", QUEUE);
  await expect.poll(() => delivered, POLL).toEqual(["first"]);
});

it.for([
  ["SIGINT", "Redis"],
  ["SIGTERM", "PostgreSQL"],
] as const)("%s in the pause reopens a source on %s", SLOW, async ([signal, kind]) => {
  const [from, target] = [await STORES[kind](), await redis()];
  const old = await storeWithEvent(from);
  await old.client.enqueue("orders", "second", "only in the pause", { namespace: "shop" });
  const valve = await holdAt(target.socket, "only in the pause");
  const child = spawnSidecar({}, [process.execPath, MAIN, "copy", from, valve.url, "--finish"]);
  onTestFinished(() => child.signal("SIGKILL"));
  await valve.held;
  child.signal(signal);
  await expect.poll(child.stderr, POLL).toContain("ending the pause");
  valve.release();
  expect(await child.exited).toMatchObject({ signal });
  expect(child.stderr()).toContain(`interrupted by ${signal}. The copy was aborted, and the source serves again`);
  expect(await countReplays(await readySidecar(from, ENV), 1)).toBe(1);
});
