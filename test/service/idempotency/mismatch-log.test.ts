import { once } from "node:events";
import { expect, it, onTestFinished, vi } from "vitest";
import type { BeginRequest } from "../../../src/api/gen/onceward/v1/BeginRequest.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { MISMATCH, MISMATCHES_MAX } from "../../../src/service/idempotency/mistakes.ts";
import { openLogger } from "../../../src/telemetry/logger.ts";
import { MINUTE } from "../../support/commands.ts";
import { openWire, type Wire } from "../../support/wire.ts";

const FIRST = { fingerprint: { payload: Buffer.from("secret 100") } };
const OTHER = { fingerprint: { payload: Buffer.from("secret 200") } };

async function open() {
  const logged: Record<string, unknown>[] = [];
  const logger = openLogger({ level: "warn", out: { write: (line) => void logged.push(JSON.parse(line)) } });
  const wire = await openWire({ logger });
  onTestFinished(() => wire.stop().then(wire.close));
  return { wire, logged };
}

async function inSession({ calls }: Wire["client"], begin: BeginRequest): Promise<void> {
  const session = calls.session();
  session.end({ correlationId: 1, begin });
  await once(session, "data");
}

it.each<[string, (client: Wire["client"], request: BeginRequest) => Promise<unknown>]>([
  ["a Begin", (client, request) => client.begin(request)],
  ["a Begin that may wait", (client, request) => client.begin({ ...request, waitMs: 1000 })],
  ["a batch", (client, request) => client.beginBatch({ items: [request] })],
  ["a session", inSession],
])("logs a mismatch of %s once, with the record's hash and without its key or content", async (_, send) => {
  const { wire, logged } = await open();
  const { at, token } = await wire.begun(FIRST, { key: "secret-key" });
  await wire.client.complete({ address: at, fencingToken: token, kind: "SUCCEEDED", result: { body: "c2VjcmV0" } });
  await send(wire.client, { address: at, ...FIRST });
  expect(logged).toEqual([]);
  for (const _ of [1, 2]) await send(wire.client, { address: at, ...OTHER });
  const { namespace, operation } = at;
  expect(logged).toMatchObject([
    { msg: MISMATCH, namespace, operation, record: locationOf(at).id, state: "SUCCEEDED" },
  ]);
  expect(JSON.stringify(logged)).not.toMatch(/secret|c2VjcmV0/);
});

it("logs a limited number of records a minute", async () => {
  const now = vi.spyOn(performance, "now");
  onTestFinished(() => now.mockRestore());
  const { wire, logged } = await open();
  const start = performance.now();
  const begun = await Promise.all(Array.from({ length: 2 * MISMATCHES_MAX }, () => wire.begun(FIRST)));
  const items = begun.map(({ at }) => ({ address: at, ...OTHER }));
  for (const [afterMs, limits] of [
    [0, 1],
    [MINUTE - 1, 1],
    [MINUTE, 2],
  ] as const) {
    now.mockReturnValue(Math.ceil(start) + afterMs);
    await wire.client.beginBatch({ items });
    expect(logged).toHaveLength(limits * MISMATCHES_MAX);
  }
  expect(logged[0]).toMatchObject({ state: "IN_PROGRESS" });
  expect(logged[0]).not.toHaveProperty("finishedAt");
});
