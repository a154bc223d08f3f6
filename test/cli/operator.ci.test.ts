import { hash } from "node:crypto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { sleep } from "../../src/base/wait.ts";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { type Beside, labels, startBeside } from "./process.ts";

/** More than fit on one page. */
const MANY = 1200;
const BATCH = 400;

/** A test runs up to ten commands. Each starts Node, which takes a second, or several on a busy machine. */
const COMMANDS_MS_MAX = 120_000;

describe("the operator CLI", { timeout: COMMANDS_MS_MAX }, () => {
  /** A running sidecar, with functions that run the CLI against it. */
  let beside: Beside;
  beforeAll(async () => {
    beside = await startBeside();
  });
  afterAll(() => beside.stop());

  /** Leaves a record whose lease has lapsed under the hold policy. */
  async function lapsed(key: string, ...more: readonly string[]): Promise<string> {
    const { value } = await beside.json("begin", key, "--hold", "--lease", "100ms", ...more);
    await sleep(150);
    return value.attempt.fencingToken;
  }

  it("lists a record in state UNKNOWN and resolves it, and callers then get the operator's result", async () => {
    const token = await lapsed("stuck", "--operation", "charge");
    expect(await beside.onceward("begin", "stuck", "-o", "charge")).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^UNRESOLVED: /),
    });

    const list = await beside.onceward("list", "--state", "unknown");
    expect(list).toMatchObject({ code: 0, stderr: "" });
    expect(list.stdout).toMatch(/^KEY +OPERATION +STREAM +STATE +ATTEMPTS +UPDATED +LEASE +TOKEN/);
    expect(list.stdout).toMatch(new RegExp(`^stuck +charge +UNKNOWN +1 .*${token}`, "m"));

    const settle = ["resolve", "stuck", "-o", "charge", "--succeeded", "--reason", "seen at the bank"];
    expect(await beside.json(...settle, "--token", "1")).toMatchObject({ code: 1, value: { outcome: "FENCED" } });
    const resolved = await beside.onceward(...settle, "--token", token, "--result", '"paid"', "--actor", "kim");
    expect(resolved).toMatchObject({ code: 0, stderr: "", stdout: expect.stringMatching(/^RESOLVED: /) });
    const replay = await beside.json("begin", "stuck", "-o", "charge");
    expect(replay.value).toMatchObject({ outcome: "REPLAY", record: { result: { body: '"paid"' } } });
    expect(await beside.onceward(...settle)).toMatchObject({ code: 1, stdout: expect.stringMatching(/^FINISHED: /) });
  });

  it("resolves with --failed and with --retry", async () => {
    await Promise.all([lapsed("fails"), lapsed("runs")]);
    const settle = (key: string, how: string) => beside.onceward("resolve", key, how, "--reason", "r");
    expect(await settle("fails", "--failed")).toMatchObject({ code: 0 });
    expect(await settle("runs", "--retry")).toMatchObject({ code: 0 });
    expect(await beside.json("begin", "fails")).toMatchObject({ value: { record: { state: "FAILED" } } });
    expect(await beside.json("begin", "runs")).toMatchObject({ value: { outcome: "STARTED" } });
    expect(await settle("nowhere", "--retry")).toMatchObject({ code: 1 });
  });

  it("forgets a record", async () => {
    await beside.onceward("begin", "oblivion");
    const forget = ["forget", "oblivion", "--reason", "a test"];
    const expectedOutput = /^FORGOTTEN: [\s\S]*^DELETE FROM onceward_effects WHERE id = '[0-9a-f]{64}';$/m;
    expect(await beside.onceward(...forget)).toMatchObject({ code: 0, stdout: expect.stringMatching(expectedOutput) });
    expect(await beside.json(...forget)).toMatchObject({ code: 1, value: { outcome: "NOT_FOUND" } });
  });

  it("prints, on forget, the SQL that deletes the effect's rows from the table onceward_effects", async () => {
    const forget = ["forget", "paid", "-o", "charge", "--reason", "a test"];
    const id = effectIdOf({ namespace: "default", operation: "charge", stream: "", key: "paid" });
    const [deleteRow, deleteFingerprintRow] = [id, hash("sha256", `fingerprint:${id}`)].map(
      (row) => `DELETE FROM onceward_effects WHERE id = '${row}';`,
    );
    expect((await beside.onceward(...forget)).stdout).toContain(`${deleteRow}\n${deleteFingerprintRow}`);
    expect(await beside.json(...forget)).toMatchObject({ value: { deleteRow, deleteFingerprintRow } });
  });

  it("forgets a record with --token only if the record is unfinished and has that token", async () => {
    const seen = await lapsed("was-dead", "-o", "charge");
    await beside.onceward("resolve", "was-dead", "-o", "charge", "--succeeded", "--reason", "seen at the bank");
    const forget = ["forget", "was-dead", "-o", "charge", "--reason", "was dead", "--token"];
    const fenced = await beside.onceward(...forget, seen);
    expect(fenced).toMatchObject({ code: 1, stdout: expect.stringMatching(/^FENCED: /) });
    expect(labels(fenced.stdout)).toMatchObject({ state: "SUCCEEDED", token: seen });
    expect(await beside.json("begin", "was-dead", "-o", "charge")).toMatchObject({ value: { outcome: "REPLAY" } });
    const stuck = await lapsed("is-stuck");
    expect(await beside.onceward("forget", "is-stuck", "--reason", "stuck", "--token", "1")).toMatchObject({ code: 1 });
    expect(await beside.onceward("forget", "is-stuck", "--reason", "stuck", "--token", stuck)).toMatchObject({
      code: 0,
    });
  });

  it("force-releases a lease with --token only if the lease has that token", async () => {
    const client = openOnceward({ address: beside.address, timeoutMs: 10_000 });
    const { fencingToken } = await client.call("LeaseService/Acquire", { resource: "nightly" });
    client.close();
    const force = ["lease", "force-release", "-r", "nightly", "--reason", "stuck", "--token"];
    expect(await beside.json(...force, "1")).toMatchObject({ code: 1, value: { outcome: "FENCED" } });
    expect(await beside.json(...force, fencingToken)).toMatchObject({ code: 0, value: { outcome: "RELEASED" } });
  });

  it("reports on stderr that no records match, and leaves stdout empty", async () => {
    const text = await beside.onceward("list", "-n", "empty");
    expect(text).toMatchObject({
      code: 0,
      stdout: "",
      stderr: expect.stringMatching(/no matching unfinished records/),
    });
    expect(await beside.onceward("list", "--older-than", "1h", "--json")).toMatchObject({ code: 0, stdout: "" });
  });

  it("lists all pages, one record per line, up to --limit", async () => {
    const client = openOnceward({ address: beside.address, timeoutMs: 10_000 });
    for (let first = 0; first < MANY; first += BATCH) {
      const items = Array.from({ length: BATCH }, (_, i) => ({ address: { namespace: "many", key: `k${first + i}` } }));
      await client.call("IdempotencyService/BeginBatch", { items });
    }
    client.close();
    const lines = async (...more: readonly string[]) => {
      const { stdout } = await beside.onceward("list", "--namespace", "many", ...more);
      return stdout.trimEnd().split("\n");
    };
    const all = (await lines("--json")).map((line) => JSON.parse(line));
    expect(new Set(all.map((record) => record.address.key)).size).toBe(MANY);
    expect(all[0]).toMatchObject({ state: "IN_PROGRESS", fencingToken: expect.stringMatching(/^\d{16}$/) });
    expect(await lines("--json", "--limit", "1100")).toHaveLength(1100);
    expect(await lines("--limit", "3")).toHaveLength(4);
    expect(await lines("--state", "retryable", "--state", "in-progress", "--limit", "2", "--json")).toHaveLength(2);
  });

  it("shows the sidecar's info and call statistics", async () => {
    const info = await beside.onceward("info");
    expect(info.code).toBe(0);
    expect(labels(info.stdout)).toMatchObject({ store: "embedded", "default lease": "30s", "limit key max": "512B" });
    expect(await beside.json("info")).toMatchObject({ code: 0, value: { storeKind: "embedded" } });

    await beside.onceward("begin", "counted", "-n", "counts");
    const stats = await beside.onceward("stats");
    expect(stats).toMatchObject({ code: 0, stdout: expect.stringMatching(/^counts +Begin +STARTED +1 /m) });
    const { value } = await beside.json("stats");
    const counts = value.namespaces.find((one: { namespace: string }) => one.namespace === "counts");
    expect(counts.outcomes).toContainEqual({ rpc: "Begin", outcome: "STARTED", count: "1" });
  });

  it("shows the most retried operations and records", async () => {
    for (let count = 0; count < 3; count++)
      await beside.onceward("begin", "hot", "-n", "retried", "--operation", "mail");
    const { stdout } = await beside.onceward("stats");
    expect(stdout).toMatch(/^NAMESPACE +OPERATION +RECENT DUPLICATES\n(.*\n)*?retried +mail +2 *$/m);
    expect(stdout).toMatch(/^retried +mail +hot +2 *$/m);
  });
});
