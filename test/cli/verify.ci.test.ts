/** `onceward reconcile --verify`, and what else `reconcile` reads from the journal, on every kind of store. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { periodText } from "../../src/reconcile/period.ts";
import type { Verification } from "../../src/reconcile/verify.ts";
import { lapseAll } from "../support/end-lease.ts";
import { eventually } from "../support/eventually.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { untilReady } from "../support/ready.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { times } from "../support/times.ts";
import { type Beside, labels, onceward, paste, startBeside } from "./process.ts";

interface Servers {
  readonly url?: string;
  readonly servers: readonly { remove(): Promise<unknown> }[];
}

const STORES: Readonly<Record<string, () => Promise<Servers>>> = {
  "the embedded store": async () => ({ servers: [] }),
  async "Redis shards"() {
    const servers = await times(3, () => RedisServer.start());
    return { servers, url: servers.map((one, n) => `s${n}=${one.url()}`).join(",") };
  },
  async "a Redis Cluster"() {
    const cluster = await RedisCluster.start();
    return { servers: [cluster], url: cluster.url() };
  },
  async PostgreSQL() {
    const server = await PostgresServer.start();
    return { servers: [server], url: server.url(await server.newDatabase()) };
  },
};

const CONDITIONS = ["--key-column", "key", "--where", "status=paid", "--failed-where", "status=returned"];
const csv = (...rows: readonly string[]) => `key,status\n${rows.join("\n")}\n`;

/** Returns a time that is later than all that has happened, and earlier than all that follows. */
async function nextTime(): Promise<number> {
  const time = Date.now() + 2;
  await eventually(async () => Date.now() > time + 1);
  return time;
}

