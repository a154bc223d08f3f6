import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { SessionResponse__Output } from "../../../src/api/gen/onceward/v1/SessionResponse.ts";
import { eventually } from "../../support/eventually.ts";
import { type Client, refusalOf } from "../../support/grpc.ts";
import { needsLinux } from "../../support/linux.ts";
import { protos } from "../../support/protos.ts";
import type { RunningSidecar } from "../../support/sidecar.ts";
import { sidecars } from "../../support/traced.ts";
import { beginner, fresh, openWire, type Wire } from "../../support/wire.ts";

/** The timeout is long because hundreds of megabytes pass between two processes on a busy machine. */
const LONG_WAIT = { timeout: 100_000 };
const TEST_MS_MAX = 120_000;

/** Just under the default limit for an inline result. */
const RESULT = Buffer.alloc(255 * 1024, 7);
const RESULT_BYTES = RESULT.length;

/** Stores RESULT in a new record, and returns the record's address. */
async function createFinishedRecord(client: Client) {
  const { at, token } = await beginner({ client })();
  await client.complete({ address: at, fencingToken: token, kind: "SUCCEEDED", result: { body: RESULT } });
  return at;
}

describe("the memory of a sidecar", { timeout: TEST_MS_MAX }, () => {
  beforeEach((context) => needsLinux(context));

  /** A sidecar run from source uses 120 MB. Without its limits, each of these tests would take it above 500 MB. */
  const MEMORY_MB_MAX = 400;
  const { start, close } = sidecars();
  let sidecar: RunningSidecar;
  let client: Client;
  let address: ReturnType<typeof fresh>;
  beforeAll(async () => {
    ({ sidecar, client } = await start({}));
    address = await createFinishedRecord(client);
  });
  afterAll(close);

  /** The sidecar's peak resident memory. */
  function peakMemoryMb(): number {
    const kib = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${sidecar.pid}/status`, "utf8"))?.[1];
    return Number(kib) / 1024;
  }

  async function replayCount(): Promise<number> {
    const { namespaces } = await client.getStats({});
    const counts = namespaces.flatMap(({ outcomes }) => outcomes.filter(({ outcome }) => outcome === "REPLAY"));
    return counts.reduce((sum, { count }) => sum + Number(count), 0);
  }

  it("stays bounded while clients do not read their Session streams, and no response is lost", async () => {
    const calls = 300;
    const sessions = [1, 2, 3].map(() => client.calls.session());
    for (const session of sessions) {
      session.on("error", () => {});
      // grpc-js buffers without limit until the first read, and applies backpressure after it.
      session.read(0);
      for (let correlationId = 1; correlationId <= calls; correlationId++) {
        session.write({ correlationId, begin: { address } });
      }
    }
    // Backpressure has set in when the number of replays stays the same between two polls.
    let lastCount = -1;
    const hasStoppedServing = async () => {
      const [last, now] = [lastCount, await replayCount()];
      lastCount = now;
      return now > 0 && now === last;
    };
    await eventually(hasStoppedServing, { ...LONG_WAIT, interval: 300 });
    expect(lastCount).toBeLessThan(sessions.length * calls);
    const drained = sessions.map(async (session) => {
      const answered = new Set<string>();
      session.on("data", ({ correlationId, begin }: SessionResponse__Output) => {
        if (begin?.record?.result?.body.length === RESULT_BYTES) answered.add(correlationId);
      });
      await eventually(() => answered.size === calls, LONG_WAIT);
      session.end();
    });
    await Promise.all(drained);
    expect(peakMemoryMb()).toBeLessThan(MEMORY_MB_MAX);
  });

  it("stays bounded while many concurrent large batches are all served", async () => {
    const items = Array.from({ length: 15 }, () => ({ address }));
    const sizes = Array.from({ length: 64 }, async () => {
      const batch = await client.beginBatch({ items }, { deadlineMs: LONG_WAIT.timeout });
      return batch.items.map(({ response }) => response?.record?.result?.body.length);
    });
    expect(new Set((await Promise.all(sizes)).flat())).toEqual(new Set([RESULT_BYTES]));
    expect(peakMemoryMb()).toBeLessThan(MEMORY_MB_MAX);
  });

  it("stays bounded while many concurrent Gets of a large result are all served", async () => {
    const sizes = Array.from({ length: 600 }, async () => {
      const { record } = await client.get({ address }, { deadlineMs: LONG_WAIT.timeout });
      return record?.result?.body.length;
    });
    expect(new Set(await Promise.all(sizes))).toEqual(new Set([RESULT_BYTES]));
    expect(peakMemoryMb()).toBeLessThan(MEMORY_MB_MAX);
  });
});

describe("while a client does not read its unary responses", () => {
  let wire: Wire;
  beforeEach(async () => {
    wire = await openWire();
  });
  afterEach(() => wire.stop());

  it("other clients' Begins are rejected but Renew is served, and Begin works again once it reads", async () => {
    const address = await createFinishedRecord(wire.client);
    const held = await wire.begun();
    const connection = connect(`http://${wire.address}`);
    const message = protos().onceward.v1.GetRequest.serialize({ address });
    const framed = Buffer.concat([Buffer.alloc(5), message]);
    framed.writeUInt32BE(message.length, 1);
    const calls = Array.from({ length: 200 }, () => {
      const path = "/onceward.v1.IdempotencyService/Get";
      const call = connection.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" });
      call.end(framed);
      return call; // deliberately not read yet
    });
    let rejected = 0;
    // Status 8 is RESOURCE_EXHAUSTED.
    for (const call of calls) call.on("response", (headers) => headers["grpc-status"] === "8" && rejected++);
    await eventually(() => rejected > 0, LONG_WAIT);
    const refusal = await refusalOf(wire.client.begin({ address: fresh() }));
    expect(refusal).toMatchObject({ code: "RESOURCE_EXHAUSTED", errorInfo: { reason: "OVERLOADED" } });
    expect((await wire.client.renew({ address: held.at, fencingToken: held.token })).outcome).toBe("RENEWED");

    const sizes = calls.map(async (call) => {
      let size = 0;
      for await (const chunk of call) size += chunk.length;
      return size;
    });
    const served = (await Promise.all(sizes)).filter((size) => size > 0);
    expect(served).toHaveLength(calls.length - rejected);
    expect(Math.min(...served)).toBeGreaterThan(RESULT_BYTES);
    expect((await wire.client.begin({ address: fresh() })).outcome).toBe("STARTED");
    connection.close();
  });
});
