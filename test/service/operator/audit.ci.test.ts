import { describe, expect, it, onTestFinished, vi } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { durationMs } from "../../../src/base/units.ts";
import { openQuorumLeases } from "../../../src/store/quorum/open.ts";
import { DAY, HOUR } from "../../support/commands.ts";
import { startLeaseNode } from "../../support/lease-nodes.ts";
import { operatorOver, WHO } from "../../support/operator.ts";
import { storeOptions } from "../../support/redis-harness.ts";
import { openReference } from "../../support/reference-store.ts";
import { times } from "../../support/times.ts";
import { ORDERS, openLab } from "../inbox/lab.ts";

const UNAVAILABLE = new OncewardError("STORE_UNAVAILABLE", "a test took the store away");

describe("ListAudit", () => {
  it("filters by action, actor and subject, and pages without gaps", async () => {
    const { namespace, call, at, run, audit } = await operatorOver((await openReference()).store);
    const keys = ["a", "b", "c", "d", "e"];
    for (const key of keys) {
      await run({ key });
      await call("AdminService/ReadResult", { address: at({ key }), ...WHO });
      await call("AdminService/Forget", { address: at({ key }), ...WHO, actor: `bot-${key}` });
    }
    expect(await audit({ subject: "b" })).toMatchObject([{ action: "forget" }, { action: "read_result" }]);
    expect(await audit({ actor: "bot-c" })).toMatchObject([{ key: "c" }]);
    const pages: string[][] = [];
    let pageToken = "";
    do {
      const page = await call("AdminService/ListAudit", { namespace, action: "forget", pageSize: 2, pageToken });
      pages.push(page.entries.map(({ key }) => key));
      pageToken = page.nextPageToken;
    } while (pageToken !== "");
    expect(pages).toEqual([["e", "d"], ["c", "b"], ["a"]]);
    await expect(audit({ action: "forgot" })).rejects.toMatchObject({ violations: [{ field: "action" }] });
    await expect(audit({ pageToken: "nonsense" })).rejects.toMatchObject({ violations: [{ field: "page_token" }] });
  });

  it("splits entries with the longest reasons over several responses", async () => {
    const { namespace, client, call, at, run } = await operatorOver((await openReference()).store);
    const [address, reason] = [at({ key: "k" }), "€".repeat(1365)];
    await run(address);
    await times(1000, () => call("AdminService/ReadResult", { address, reason }));
    expect((await call("AdminService/ListAudit", { namespace, pageSize: 1000 })).entries.length).toBeLessThan(1000);
    expect(await Array.fromAsync(client.admin.audit({ namespace }))).toHaveLength(1000);
  });

  it("hides entries older than ONCEWARD_AUDIT_RETENTION, and the sweep deletes them", async () => {
    const harness = await openReference((Date.now() - 3 * DAY) * 1000);
    const env = { ONCEWARD_AUDIT_RETENTION: "2d" };
    const { namespace, call, audit, deps } = await operatorOver(harness.store, { env });
    for (const stream of ["expired", "old", "new"]) {
      await call("SequenceService/Reset", { namespace, stream, to: 1, ...WHO });
      await harness.advance(36 * HOUR);
    }
    expect(await audit()).toMatchObject([{ stream: "new" }, { stream: "old" }]);
    expect(await audit({ newerThanMs: DAY })).toMatchObject([{ stream: "new" }]);
    await deps.indexer.flush();
    await deps.indexer.sweep();
    expect(await harness.store.indexes.read(`audit:${namespace}`, 0, { limit: 9 })).toHaveLength(2);
  });

  it("has the entries of reads deleted by the sweep too", async () => {
    const { store } = await openReference((Date.now() - 3 * DAY) * 1000);
    const { namespace, call, at, run, deps } = await operatorOver(store, { env: { ONCEWARD_AUDIT_RETENTION: "2d" } });
    await run({ key: "k" });
    await call("AdminService/ReadResult", { address: at({ key: "k" }), ...WHO });
    const rows = () => store.indexes.read(`audit:${namespace}.READS`, 0, { limit: 9 });
    expect(await rows()).toHaveLength(1);
    await deps.indexer.flush();
    await deps.indexer.sweep();
    expect(await rows()).toEqual([]);
  });
});

it("ReadResult returns nothing if its audit entry cannot be stored", async () => {
  const { store } = await openReference();
  const { client, at, run } = await operatorOver(store);
  await run({ key: "k" }, { result: { body: "secret" } });
  expect(String((await client.admin.readResult(at({ key: "k" }), WHO))?.result?.body)).toBe("secret");
  vi.spyOn(store.indexes, "audit").mockRejectedValue(UNAVAILABLE);
  const reading = client.call("AdminService/ReadResult", { address: at({ key: "k" }), ...WHO }, { retry: false });
  await expect(reading).rejects.toMatchObject({ code: "UNAVAILABLE" });
});

it("a force-release on a quorum is audited before and after, and works without the store", async () => {
  const nodes = await Promise.all([1, 2, 3].map(() => startLeaseNode()));
  const { logger, clock, random, connectTimeout, firstVerifyTimeout } = storeOptions([]);
  const leases = await openQuorumLeases({
    ...{ nodes: nodes.map((node) => node.url()), logger, clock, random, connectTimeout, firstVerifyTimeout },
    ...{ nodeTimeout: durationMs(5000), ttlMax: durationMs(HOUR), clockFloor: true },
  });
  onTestFinished(async () => {
    await leases.close();
    for (const node of nodes) await node.remove();
  });
  const { store } = await openReference();
  const { namespace, call, audit } = await operatorOver(store, { leases });
  const lease = { namespace, resource: "job", ...WHO };
  const acquire = () => call("LeaseService/Acquire", { namespace, resource: "job", ttlMs: 300_000 });
  await acquire();
  await call("LeaseService/ForceRelease", lease);
  await call("LeaseService/ForceRelease", lease);
  const outcomes = ["not_held", "requested", "done", "requested"];
  expect(await audit()).toMatchObject(outcomes.map((outcome) => ({ ...lease, action: "force_release", outcome })));
  await acquire();
  vi.spyOn(store.indexes, "audit").mockRejectedValue(UNAVAILABLE);
  expect(await call("LeaseService/ForceRelease", lease)).toMatchObject({ outcome: "RELEASED" });
});

it("the inbox's actions are audited with their counts, also after a restart, and a dry run is not", async () => {
  const lab = await openLab();
  lab.respond = () => 500;
  await Promise.all([lab.enqueue("a"), lab.enqueue("b")]);
  await lab.settle({ dead: 2 });
  lab.respond = () => 200;
  await lab.call("Redrive", { ...ORDERS, ...WHO, dryRun: true });
  await lab.call("Redrive", { ...ORDERS, ...WHO, key: "a" });
  await lab.call("Discard", { ...ORDERS, ...WHO });
  await lab.settle();
  await lab.call("Replay", { ...ORDERS, ...WHO, run: "again", key: "a" });
  await lab.restart();
  const entries = await Array.fromAsync(lab.client().admin.audit({ namespace: lab.namespace }));
  const both = (action: string, key: string, details: object) => [
    { action, key, ...WHO, operation: "orders", outcome: "done", details: { ...details, target: "a", count: "1" } },
    { action, key, ...WHO, outcome: "requested" },
  ];
  const expected = [
    both("replay", "a", { run: "again" }),
    both("discard", "", { state: "dead" }),
    both("redrive", "a", {}),
  ];
  expect(entries).toMatchObject(expected.flat());
});
