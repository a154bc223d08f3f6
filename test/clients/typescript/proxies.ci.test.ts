import { constants } from "node:http2";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { type Address, type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { SECOND } from "../../support/commands.ts";
import { gated } from "../../support/interposed.ts";
import { serveStore } from "../../support/sidecar.ts";
import { openWire, type Wire } from "../../support/wire.ts";
import { anAddress, started } from "./lab.ts";
import { openProxy } from "./proxy.ts";

let wire: Wire;
let client: Onceward;
let proxy: Awaited<ReturnType<typeof openProxy>>;
beforeAll(async () => {
  wire = await openWire();
});
afterEach(() => {
  client.close();
  proxy.close();
});
afterAll(async () => {
  await wire.stop();
  await wire.close();
});

/** A client behind a proxy with these habits. */
async function openBehind(habits: Parameters<typeof openProxy>[1], sidecars = [wire.address]) {
  proxy = await openProxy(sidecars, habits);
  client = openOnceward({ address: proxy.address });
}

describe("behind a proxy that lets a connection have 100 calls at a time", () => {
  it("those that wait hold up no other, and none of their own", async () => {
    await openBehind({ streams: 100 });
    const [mine, ...busy] = Array.from({ length: 11 }, () => anAddress()) as [Address, ...Address[]];
    const { token } = await started(client, mine);
    const theirs = await Promise.all(busy.map((address) => started(client, address)));
    const waits = Array.from({ length: 130 }, (_, n) => {
      const address = busy[n % busy.length]!;
      return [client.begin(address, { waitMs: 30 * SECOND }), client.get(address, { waitMs: 30 * SECOND })];
    }).flat();
    const asked = () => proxy.asked.filter(({ path }) => /Begin$|Get$/.test(path)).length;
    await expect.poll(asked, { timeout: 20 * SECOND }).toBe(260);
    expect(await client.renew(mine, { token })).toMatchObject({ kind: "renewed" });
    expect(await client.checkpoint(mine, { token, name: "half", step: 1n })).toMatchObject({ kind: "saved" });
    expect(await client.get(mine)).toMatchObject({ kind: "found" });
    expect(await client.release(mine, { token })).toMatchObject({ kind: "released" });
    expect(proxy.connections).toBe(4);
    for (const [n, { token }] of theirs.entries()) await client.complete(busy[n]!, { kind: "succeeded", token });
    const kinds = (await Promise.all(waits)).map(({ kind }) => kind);
    expect(new Set(kinds)).toEqual(new Set(["replay", "found"]));
  });
});

describe("behind a proxy that takes no long request", () => {
  const KIB = 1024;
  const run = (address: Address, size: number) =>
    client.run(address, { lapsePolicy: "takeOver" }, () => ({ body: Buffer.alloc(size, 1), reference: "s3://large" }));

  it.each([700 * KIB, 1100 * KIB])("a result of %i bytes is recorded without its body", async (size) => {
    await openBehind({ bytes: 600 * KIB });
    const address = anAddress();
    const first = await run(address, size);
    expect(first).toMatchObject({ replayed: false, resultOmitted: true, result: { omitted: ["body"] } });
    expect(first.result.body).toHaveLength(size);
    const second = await client.run(address, {}, () => expect.unreachable());
    expect(second.result).toMatchObject({ bodySize: size, reference: "s3://large", omitted: ["body"] });
  });

  it("results that are too long only together are recorded whole", async () => {
    await openBehind({ bytes: 600 * KIB });
    const addresses = Array.from({ length: 5 }, () => anAddress());
    const tokens = await Promise.all(addresses.map((address) => started(client, address)));
    const result = { body: Buffer.alloc(200 * KIB, 1) };
    const outcomes = addresses.map((address, n) => {
      return client.complete(address, { kind: "succeeded", token: tokens[n]!.token, result });
    });
    const stored = { kind: "stored", resultOmitted: false };
    expect(await Promise.all(outcomes)).toMatchObject(addresses.map(() => stored));
  });
});

describe("behind a proxy that breaks an answer off", () => {
  const { NGHTTP2_INTERNAL_ERROR, NGHTTP2_CANCEL } = constants;
  const calls = {
    begin: (at: Address) => client.begin(at, { waitMs: 10 }),
    get: (at: Address) => client.get(at),
    renew: (at: Address, token: bigint) => client.renew(at, { token }),
    checkpoint: (at: Address, token: bigint) => client.checkpoint(at, { token, name: "half", step: 1n }),
    release: (at: Address, token: bigint) => client.release(at, { token }),
    complete: (at: Address, token: bigint) => client.complete(at, { kind: "succeeded", token }),
  };

  it.each([
    ["nginx, Caddy and Envoy", NGHTTP2_INTERNAL_ERROR],
    ["HAProxy", NGHTTP2_CANCEL],
  ])("as %s do, every call is sent again", async (_who, code) => {
    const cut = new Set<string>();
    await openBehind({
      cut: (path) => {
        if (path.endsWith("/Session") || cut.has(path)) return undefined;
        cut.add(path);
        return code;
      },
    });
    for (const call of Object.values(calls)) {
      const address = anAddress();
      const { token } = await started(client, address);
      expect((await call(address, token)).kind).not.toBe("unknown");
    }
    expect(cut.size).toBe(5);
  });
});

describe("behind a proxy that spreads calls over two sidecars", () => {
  afterEach(() => {
    vi.restoreAllMocks();
  });

  it("the other one gets the batches after half a minute, and what is under way is answered", async () => {
    const slow = gated(wire.store, "completeMany");
    const busy = await serveStore(slow.store);
    await openBehind({}, [busy.address, wire.address]);
    const sessions = () => proxy.asked.filter(({ path }) => path.endsWith("/Session")).map(({ target }) => target);
    const address = anAddress();
    const { token } = await started(client, address);
    const completing = client.complete(address, { kind: "succeeded", token, timeoutMs: 60 * SECOND });
    await expect.poll(() => slow.gate.held).toBe(1);
    expect(sessions()).toEqual([0]);
    const now = performance.now();
    vi.spyOn(performance, "now").mockImplementation(() => now + 31 * SECOND);
    await started(client, anAddress());
    await started(client, anAddress());
    expect(sessions()).toEqual([0, 1]);
    slow.gate.open();
    expect(await completing).toMatchObject({ kind: "stored" });
    await expect.poll(() => proxy.open.length, { timeout: 20_000 }).toBe(0);
    await busy.stop();
  });
});
