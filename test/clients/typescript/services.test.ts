/** What the client says and is told about leases, sequences and records that an operator looks at. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { type Lease, LeaseLost, type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { SECOND } from "../../support/commands.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { anAddress, errorOf, started } from "./lab.ts";

const folder = freshFolder();
let client: Onceward;
beforeAll(async () => {
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  client = openOnceward({ address: ready.listen, timeoutMs: 15 * SECOND });
});
afterAll(async () => {
  client.close();
  await killAll();
  folder.remove();
});

let names = 0;
const aResource = () => ({ resource: `job-${++names}` });
const aStream = () => ({ stream: `stream-${++names}` });

async function acquired(resource = aResource(), ttlMs = 30 * SECOND): Promise<Lease> {
  const outcome = await client.leases.acquire(resource, { ttlMs, owner: "worker-1" });
  if (outcome.kind !== "acquired") throw new Error(`expected acquired, got ${outcome.kind}`);
  return outcome.lease;
}

const TTL_MS = 300 * SECOND;

/**
 * Stops the timers for this test, so that a long lease can be renewed without waiting. The clock moves with them: the
 * sidecar deducts a renewal's duration, so a slow renewal right after the last one would add no validity.
 */
function controlRenewals(): () => void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  return () => void vi.advanceTimersByTime(TTL_MS / 3);
}

describe("a lease", () => {
  it("is held by one, shown to people, and free once it is released", async () => {
    const resource = aResource();
    const lease = await acquired(resource);
    expect(await client.leases.acquire(resource)).toMatchObject({ kind: "busy", owner: "worker-1" });
    expect(await client.leases.inspect(resource)).toMatchObject({ ...resource, owner: "worker-1", token: lease.token });
    expect(await client.leases.checkFence(resource, { token: lease.token })).toEqual({ kind: "current" });
    const listed = [];
    for await (const one of client.leases.list()) listed.push(one.resource);
    expect(listed).toContain(resource.resource);
    expect(await lease.release()).toEqual({ kind: "released" });
    expect(await client.leases.inspect(resource)).toBeUndefined();
    expect((await acquired(resource)).token).toBeGreaterThan(lease.token);
  });

  it("is renewed while it is held", async () => {
    const renewNow = controlRenewals();
    const lease = await acquired(aResource(), TTL_MS);
    for (let renewals = 0; renewals < 2; renewals++) {
      const { validUntil } = lease;
      renewNow();
      await expect.poll(() => lease.validUntil).toBeGreaterThan(validUntil + TTL_MS / 6);
    }
    expect(lease.signal.aborted).toBe(false);
    expect(await lease.release()).toEqual({ kind: "released" });
  });

  it("that is taken away tells its holder", async () => {
    const resource = aResource();
    const renewNow = controlRenewals();
    const lease = await acquired(resource, TTL_MS);
    const decision = { reason: "the host is gone", actor: "kim", token: lease.token };
    expect(await client.leases.forceRelease(resource, decision)).toEqual({ kind: "released" });
    renewNow();
    await expect.poll(() => lease.signal.aborted).toBe(true);
    expect(lease.signal.reason).toBeInstanceOf(LeaseLost);
    expect(await lease.release()).toEqual({ kind: "lost" });
  });

  it("that was waited for is known to be held", async () => {
    const resource = aResource();
    const first = await acquired(resource);
    const second = client.leases.acquire(resource, { ttlMs: 30 * SECOND, waitMs: 60 * SECOND }); // above wait_max
    await first.release();
    const outcome = await second;
    expect(outcome.kind).toBe("acquired");
    if (outcome.kind === "acquired") expect(outcome.lease.validUntil).toBeGreaterThan(performance.now());
  });
});

