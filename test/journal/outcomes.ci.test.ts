/** What the journal lists and what an amendment does, through the API and the CLI, on every kind of store. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { onceward } from "../cli/process.ts";
import { POLL, readySidecar, runEffects, type Sidecar } from "../copy/lab.ts";
import { ALL_STORES, JOURNAL, keysIn, pay, published, STORES, started } from "./lab.ts";
import { readJournal } from "./read.ts";

const cli = ({ address }: Sidecar, ...args: string[]) => onceward(args, { env: { ONCEWARD_ADDRESS: address } });

async function upstream(): Promise<string> {
  const server = createServer((request, response) => request.resume().on("end", () => response.end("ok")));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe.each(ALL_STORES)("the journal on the store %s", { timeout: 180_000 }, (name) => {
  it("has one row for each way to finish a record, and pages, filters and prints them", async () => {
    const guard = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: await upstream() };
    const choices = {
      ONCEWARD_HTTP_NAMESPACE: "default",
      ONCEWARD_HTTP_SCOPE: "shared",
      ONCEWARD_HTTP_RETRY_ON: "none",
    };
    const sidecar = await readySidecar(await STORES[name](), { ...JOURNAL, ...guard, ...choices });
    const { call } = sidecar;
    await published(sidecar);
    await runEffects(sidecar, 2500);
    const post = { method: "POST", headers: { "idempotency-key": "guarded" }, body: "{}" };
    for (const _ of [1, 2]) expect((await fetch(`http://${sidecar.http}/pay`, post)).status).toBe(200);
    const ordered = { stream: "seller-1", key: "ordered" };
    const first = await call("IdempotencyService/Begin", {
      address: ordered,
      ordering: { mode: "STRICT_NEXT", sequence: 1 },
    });
    await call("IdempotencyService/Complete", {
      address: ordered,
      fencingToken: first.attempt?.fencingToken ?? "",
      kind: "SUCCEEDED",
    });
    const from = await started(sidecar);
    const address = { operation: "payout", key: "=1+1" };
    const { attempt } = await call("IdempotencyService/Begin", { address });
    await call("IdempotencyService/Complete", {
      address,
      fencingToken: attempt?.fencingToken ?? "",
      kind: "RETRYABLE",
    });
    await call("AdminService/Resolve", { address, resolution: "RETRY", reason: "again" });
    await call("AdminService/Resolve", { address, resolution: "FAILED", reason: "closed account" });
    await call("AdminService/Erase", { address, reason: "a request" });

    const all = await keysIn(sidecar);
    expect([all.length, new Set(all).size]).toEqual([2503, 2503]);
    expect(all.slice(0, 3)).toEqual(["=1+1", "ordered", expect.stringMatching(/guarded$/)]);
    expect(await keysIn(sidecar, { pageSize: 37 })).toEqual(all);
    expect((await keysIn(sidecar, { keyContains: "K249" })).sort()).toHaveLength(11);
    expect(await keysIn(sidecar, { operation: "payout", states: ["SUCCEEDED"] })).toEqual([]);
    expect(await keysIn(sidecar, { finishedBeforeMs: from })).toEqual(all.slice(1));
    expect(await keysIn(sidecar, { startedBeforeMs: from })).toEqual(all.slice(1));
    expect(await readJournal(sidecar, { finishedAfterMs: from })).toMatchObject({
      outcomes: [{ address, state: "FAILED", ending: "RESOLVED" }],
      holes: [],
    });

    const whole = await cli(sidecar, "list", "--state", "succeeded", "--state", "failed", "--json");
    expect(whole).toMatchObject({ code: 0, stderr: expect.stringMatching(/note: .*was not on yet/) });
    expect(whole.stdout.match(/\n/g)).toHaveLength(2503);
    const since = await cli(sidecar, "list", "--finished-after", new Date(from).toISOString(), "-o", "payout", "--csv");
    expect(since).toMatchObject({ code: 0, stderr: "" });
    expect(since.stdout).toMatch(/default,payout,,"?'=1\+1"?,FAILED,RESOLVED,/);
    const early = await cli(sidecar, "list", "--state", "failed", "--finished-after", "1d");
    expect(early).toMatchObject({ code: 1, stderr: expect.stringMatching(/warning: the journal may lack outcomes/) });
    expect(early.stdout).toMatch(/=1\+1 +payout +FAILED +RESOLVED/);
  });

  it("amends a record while it is retried, and no retry starts", async () => {
    const sidecar = await readySidecar(await STORES[name](), JOURNAL);
    const { call } = sidecar;
    const address = { key: "po-1" };
    const token = await pay(sidecar, "po-1");
    const before = (await call("IdempotencyService/Get", { address })).record;
    const seen = new Set<string>();
    let isRetrying = true;
    const retries = (async () => {
      while (isRetrying) {
        const { outcome, record } = await call("IdempotencyService/Begin", { address });
        seen.add(`${outcome} ${record?.state} ${record?.result?.body}`);
      }
    })();
    const failed = ["resolve", "po-1", "--failed", "--result", "returned", "--reason", "the bank returned it"];
    expect(await cli(sidecar, ...failed)).toMatchObject({ code: 1, stdout: expect.stringContaining("--amend") });
    expect(await cli(sidecar, ...failed, "--amend")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("--token"),
    });
    expect(await cli(sidecar, ...failed, "--amend", "--token", token)).toMatchObject({ code: 0 });
    expect((await cli(sidecar, ...failed, "--amend", "--token", token)).stdout).toContain("FENCED");
    await expect.poll(() => seen.size, POLL).toBe(2);
    isRetrying = false;
    await retries;
    expect([...seen]).toEqual(["REPLAY SUCCEEDED paid", "REPLAY FAILED returned"]);
    const { record } = await call("IdempotencyService/Get", { address });
    const amended = { state: "FAILED", ending: "AMENDED", finishedAt: before?.finishedAt };
    expect((await readJournal(sidecar)).outcomes).toMatchObject([amended]);
    expect(await keysIn(sidecar, { states: ["SUCCEEDED"], pageSize: 1 })).toEqual([]);
    const { entries } = await call("AdminService/ListAudit", { action: "amend" });
    expect(entries).toMatchObject([{ details: { was: "succeeded", resolution: "failed" } }]);

    const amend = { address, amend: true, fencingToken: record?.fencingToken ?? "", resolution: "SUCCEEDED" } as const;
    for (const wrong of [
      { fencingToken: "0" },
      { resolution: "RETRY" },
      { address: { key: "k", stream: "s" } },
    ] as const) {
      await expect(call("AdminService/Resolve", { ...amend, ...wrong })).rejects.toMatchObject({
        code: "INVALID_ARGUMENT",
      });
    }
    await call("AdminService/Forget", { address, reason: "pay again" });
    await pay(sidecar, "po-1");
    expect((await readJournal(sidecar)).outcomes).toMatchObject([{ ending: "COMPLETED" }, amended]);
  });
});
