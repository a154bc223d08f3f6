import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { METHODS } from "../../src/api/gen/messages.ts";
import { fieldsOf } from "../../src/api/table-codec.ts";
import { runCall } from "../../src/service/call.ts";
import { RPCS } from "../../src/service/rpcs.ts";
import { openEmbedded } from "../support/embedded-harness.ts";
import { openClient } from "../support/grpc.ts";
import { operatorOver } from "../support/operator.ts";
import { type SecuredSidecar, startSecured, TOKENS } from "../support/secured.ts";
import { caller, received } from "../support/service.ts";
import { openSession } from "../support/session.ts";
import { freshFolder } from "../support/sidecar.ts";
import { bearer } from "./wire.ts";

const SECRET = "secret";
const [done, half] = [{ key: "done" }, { key: "half" }];
const RESUME = { address: half, attemptId: "the-same-attempt-id" };
const STALE = { address: done, fencingToken: "1", kind: "SUCCEEDED" };
/** Its id is set once the run has started. */
const FORGET_IN_RUN = { runId: "", changes: [{ forget: { address: done, fencingToken: "1" } }] };
const EVENT = { source: "orders", key: "event", stream: "s" };

/** For each RPC whose response has room for stored content: requests that try to get some, and the audited key. */
const READS: Readonly<Record<string, readonly (readonly [request: object, key: string | undefined])[]>> = {
  "IdempotencyService/Begin": [
    [{ address: done }, "done"],
    [RESUME, "half"],
  ],
  "IdempotencyService/BeginBatch": [
    [{ items: [{ address: { key: "new" } }, { address: done }] }, "done"],
    [{ items: [{ address: { key: "new" } }, RESUME] }, "half"],
  ],
  "IdempotencyService/Get": [
    [{ address: done }, "done"],
    [{ address: half }, "half"],
    [{ address: { key: "reference" } }, "reference"],
    [{ address: { key: "metadata" } }, "metadata"],
    [{ address: { key: "none" } }, undefined],
  ],
  "IdempotencyService/Complete": [[STALE, "done"]],
  "IdempotencyService/CompleteBatch": [[{ items: [STALE] }, "done"]],
  "AdminService/ListRecords": [[{}, ""]],
  "AdminService/FindRecords": [[done, undefined]],
  "AdminService/ReadResult": [[{ address: done, reason: "ticket" }, "done"]],
  "AdminService/Forget": [[{ address: done, fencingToken: "1" }, "done"]],
  "AdminService/ApplyRun": [[FORGET_IN_RUN, undefined]],
  "AdminService/Erase": [[{ address: half, reason: "ticket" }, undefined]],
  "InboxService/GetEvent": [
    [EVENT, "event"],
    [{ ...EVENT, withoutPayload: true }, undefined],
  ],
};

/** The fields of type `bytes` that a message can contain. */
function bytesIn(type: string): string[] {
  return fieldsOf(type).flatMap(({ name, type: inner }) => {
    if (inner === "bytes") return [`${type.replace("onceward.v1.", "")}.${name}`];
    return typeof inner === "string" && inner.startsWith("onceward.") ? bytesIn(inner) : [];
  });
}

it("the cases below cover every RPC and field that can return stored content", () => {
  const rpcs = Object.entries(METHODS).filter(([name]) => name.startsWith("onceward.v1."));
  // A backup or a merge is audited as a whole: see test/copy/sidecar.ci.test.ts.
  const single = rpcs.filter(([name]) => !/AdminService\/(ReadBackup|Merge)$/.test(name));
  const returning = single.filter(([, { response }]) => bytesIn(response).length > 0);
  const names = returning.map(([name]) => name.replace("onceward.v1.", ""));
  expect(names.sort()).toEqual([...Object.keys(READS), "IdempotencyService/Session"].sort());
  const fields = new Set(returning.flatMap(([, { response }]) => bytesIn(response)));
  expect([...fields].sort()).toEqual(["Checkpoint.data", "GetEventResponse.body", "Result.body", "Result.bodySha256"]);
});

