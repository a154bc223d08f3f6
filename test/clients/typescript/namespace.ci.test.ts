import { afterAll, beforeAll, expect, it } from "vitest";
import { type OnceAttempt, type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { openOnceward as openInMemory } from "../../../clients/typescript/src/testing.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { anAddress, started, stateOf } from "./lab.ts";

const folder = freshFolder();
let plain: Onceward;
let billing: Onceward;
beforeAll(async () => {
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  plain = openOnceward({ address: ready.listen });
  billing = openOnceward({ address: ready.listen, namespace: "billing" });
});
afterAll(async () => {
  billing.close();
  plain.close();
  await killAll();
  folder.remove();
});

const downstreamKey = (attempt: OnceAttempt) => attempt.downstreamKey;

it("gives an effect the record and the downstream key of a call that names the namespace", async () => {
  const named = await openInMemory().once("charge", "k", downstreamKey, { namespace: "billing" });
  expect(await billing.once("charge", "k", downstreamKey)).toBe(named);
  expect(await openInMemory({ namespace: "billing" }).once("charge", "k", downstreamKey)).toBe(named);
  expect(await plain.once("charge", "k", () => "again", { namespace: "billing" })).toBe(named);
  expect(await plain.once("charge", "k", () => "another service")).toBe("another service");
  expect(await billing.once("charge", "k", () => "again", { namespace: "default" })).toBe("another service");
});

it("applies to low-level calls, leases, sequences and administration", async () => {
  const address = anAddress();
  const { token } = await started(billing, address);
  expect(await billing.release(address, { token })).toEqual({ kind: "released" });
  expect(await stateOf(plain, { ...address, namespace: "billing" })).toBe("retryable");
  expect(await Array.fromAsync(billing.admin.list())).toMatchObject([{ address }]);
  expect(await billing.admin.forget(address, { reason: "a test" })).toMatchObject({ kind: "forgotten" });

  await billing.sequences.advance({ stream: "prices" }, { mode: "monotonic", sequence: 7n });
  const older = { mode: "monotonic", sequence: 6n } as const;
  expect((await plain.sequences.advance({ namespace: "billing", stream: "prices" }, older)).kind).toBe("stale");

  const taken = await billing.leases.acquire({ resource: "report" });
  expect(await plain.leases.inspect({ namespace: "billing", resource: "report" })).toBeDefined();
  expect(taken.kind === "acquired" && (await taken.lease.release())).toEqual({ kind: "released" });
});

it("rejects an invalid namespace when the client is opened", () => {
  expect(() => openOnceward({ namespace: "Billing" })).toThrow(/^namespace must match/);
});
