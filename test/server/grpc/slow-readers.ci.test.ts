import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import type { SessionResponse__Output } from "../../../src/api/gen/onceward/v1/SessionResponse.ts";
import { type Client, refusalOf } from "../../support/grpc.ts";
import { needsLinux } from "../../support/linux.ts";
import { protos } from "../../support/protos.ts";
import type { RunningSidecar } from "../../support/sidecar.ts";
import { sidecars } from "../../support/traced.ts";
import { beginner, fresh, openWire, type Wire } from "../../support/wire.ts";

/** The timeout is long because hundreds of megabytes pass between two processes on a busy machine. */
const BOUND = { timeout: 100_000 };
const TEST_MS_MAX = 120_000;

/** Just under the default limit for an inline result. */
const RESULT = Buffer.alloc(255 * 1024, 7);
const LENGTH = RESULT.length;

/** Stores RESULT in a new record, and returns the record's address. */
async function replayed(client: Client) {
  const { at, token } = await beginner({ client })();
  await client.complete({ address: at, fencingToken: token, kind: "SUCCEEDED", result: { body: RESULT } });
  return at;
}

describe("the memory of a sidecar", { timeout: TEST_MS_MAX }, () => {
  beforeEach((context) => needsLinux(context));

  /** A sidecar run from source uses 120 MB. Without its limits, each of these tests would take it above 500 MB. */
  const MEMORY_MAX = 400;
  const { start, close } = sidecars();
  let sidecar: RunningSidecar;
  let client: Client;
  let address: ReturnType<typeof fresh>;
  beforeAll(async () => {
    ({ sidecar, client } = await start({}));
    address = await replayed(client);
  });
  afterAll(close);

  /** The sidecar's peak resident memory. */
  function mostMemory(): number {
    const kib = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${sidecar.pid}/status`, "utf8"))?.[1];
    return Number(kib) / 1024;
  }

  async function replays(): Promise<number> {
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
    let before = -1;
    const stands = async () => {
      const [last, now] = [before, await replays()];
      before = now;
      return now > 0 && now === last;
    };
    await vi.waitUntil(stands, { ...BOUND, interval: 300 });
    expect(before).toBeLessThan(sessions.length * calls);
    const complete = sessions.map(async (session) => {
      const answered = new Set<string>();
      session.on("data", ({ correlationId, begin }: SessionResponse__Output) => {
        if (begin?.record?.result?.body.length === LENGTH) answered.add(correlationId);
      });
      await vi.waitUntil(() => answered.size === calls, BOUND);
      session.end();
    });
    await Promise.all(complete);
    expect(mostMemory()).toBeLessThan(MEMORY_MAX);
  });

  it("stays bounded while many concurrent large batches are all served", async () => {
    const items = Array.from({ length: 15 }, () => ({ address }));
    const sizes = Array.from({ length: 64 }, async () => {
      const batch = await client.beginBatch({ items }, { deadlineMs: BOUND.timeout });
      return batch.items.map(({ response }) => response?.record?.result?.body.length);
    });
    expect(new Set((await Promise.all(sizes)).flat())).toEqual(new Set([LENGTH]));
    expect(mostMemory()).toBeLessThan(MEMORY_MAX);
  });

  it("stays bounded while many concurrent Gets of a large result are all served", async () => {
    const sizes = Array.from({ length: 600 }, async () => {
      const { record } = await client.get({ address }, { deadlineMs: BOUND.timeout });
      return record?.result?.body.length;
    });
    expect(new Set(await Promise.all(sizes))).toEqual(new Set([LENGTH]));
    expect(mostMemory()).toBeLessThan(MEMORY_MAX);
  });
});

describe("while a client does not read its unary responses", () => {
  let wire: Wire;
  beforeEach(async () => {
    wire = await openWire();
  });
  afterEach(() => wire.stop());

  it("other clients' Begins are rejected but Renew is served, and Begin works again once it reads", async () => {
    const address = await replayed(wire.client);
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
    let refused = 0;
    // Status 8 is RESOURCE_EXHAUSTED.
    for (const call of calls) call.on("response", (headers) => headers["grpc-status"] === "8" && refused++);
    await vi.waitUntil(() => refused > 0, BOUND);
    const refusal = await refusalOf(wire.client.begin({ address: fresh() }));
    expect(refusal).toMatchObject({ code: "RESOURCE_EXHAUSTED", errorInfo: { reason: "OVERLOADED" } });
    expect((await wire.client.renew({ address: held.at, fencingToken: held.token })).outcome).toBe("RENEWED");

    const sizes = calls.map(async (call) => {
      let size = 0;
      for await (const chunk of call) size += chunk.length;
      return size;
    });
    const whole = (await Promise.all(sizes)).filter((size) => size > 0);
    expect(whole).toHaveLength(calls.length - refused);
    expect(Math.min(...whole)).toBeGreaterThan(LENGTH);
    expect((await wire.client.begin({ address: fresh() })).outcome).toBe("STARTED");
    connection.close();
  });
});