describe("a stream", () => {
  it("moves when it is a place's turn, and tells where it stands", async () => {
    const stream = aStream();
    expect(await client.sequences.get(stream)).toBeUndefined();
    const advance = (sequence: bigint) => client.sequences.advance(stream, { mode: "strictNext", sequence });
    expect(await advance(1n)).toEqual({ kind: "advanced", last: 1n, streamEpoch: 0n, retryAfterMs: 0 });
    expect(await advance(1n)).toMatchObject({ kind: "duplicate", last: 1n });
    expect(await advance(3n)).toMatchObject({ kind: "gap", last: 1n });
    expect(await client.sequences.get(stream)).toMatchObject({ last: 1n, epoch: 0n, reservation: undefined });
    const reason = "event 2 was never sent";
    expect(await client.sequences.skip(stream, { expectedLast: 0n, to: 2n, reason })).toMatchObject({
      kind: "conflict",
    });
    expect(await client.sequences.skip(stream, { expectedLast: 1n, to: 2n, reason })).toEqual({
      kind: "skipped",
      last: 2n,
    });
    const high = 2n ** 64n - 3n;
    expect(await client.sequences.reset(stream, { expectedLast: 2n, to: high, reason })).toEqual({
      kind: "reset",
      last: high,
    });
  });
});

describe("an operator", () => {
  it("finds a record that needs one, settles it, and callers get the result", async () => {
    const address = anAddress({ namespace: "operator", stream: "s" });
    const { token } = await started(client, address, { leaseMs: 100, lapsePolicy: "hold" });
    await expect.poll(async () => (await client.begin(address)).kind, { timeout: 20 * SECOND }).toBe("unresolved");
    const found = [];
    for await (const one of client.admin.list({ namespace: "operator", states: ["unknown"] })) found.push(one);
    expect(found).toMatchObject([{ address, state: "unknown", token, attempts: 1, result: undefined }]);
    const settle = { resolution: "succeeded", reason: "seen at the bank", actor: "kim" } as const;
    expect(await client.admin.resolve(address, { ...settle, token: token + 1n })).toEqual({ kind: "fenced" });
    const result = { body: Buffer.from([0xff, 0]), metadata: { by: "kim" } };
    expect(await client.admin.resolve(address, { ...settle, token, result })).toEqual({ kind: "resolved" });
    expect(await client.begin(address)).toMatchObject({ kind: "replay", record: { result } });
    const seen = await client.admin.forget(address, { onlyUnfinished: true });
    expect(seen).toMatchObject({ kind: "fenced", record: { state: "succeeded", result, token } });
    expect(await client.admin.forget(address)).toEqual({ kind: "forgotten", record: undefined });
  });

  it("amends a finished record, and callers get the new result", async () => {
    const address = anAddress({ namespace: "amended" });
    const { token } = await started(client, address);
    await client.complete(address, { kind: "succeeded", token, result: { body: "old" } });
    const decision = { resolution: "succeeded", token, result: { body: Buffer.from("new") } } as const;
    expect(await client.admin.resolve(address, decision)).toEqual({ kind: "finished" });
    expect(await client.admin.resolve(address, { ...decision, amend: true })).toEqual({ kind: "resolved" });
    expect(await client.begin(address)).toMatchObject({ kind: "replay", record: { result: decision.result } });
    expect(await client.complete(address, { kind: "succeeded", token })).toMatchObject({ kind: "fenced" });
  });

  it("learns the sidecar's limits and what it has decided", async () => {
    const { storeKind, limits, topology } = await client.admin.serverInfo();
    expect([typeof storeKind, limits?.leaseMaxMs, topology?.shards[0]?.state]).toEqual([
      "string",
      3_600_000,
      "serving",
    ]);
    const { uptimeMs, namespaces } = await client.admin.stats();
    expect([typeof uptimeMs, typeof namespaces[0]?.outcomes[0]?.count]).toEqual(["number", "number"]);
  });
});

describe("the health check", () => {
  it("says whether the sidecar and one of its services serve", async () => {
    expect(await client.health()).toBe("serving");
    expect(await client.health({ service: "onceward.v1.LeaseService" })).toBe("serving");
    expect(await client.health({ service: "nobody" })).toBe("unknownService");
  });
});

describe("a misspelt option", () => {
  it.each([
    ["acquire", () => client.leases.acquire({ resource: "r" }, { ttl: 30 } as object), "ttl"],
    ["skip", () => client.sequences.skip({ stream: "s" }, { To: 1n } as never), "To"],
    ["resolve", () => client.admin.resolve({ key: "k" }, { resolution: "success" } as never), "resolution"],
    ["call", () => client.call("AdminService/Forget", { address: { Key: "k" } } as never), "address.Key"],
  ])("of %s is refused before anything is sent", async (_name, act, field) => {
    const { code, violations } = await errorOf(act());
    expect([code, violations.map((one) => one.field)]).toEqual(["INVALID_ARGUMENT", [field]]);
  });
});