describe("with access control", () => {
  const folder = freshFolder();
  let sidecar: SecuredSidecar;
  let service: Onceward;
  let operator: Onceward;
  beforeAll(async () => {
    const config = join(folder.path, "onceward.yaml");
    // The event stays parked, so the target is never called.
    const targets = { a: { url: "http://127.0.0.1:1/a", sign: "none" } };
    writeFileSync(config, JSON.stringify({ topics: [{ name: "orders", targets: ["a"], order: "next" }], targets }));
    sidecar = await startSecured({ server: "none", env: { ONCEWARD_CONFIG: config } });
    service = openOnceward({ address: sidecar.address, token: TOKENS.caller, timeoutMs: 60_000 });
    operator = openOnceward({ address: sidecar.address, token: TOKENS.operator, timeoutMs: 60_000 });
    const begin = async (request: object) => {
      const { attempt } = await service.call("IdempotencyService/Begin", { leaseMs: 600_000, ...request });
      return attempt?.fencingToken;
    };
    const results = { done: { body: SECRET }, reference: { reference: SECRET }, metadata: { metadata: { a: SECRET } } };
    for (const [key, result] of Object.entries(results)) {
      const [address, fencingToken] = [{ key }, await begin({ address: { key } })];
      await service.call("IdempotencyService/Complete", { address, fencingToken, kind: "SUCCEEDED", result });
    }
    const fencingToken = await begin(RESUME);
    await service.call("IdempotencyService/Checkpoint", { address: half, fencingToken, name: "half", data: SECRET });
    FORGET_IN_RUN.runId = (await operator.call("AdminService/StartRun", { kind: "forget_all" })).runId;
    await service.enqueue("orders", "event", SECRET.repeat(60_000), { stream: "s", sequence: 2 });
  }, 120_000);
  afterAll(async () => {
    for (const client of [service, operator]) client?.close();
    await sidecar?.stop();
    folder.remove();
  });

  async function entriesAddedBy(work: () => Promise<unknown>) {
    const read = async () => (await operator.call("AdminService/ListAudit", {})).entries;
    const before = new Set((await read()).map(({ id }) => id));
    await work();
    return (await read()).filter(({ id }) => !before.has(id));
  }
  const call = (client: Onceward, rpc: string, request: object) => client.call(rpc as never, request as never);

  it.each(Object.entries(READS))("%s is audited exactly when it gives an operator content", async (rpc, cases) => {
    for (const [request, key] of cases) {
      const entries = await entriesAddedBy(async () => {
        expect(JSON.stringify(await call(operator, rpc, request)).includes(SECRET)).toBe(key !== undefined);
      });
      const action = rpc.startsWith("Inbox") ? "read_event" : "read_result";
      const expected = { action, key, namespace: "default", credential: "operator" };
      expect(entries, JSON.stringify(request)).toMatchObject(key === undefined ? [] : [expected]);
    }
  });

  it("a Session's calls are audited too", async () => {
    const client = openClient(sidecar.address);
    onTestFinished(() => client.close());
    const session = openSession(client, bearer(TOKENS.operator));
    const entries = await entriesAddedBy(() => session.call({ get: { address: done } }));
    await session.halfClose();
    expect(entries).toMatchObject([{ key: "done", details: { rpc: "Session.get" } }]);
  });

  it("polling a list and reading further chunks add no entries", async () => {
    const poll = async () => {
      await operator.call("AdminService/ListRecords", {});
      await operator.call("InboxService/GetEvent", { ...EVENT, chunk: 1 });
    };
    await poll();
    expect(await entriesAddedBy(poll)).toEqual([]);
  });

  it("a caller's reads are not audited", async () => {
    const own = Object.entries(READS).filter(([rpc]) => rpc.startsWith("IdempotencyService"));
    const readAll = async () => {
      for (const [rpc, cases] of own) for (const [request] of cases) await call(service, rpc, request);
    };
    expect(await entriesAddedBy(readAll)).toEqual([]);
  });
});

describe("without access control", () => {
  async function open() {
    const { store, close } = await openEmbedded();
    onTestFinished(close);
    const lab = await operatorOver(store);
    await lab.run(done, { result: { body: SECRET } });
    return { ...lab, store, address: lab.at(done) };
  }

  it("only the operator's own RPCs are audited", async () => {
    const { call, begin, audit, address } = await open();
    await begin(done);
    await call("IdempotencyService/Get", { address });
    await call("AdminService/Forget", { address, fencingToken: "1", reason: "ticket" });
    expect(await audit()).toMatchObject([{ action: "read_result", reason: "ticket", details: { rpc: "Forget" } }]);
  });

  it("a read that cannot be stored in the audit log succeeds, and is logged", async () => {
    const { deps, store, address } = await open();
    vi.spyOn(store.indexes, "audit").mockRejectedValue(new Error("full"));
    const logger = { ...deps.logger, info: vi.fn(), warn: vi.fn() };
    const request = received("AdminService", "Forget", { address, fencingToken: "1" });
    const call = {
      path: "/Forget",
      rpc: RPCS.AdminService.Forget,
      message: request,
      request,
      budget: deps.responseMemory,
    };
    expect(await runCall({ ...deps, logger }, { ...call, caller: caller() })).toHaveProperty("response.record");
    expect(logger.info).toHaveBeenCalledWith(expect.objectContaining({ audit: "read_result" }), expect.anything());
    expect(logger.warn).toHaveBeenCalledOnce();
  });
});