describe.each(Object.entries(STORES))("on %s,", { timeout: 180_000 }, (name, start) => {
  const folder = freshFolder();
  let [store, beside, client] = [] as unknown as [Servers, Beside, Onceward];
  beforeAll(async () => {
    store = await start();
    const config = join(folder.path, "onceward.yaml");
    writeFileSync(config, "namespaces:\n  default:\n    journal: 90d\n");
    beside = await startBeside({ ONCEWARD_CONFIG: config, ...(store.url && { ONCEWARD_STORE: store.url }) });
    await untilReady(beside.ops);
    client = openOnceward({ address: beside.address });
    const hasStarted = async () =>
      (await client.call("AdminService/ListOutcomes", { finishedAfterMs: Date.now() - 100 })).holes.length === 0;
    await eventually(hasStarted, { timeout: 120_000 });
  }, 180_000);
  afterAll(async () => {
    client?.close();
    await beside?.stop();
    await Promise.all(store.servers.map((server) => server.remove()));
    folder.remove();
  });

  const at = (operation: string, key: string) => ({ namespace: "default", operation, stream: "", key });
  const begin = (address: ReturnType<typeof at>) =>
    client.call("IdempotencyService/Begin", { address, leaseMs: 600_000, lapsePolicy: "HOLD" });
  async function finish(operation: string, key: string, kind: "SUCCEEDED" | "FAILED" = "SUCCEEDED") {
    const address = at(operation, key);
    const fencingToken = (await begin(address)).attempt?.fencingToken ?? "";
    await client.call("IdempotencyService/Complete", { address, fencingToken, kind });
  }

  /** Returns a period that contains the work. */
  async function during(work: () => Promise<unknown>): Promise<string> {
    const from = await nextTime();
    await work();
    const to = await nextTime();
    return periodText({ from, to });
  }

  const reconcile = (operation: string, file: string, ...args: readonly string[]) =>
    onceward(["reconcile", "-", "-o", operation, ...CONDITIONS, "--margin", "0s", "--timeout", "60s", ...args], {
      stdin: file,
      env: { ONCEWARD_ADDRESS: beside.address },
    });
  async function verify(operation: string, period: string, file: string, ...args: readonly string[]) {
    const { code, stdout } = await reconcile(operation, file, "--verify", period, "--json", ...args);
    const result: Verification = JSON.parse(stdout);
    return { ...result, code, kinds: result.differences.map(({ kind, key }) => `${kind} ${key}`) };
  }

  it("--verify reports each kind of difference, and what is at the period's edge", async () => {
    await begin(at("kinds", "edge"));
    await finish("kinds", "before");
    const period = await during(async () => {
      for (const key of ["right", "absent", "twice", "again", "returned", "pending"]) await finish("kinds", key);
      for (const key of ["declined", "paid"]) await finish("kinds", key, "FAILED");
      await client.call("AdminService/Forget", { address: at("kinds", "again"), reason: "test", actor: "test" });
      await finish("kinds", "again");
      await finish("other", "absent");
      await begin(at("kinds", "late"));
      await begin(at("kinds", "held"));
      await lapseAll(client);
    });
    for (const key of ["edge", "late"]) {
      const decision = { resolution: "SUCCEEDED", reason: "test", actor: "test" } as const;
      await client.call("AdminService/Resolve", { address: at("kinds", key), ...decision });
    }
    const reference = downstreamKeyOf(at("kinds", "right")).slice(0, 18);
    const paid = [reference, "twice", "twice", "again", "returned", "paid", "held", "late", "foreign", "before"];
    const file = csv(...paid.map((key) => `${key},paid`), "returned,returned", "declined,returned", "pending,pending");
    const result = await verify("kinds", period, file);
    expect(result).toMatchObject({ code: 1, rows: 13, matched: 3, holes: [], unchecked: [{ key: "edge" }] });
    expect(result.kinds.sort()).toEqual([
      "NO_RECORD before",
      "NO_RECORD foreign",
      "NO_ROW absent",
      "RECORD_FAILED paid",
      "REPEATED again",
      "REPEATED twice",
      "ROW_FAILED returned",
      "UNDECIDED pending",
      "UNFINISHED held",
    ]);
    expect(result.differences.find(({ key }) => key === "before")?.note).toContain("needs --margin 1h");
  });

  it("--verify passes after the amendment that its report names, and not after that is undone", async () => {
    const period = await during(() => Promise.all(["a", "b"].map((key) => finish("amend", key))));
    const file = csv("a,paid", "b,paid", "b,returned");
    const report = await reconcile("amend", file, "--verify", period);
    expect(report).toMatchObject({ code: 1, stderr: "", stdout: expect.stringContaining("Amounts are not compared.") });
    const [find = "", resolve = ""] = report.stdout.match(/onceward (find|resolve) KEY.*/g) ?? [];
    const follow = async (line: string) => {
      const { token = "" } = labels((await paste(find.replace("KEY", "b"), beside.address)).stdout);
      const ended = await paste(
        line.replace("KEY", "b").replace("TOKEN", /\d+/.exec(token)?.[0] ?? ""),
        beside.address,
      );
      expect(ended.code, ended.stderr).toBe(0);
    };
    await follow(resolve);
    const passed = await reconcile("amend", file, "--verify", period);
    expect(passed).toMatchObject({ code: 0, stdout: expect.stringContaining("No differences. Amounts are not") });
    await follow(resolve.replace("--failed", "--succeeded"));
    expect(await verify("amend", period, file)).toMatchObject({ code: 1, kinds: ["ROW_FAILED b"] });
  });

  it("--verify fails for a period with a hole, and without a journal", async () => {
    const [, to] = (await during(() => finish("hole", "a"))).split("..");
    const period = `2026-01-01T00:00Z..${to}`;
    const result = await verify("hole", period, csv("a,paid"));
    expect(result).toMatchObject({ code: 1, matched: 1, differences: [] });
    expect(result.holes).not.toEqual([]);
    const none = await reconcile("hole", csv("a,paid"), "--verify", period, "-n", "plain");
    expect(none).toMatchObject({ code: 1, stdout: expect.stringContaining("this namespace has no journal") });
  });

  it("--retry-missing takes a journaled success as the proof of the key column and the part", async () => {
    const period = await during(async () => {
      await finish("proof", "paid");
      await begin(at("proof", "held"));
      await lapseAll(client);
    });
    const file = csv(`${downstreamKeyOf(at("proof", "paid"), "bank")},paid`);
    const args = ["--retry-missing", period, "--apply", "--reason", "test"];
    const wrong = await reconcile("proof", file, ...args);
    expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining("no row names the record that succeeded") });
    expect(wrong.stderr).not.toContain("--trust-key-column");
    const right = await reconcile("proof", file, ...args, "--part", "bank");
    expect(right).toMatchObject({ code: 0, stderr: "", stdout: expect.stringContaining("Released 1 record") });
  });

  if (name !== "the embedded store") return;

  it.each([
    [["--verify", "2026-01-01T00:00Z..2999-01-01T00:00Z"], "The period ends in the future"],
    [["--verify", "2026-01-01T00:00Z..2026-01-02T00:00Z", "--apply"], "cannot be used with option '--apply'"],
  ])("%j is rejected", async (args, message) => {
    const ended = await reconcile("bad", csv("a,paid"), ...args);
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
  });

  it("--verify is rejected until a condition names the type column", async () => {
    const period = await during(() => finish("type", "a"));
    const ended = await reconcile("type", "key,status,type\na,paid,charge\n", "--verify", period);
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining("--where 'type=charge'") });
  });

  it("get says that it computed the downstream key, and for which part", async () => {
    await finish("get", "a");
    const get = async (...args: readonly string[]) => (await beside.onceward("get", "a", "-o", "get", ...args)).stdout;
    expect(await get()).toMatch(new RegExp(`${downstreamKeyOf(at("get", "a"))}\\s+computed for no part`));
    const withPart = new RegExp(`${downstreamKeyOf(at("get", "a"), "bank")}\\s+computed for the part "bank"`);
    expect(await get("--part", "bank")).toMatch(withPart);
  });
});
