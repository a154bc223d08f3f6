import { describe, expect, it, onTestFinished, vi } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { DAY } from "../../support/commands.ts";
import { operatorOver, WHO } from "../../support/operator.ts";
import { openReference } from "../../support/reference-store.ts";
import { startSecured, TOKENS } from "../../support/secured.ts";
import { times } from "../../support/times.ts";

const invalid = (field: string) => ({ code: "INVALID_ARGUMENT", violations: [{ field }] });

async function withRun(env: Readonly<Record<string, string>> = {}, startUs = Date.now() * 1000) {
  const { store } = await openReference(startUs);
  const operator = await operatorOver(store, { env });
  const { namespace, call, at } = operator;
  const { runId } = await call("AdminService/StartRun", { namespace, kind: "forget_all", ...WHO });
  const forget = (...keys: readonly string[]) =>
    call("AdminService/ApplyRun", {
      namespace,
      runId,
      changes: keys.map((key) => ({ forget: { address: at({ key }) } })),
    });
  return { ...operator, store, runId, forget };
}

describe("a run", () => {
  it("rejects an invalid change by itself, and an invalid description, batch or id as a whole", async () => {
    const { namespace, call, at, fail, runId, forget } = await withRun();
    await fail({ key: "k" });
    const changes = [{}, { resolve: { address: at({ key: "k" }) } }, { forget: { address: at({ key: "k" }) } }];
    expect((await call("AdminService/ApplyRun", { namespace, runId, changes })).results).toMatchObject([
      { error: { message: expect.stringContaining("call") } },
      { error: { message: expect.stringContaining("resolution") } },
      { forget: { outcome: "FORGOTTEN" } },
    ]);
    const start = (more: object) => call("AdminService/StartRun", { namespace, kind: "k", ...more });
    await expect(start({ kind: "" })).rejects.toMatchObject(invalid("kind"));
    await expect(start({ details: { skipped: "0" } })).rejects.toMatchObject(invalid("details"));
    await expect(start({ details: { file: "\n".repeat(17_000) } })).rejects.toMatchObject(invalid("details"));
    await expect(forget()).rejects.toMatchObject(invalid("changes"));
    await expect(forget(...Array(501).fill("k"))).rejects.toMatchObject(invalid("changes"));
    const unknown = { namespace, runId: "0".repeat(32), changes };
    await expect(call("AdminService/ApplyRun", unknown)).rejects.toMatchObject(invalid("run_id"));
    await call("AdminService/EndRun", { namespace, runId });
    await expect(forget("k")).rejects.toMatchObject(invalid("run_id"));
  });

  it("counts each change in flight as a call, and leaves room for other calls", async () => {
    const { store, deps, forget } = await withRun({ ONCEWARD_IN_FLIGHT: "16" });
    const counts: number[] = [];
    const original = store.forget.bind(store);
    vi.spyOn(store, "forget").mockImplementation((...args) => {
      counts.push(deps.admission.inFlight);
      return original(...args);
    });
    await forget(...Array.from({ length: 100 }, (_, n) => `k${n}`));
    expect([counts.length, Math.max(...counts), deps.admission.inFlight]).toEqual([100, 8, 0]);
  });

  it("splits entries with the largest details over several responses", async () => {
    const { namespace, call, client } = await withRun();
    const details = { files: "x".repeat(32_000) };
    await times(140, () => call("AdminService/StartRun", { namespace, kind: "k", details }));
    expect(await Array.fromAsync(client.admin.audit({ namespace, runs: "COLLAPSED" }))).toHaveLength(141);
  });

  it("has the rows of its records deleted when they expire", async () => {
    const env = { ONCEWARD_AUDIT_RETENTION: "2d" };
    const { namespace, store, deps, fail, forget } = await withRun(env, (Date.now() - 3 * DAY) * 1000);
    await fail({ key: "k" });
    await forget("k");
    const rows = () => store.indexes.read(`audit:${namespace}.RUNS`, 0, { limit: 9 });
    expect(await rows()).toHaveLength(1);
    await deps.indexer.flush();
    await deps.indexer.sweep();
    expect(await rows()).toEqual([]);
  });

  it("changes only its own namespace, and only for the credential that started it", async () => {
    const sidecar = await startSecured({ server: "none" });
    const root = openOnceward({ address: sidecar.address, token: TOKENS.root });
    const operator = openOnceward({ address: sidecar.address, token: TOKENS.operator });
    onTestFinished(async () => {
      for (const client of [root, operator]) client.close();
      await sidecar.stop();
    });
    const addresses = ["payments", "default", "foreign"].map((namespace) => ({ namespace, key: "k" }));
    for (const address of addresses) await root.call("IdempotencyService/Begin", { address });
    const { runId } = await operator.call("AdminService/StartRun", { namespace: "payments", kind: "forget_all" });
    const request = { namespace: "payments", runId, changes: addresses.map((address) => ({ forget: { address } })) };
    await expect(root.call("AdminService/ApplyRun", request)).rejects.toMatchObject(invalid("run_id"));
    expect((await operator.call("AdminService/ApplyRun", request)).results).toMatchObject([
      { forget: { outcome: "FORGOTTEN" } },
      { error: { message: expect.stringContaining("must be the run's namespace") } },
      { error: { message: expect.stringContaining("has no access in namespace foreign") } },
    ]);
    const found = addresses.map(async (address) => (await root.call("IdempotencyService/Get", { address })).found);
    expect(await Promise.all(found)).toEqual([false, true, true]);
  });
});
