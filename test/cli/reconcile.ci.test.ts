import { hash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { type OnceAttempt, type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { listAll, onlyIfUnchanged, runChanges } from "../../src/reconcile/bulk.ts";
import { previewOf } from "../../src/reconcile/preview.ts";
import { eventually } from "../support/eventually.ts";
import { untilReady } from "../support/ready.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { times } from "../support/times.ts";
import { type Beside, onceward, startBeside } from "./process.ts";

const DAY_MS = 86_400_000;

// `onceward reconcile` compares records in state UNKNOWN with an export, which is a payment provider's CSV file.
// It resolves a record as succeeded if the effect happened, and releases it for a retry if it did not.
describe.each(["embedded", "redis"])("bulk operator commands on the %s store:", (store) => {
  const folder = freshFolder();
  let [redis, beside, client] = [] as unknown as [RedisServer | undefined, Beside, Onceward];
  beforeAll(async () => {
    redis = store === "redis" ? await RedisServer.start() : undefined;
    const config = join(folder.path, "onceward.yaml");
    writeFileSync(config, "namespaces:\n  long:\n    tombstone_retention: 90d\n");
    beside = await startBeside({ ONCEWARD_CONFIG: config, ...(redis && { ONCEWARD_STORE: redis.url() }) });
    await untilReady(beside.ops);
    client = openOnceward({ address: beside.address });
  });
  afterAll(async () => {
    client.close();
    await beside.stop();
    await redis?.remove();
    folder.remove();
  });

  const at = (namespace: string, key: string, operation = "charge") => ({ namespace, operation, key });
  type At = ReturnType<typeof at>;
  const begin = (address: At, leaseMs = 100) =>
    client.call("IdempotencyService/Begin", { address, leaseMs, lapsePolicy: "HOLD" });
  const recordAt = async (address: At) => (await client.call("IdempotencyService/Get", { address })).record;
  const stateAt = async (address: At) => (await recordAt(address))?.state;

  /** Begins attempts, waits until their records are UNKNOWN, and returns their tokens. */
  async function crash(...addresses: readonly At[]) {
    const begun = await Promise.all(addresses.map((address) => begin(address)));
    for (const address of addresses)
      await eventually(async () => (await stateAt(address)) === "UNKNOWN", { timeout: 30_000 });
    return begun.map(({ attempt }) => attempt?.fencingToken ?? "");
  }

  const reconcile = (csv: string, ...args: readonly string[]) =>
    onceward(["reconcile", "-", "-o", "charge", "--key-column", "key", "--address", beside.address, ...args], {
      stdin: csv,
    });

  it("reconcile changes nothing without --apply, and with it resolves only records that were paid", async () => {
    const [paid, declined, other] = [at("a", "007"), at("a", "7"), at("a", "007", "refund")];
    await crash(paid, declined, other);
    const csv = "key,status\n007,paid\n7,declined\n";
    const args = ["-n", "a", "--where", "status=paid"];
    const report = await reconcile(csv, ...args);
    expect(report).toMatchObject({ code: 1, stderr: "", stdout: expect.stringContaining("Nothing was changed.") });
    expect(report.stdout).toContain("after the provider call");
    expect(await stateAt(paid)).toBe("UNKNOWN");

    const applied = await reconcile(csv, ...args, "--apply", "--reason", "export of May");
    expect(applied).toMatchObject({ code: 1, stdout: expect.stringContaining("Resolved 1 record as succeeded.") });
    expect(await Promise.all([paid, declined, other].map(stateAt))).toEqual(["SUCCEEDED", "UNKNOWN", "UNKNOWN"]);
    const effect = vi.fn();
    await expect(client.once("charge", "007", effect, { namespace: "a" })).rejects.toMatchObject({
      outcome: "resultGone",
    });
    expect(effect).not.toHaveBeenCalled();
  });

  it("reconcile resolves and releases with one audit entry, but does not release a later attempt", async () => {
    const addresses = ["a", "b", "c", "d"].map((key) => at("h", key));
    await crash(...addresses);
    const csv = "id,Status,key\nch_1,Paid,a\nch_2,Partially Refunded,b\nch_3,Failed,c\n";
    const period = `2020-01-01T00:00Z..${new Date().toISOString()}`;
    const args = ["-n", "h", "--where", "Status=Paid", "--failed-where", "Status=Failed", "--apply", "--reason=r"];
    const first = await reconcile(csv, ...args, "--retry-missing", period, "--margin", "0s", "--json");
    expect([first.code, JSON.parse(first.stdout)]).toMatchObject([1, { resolved: 1, released: 2 }]);
    const { entries } = await client.call("AdminService/ListAudit", { namespace: "h", action: "run" });
    expect(entries).toMatchObject([{ details: { kind: "reconcile", files: "stdin", sha256: hash("sha256", csv) } }]);
    const begun = await Promise.all(addresses.map((address) => begin(address)));
    expect(begun.map(({ outcome }) => outcome)).toEqual(["REPLAY", "UNRESOLVED", "STARTED", "STARTED"]);

    for (const key of ["c", "d"])
      await eventually(async () => (await stateAt(at("h", key))) === "UNKNOWN", { timeout: 30_000 });
    const again = await reconcile(csv, ...args);
    expect(again.stdout).toMatch(/^c .* had several attempts/m);
    expect(await Promise.all(addresses.map(stateAt))).toEqual(["SUCCEEDED", "UNKNOWN", "UNKNOWN", "UNKNOWN"]);
  });

  it.each([
    ["short", [], 30],
    ["long", [], 90],
    ["long", ["--tombstone-retention", "2d"], 2],
  ])("reconcile in namespace %s with %j keeps the tombstone for %i days", async (namespace, args, days) => {
    const address = at(namespace, `key-${days}`);
    await crash(address);
    await reconcile(`key\n${address.key}\n`, "-n", namespace, "--apply", "--reason", "r", ...args);
    const { finishedAt = "", expiresAt = "" } = (await recordAt(address)) ?? {};
    expect(Date.parse(expiresAt) - Date.parse(finishedAt)).toBe(days * DAY_MS);
  });

  it("reconcile matches the key that the client sent to the provider, and stores --result-column", async () => {
    const address = at("b", "order-1");
    let sent = "";
    const charge = (attempt: OnceAttempt) => {
      sent = attempt.downstreamKeyOf("card");
      throw new Error("timeout");
    };
    await expect(client.once("charge", "order-1", charge, { namespace: "b", leaseMs: 1000 })).rejects.toThrow(
      "timeout",
    );
    await eventually(async () => (await stateAt(address)) === "UNKNOWN", { timeout: 30_000 });
    const args = ["-n", "b", "--part", "card", "--result-column", "id", "--apply", "--reason", "r", "--json"];
    const { stdout } = await reconcile(`id,key\nch_1,${sent}\n`, ...args);
    expect(JSON.parse(stdout)).toMatchObject({ resolved: 1, found: [{ address, row: 2 }] });
    expect(await client.once("charge", "order-1", () => "charged again", { namespace: "b" })).toBe("ch_1");
  });

  it("reconcile reports, but does not change, a RETRYABLE record or one whose payment failed", async () => {
    const [declined, retryable] = [at("f", "declined"), at("f", "retryable")];
    const [, fencingToken] = await crash(declined, retryable);
    await client.call("IdempotencyService/Complete", { address: retryable, fencingToken, kind: "RETRYABLE" });
    const ended = await reconcile("key,status\ndeclined,failed\nretryable,paid\n", "-n", "f", "--apply", "--reason=r");
    expect(ended).toMatchObject({ code: 1, stdout: expect.stringContaining("Undecided, left unchanged: 2") });
    expect(ended.stdout).toMatch(/^Compared 1 unknown record /);
    expect(ended.stdout).not.toContain("after the provider call");
    expect(await Promise.all([declined, retryable].map(stateAt))).toEqual(["UNKNOWN", "RETRYABLE"]);
  });

  /** The options in the printed line that matches, as a shell would split them. */
  function suggestedOptions(output: string, pattern: RegExp): string[] {
    expect(output).toMatch(pattern);
    const options = pattern.exec(output)?.[1] ?? "";
    return Array.from(options.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
  }
  const APPLY = ["--apply", "--reason=r"];

  it("reconcile does not release a record whose key is in another column, and suggests how to match it", async () => {
    const addresses = ["ord-1001", "ord-1002", "ord-1003", "ord-1004", "104234"].map((key) => at("other", key));
    await crash(...addresses);
    const csv = `id,Status,Description,key
ch_1,Paid,Order ord-1001,ord-1001
ch_2,Failed,Order ord-1002,ord-1002
ch_3,Paid,Order ord-1002,
ch_4,Paid,Payout ord-1003,NOTPROVIDED
ch_5,Pending,Order ord-1004,
ch_6,Paid,104234,WC-77120
`;
    const period = ["--retry-missing", `2020-01-01T00:00Z..${new Date().toISOString()}`, "--margin", "0s"];
    const args = ["-n", "other", "--where", "Status=Paid", "--failed-where", "Status=Failed", ...period, ...APPLY];
    const first = await reconcile(csv, ...args);
    expect(first).toMatchObject({ code: 1, stdout: expect.stringContaining("Undecided, left unchanged: 4") });
    expect((await begin(at("other", "ord-1002"))).outcome).toBe("UNRESOLVED");

    const second = await reconcile(csv, ...args, ...suggestedOptions(first.stdout, /compare again with (.*text)\.$/m));
    expect(await Promise.all(addresses.map(stateAt))).toEqual(Array(5).fill("SUCCEEDED").with(3, "UNKNOWN"));
    expect(second.stdout).toContain("--where 'Status=Pending' if it happened");
  });

  it("reconcile rejects --apply until a type column is named, and suggests a filter for refund rows", async () => {
    const [lost, refunded] = [at("square", "ord-1001", "refund"), at("square", "ord-0990", "refund")];
    await crash(lost, refunded);
    const csv = "Event Type,Transaction Status,key\nPayment,Complete,ord-1001\nRefund,Complete,ord-0990\n";
    const args = ["-n", "square", "-o", "refund", "--where", "Transaction Status=Complete"];
    const report = await reconcile(csv, ...args);
    expect(report.stdout).toMatch(/^Event Type +RECORDS/m);
    expect(report.stdout).toContain('--apply would be rejected: no condition selects values of "Event Type"');
    const rejected = await reconcile(csv, ...args, ...APPLY);
    expect(rejected).toMatchObject({ code: 2, stdout: "" });
    expect(await Promise.all([lost, refunded].map(stateAt))).toEqual(["UNKNOWN", "UNKNOWN"]);
    args.push(...suggestedOptions(rejected.stderr, /Select the rows .* or (--where .*)\.$/m), ...APPLY);
    const applied = await reconcile(csv, ...args);
    expect(applied).toMatchObject({ code: 1, stderr: "" });
    expect(await Promise.all([lost, refunded].map(stateAt))).toEqual(["UNKNOWN", "SUCCEEDED"]);
    await reconcile(csv, ...args, ...suggestedOptions(applied.stdout, /or (--failed-where .*) if not/));
    expect(await stateAt(lost)).toBe("RETRYABLE");
  });

  it("reconcile suggests the options that match a key inside a longer string", async () => {
    const address = at("text", "ord-1001");
    await crash(address);
    const [csv, args] = ["Status,key\nPaid,Order ORD-1001\n", ["-n", "text", ...APPLY]];
    const { stdout } = await reconcile(csv, ...args);
    const options = suggestedOptions(stdout, /inside a text, use (.*)$/m);
    expect(suggestedOptions(stdout, /the records' keys, add (.*)\.$/m)).toEqual(options);
    expect((await reconcile(csv, ...args, ...options)).code).toBe(0);
    expect(await stateAt(address)).toBe("SUCCEEDED");
  });

  it.each([
    ["checkout", "Client Name,Response Description", ["Shop Ltd,Approved", "Shop Ltd,Declined"]],
    ["vietnamese", "STT,Trạng thái,Cửa hàng", ["1,Thành công,Trà", "2,Thất bại,Trà"]],
  ])("reconcile suggests options that resolve a %s export", async (namespace, header, [paid, declined]) => {
    const addresses = [at(namespace, "ord-a"), at(namespace, "ord-b")];
    await crash(...addresses);
    const csv = `${header},key\n${paid},ord-a\n${declined},ord-b\n`;
    const args = ["-n", namespace, ...APPLY];
    args.push(...suggestedOptions((await reconcile(csv, ...args)).stdout, /as in (--where .*) if it happened/));
    const { stdout } = await reconcile(csv, ...args);
    args.push(...suggestedOptions(stdout, /succeeded\.\nIf no column .* add (--all-succeeded)\.$/m));
    args.push(...suggestedOptions(stdout, /or (--failed-where .*) if not/));
    expect((await reconcile(csv, ...args)).code).toBe(0);
    expect(await Promise.all(addresses.map(stateAt))).toEqual(["SUCCEEDED", "RETRYABLE"]);
  });

  it("forget --all tells the operator to fix the error first if the sidecar rejects the request", async () => {
    await crash(at("g", "order-1"));
    const ended = await beside.onceward("forget", "--all", "-n", "g", "--reason", "r".repeat(10_000), "--yes");
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining("1 record left. Fix the error above") });
  });

  it("reconcile changes nothing if a later row has a key in scientific notation", async () => {
    await crash(at("c", "order-1"));
    const ended = await reconcile("key\norder-1\n1.2E+15\n", "-n", "c", "--apply", "--reason", "r");
    expect(ended).toMatchObject({ code: 2, stdout: "", stderr: expect.stringContaining("row 3 has the key 1.2E+15") });
    expect(await stateAt(at("c", "order-1"))).toBe("UNKNOWN");
  });

  it.each([
    ["kept", [], 30],
    ["long", [], 90],
    ["long", ["--tombstone-retention", "2d"], 2],
  ])("resolve remembers a key in the namespace %s with %j for %i days", async (namespace, flags, days) => {
    const [single, bulk] = [at(namespace, `one-${days}`, "single"), at(namespace, `all-${days}`, "bulk")];
    await crash(single, bulk);
    const common = ["-n", namespace, "--reason", "r", ...flags];
    await beside.onceward("resolve", single.key, "-o", "single", "--succeeded", ...common);
    await beside.onceward("resolve", "--all", "-o", "bulk", "--failed", "--yes", ...common);
    for (const { finishedAt = "", expiresAt = "" } of await Promise.all(
      [single, bulk].map(async (one) => (await recordAt(one))!),
    )) {
      expect(Date.parse(expiresAt) - Date.parse(finishedAt)).toBe(days * DAY_MS);
    }
  });

  it("resolve --all counts dead letters among the effects that may run twice, also with --yes", async () => {
    const dead = [at("dead", "1"), at("dead", "2")];
    await crash(...dead);
    for (const address of dead) await client.call("IdempotencyService/Begin", { address, maxAttempts: 1 });
    const all = ["resolve", "--all", "-n", "dead", "--state", "dead-lettered", "--retry", "--reason", "r"];
    const risk = "2 dead-lettered effects may run twice.";
    expect((await beside.onceward(...all)).stderr).toContain(risk);
    expect(await beside.onceward(...all, "--yes")).toMatchObject({ code: 0, stderr: expect.stringContaining(risk) });
  });

  it("resolve and forget --all skip running attempts; resolve also previews, needs --yes and obeys -o", async () => {
    const lapsed = Array.from({ length: 40 }, (_, n) => at("d", `order-${n}`));
    const [live, refund] = [at("d", "live"), at("d", "order-1", "refund")];
    await crash(...lapsed, refund);
    await begin(live, 600_000);
    const all = ["resolve", "--all", "-n", "d", "-o", "charge", "--retry"];
    const preview = await beside.onceward(...all, "--dry-run");
    expect(preview.stdout).toMatch(
      /let 40 records run again\.\nIt leaves 1 record .*\n40 unknown effects may run twice/,
    );
    expect(await beside.onceward(...all, "--reason", "r")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("pass --yes"),
    });
    expect(await stateAt(at("d", "order-0"))).toBe("UNKNOWN");

    expect(await beside.json(...all, "--reason", "r", "--yes")).toMatchObject({
      code: 0,
      value: { done: 40, live: 1 },
    });
    expect(new Set(await Promise.all(lapsed.map(stateAt)))).toEqual(new Set(["RETRYABLE"]));
    expect(await Promise.all([live, refund].map(stateAt))).toEqual(["IN_PROGRESS", "UNKNOWN"]);

    expect((await beside.onceward(...all, "--dry-run")).stdout).not.toContain("may run twice");

    const forgot = await beside.onceward("forget", "--all", "-n", "d", "--reason", "r", "--yes");
    expect(forgot).toMatchObject({ code: 0, stdout: "Forgot 41 records.\n" });
    expect(await Promise.all([live, refund].map(stateAt))).toEqual(["IN_PROGRESS", undefined]);
  });

  it.each(["Resolve", "Forget"] as const)("bulk %s skips every record that changed after the preview", async (rpc) => {
    const namespace = rpc.toLowerCase();
    const [revived, ended, finished, same] = ["revived", "ended", "finished", "same"].map((key) => at(namespace, key));
    const tokens = await crash(...([revived, ended, finished, same] as At[]));
    const listed = await listAll((pageToken) => client.call("AdminService/ListRecords", { namespace, pageToken }));
    await client.call("IdempotencyService/Renew", { address: revived, fencingToken: tokens[0], leaseMs: 600_000 });
    await client.call("IdempotencyService/Complete", { address: ended, fencingToken: tokens[1], kind: "RETRYABLE" });
    await client.call("IdempotencyService/Complete", { address: finished, fencingToken: tokens[2], kind: "SUCCEEDED" });
    const run = { kind: "test", namespace, reason: "", actor: "", details: {} };
    const tally = await runChanges(
      { call: client.call.bind(client), errorOf: () => new Error() },
      run,
      previewOf(listed, { operation: undefined, queues: [] }).targets,
      (target) =>
        rpc === "Forget"
          ? { forget: { ...onlyIfUnchanged(target), onlyUnfinished: true } }
          : { resolve: { ...onlyIfUnchanged(target), resolution: "FAILED" } },
    );
    expect(tally.skipped.map(({ address }) => address.key).sort()).toEqual(["ended", "finished", "revived"]);
    expect(tally).toMatchObject({ done: [{ address: { key: "same" } }], left: 0 });
  });

  it("stats --retries names a caller that repeats a request under new keys, and one that always fails", async () => {
    const pay = async (caller: string, key: string, payload: string, status = "201") => {
      const [address, fingerprint] = [at("e", key), { payload: Buffer.from(payload) }];
      const { attempt } = await client.call("IdempotencyService/Begin", { address, owner: caller, fingerprint });
      const ended = { address, fencingToken: attempt?.fencingToken, result: { metadata: { status } } };
      await client.call("IdempotencyService/Complete", { ...ended, kind: "SUCCEEDED" });
    };
    const scope = "ab".repeat(16);
    await times(240, (n) => pay(`shop-${n % 40}`, `order-${n}`, `cart ${n}`));
    await times(100, (n) => pay("\u001b[31mbot", `again-${n}`, "one cart"));
    await times(60, (n) => pay("the proxy", `${scope}:${n}`, `card ${n}`, "402"));
    await times(100, (n) => begin(at("e", `order-${n}`)));
    const { stdout } = await beside.onceward("stats", "--retries");
    expect(stdout).toMatch(/^e +charge +500 +100 +20\.0% /m);
    expect(stdout).toMatch(/^e +charge +\S+bot .* 100 keys for one request; normal is 1 to \d$/m);
    expect(stdout).toMatch(new RegExp(`^e +charge +${scope} .* 100% of attempts fail`, "m"));
    expect(stdout).not.toContain("\u001b");
  });
});

it.each([
  ["resolve --all --succeeded --reason r", /cannot resolve as succeeded.*onceward reconcile/],
  ["resolve k --all --retry --reason r", /either a key or --all/],
  ["forget k --dry-run --reason r", /'--dry-run' needs --all/],
  ["forget --all --stream s --reason r", /cannot be used with option '-s, --stream/],
  ["forget --all --error= --reason r", /must not be empty/],
  ["forget --reason r", /missing required argument 'key'/],
  ["reconcile f.csv -o charge --key-column k --apply", /--reason is required with --apply/],
  ["reconcile f.csv -o charge --key-column k --apply --reason=", /--reason is required with --apply/],
])("the CLI rejects onceward %s", async (line, message) => {
  const { code, stderr } = await onceward([...line.split(" "), "--address", "unix:/nonexistent/onceward.sock"]);
  expect([code, stderr]).toEqual([2, expect.stringMatching(message)]);
});
