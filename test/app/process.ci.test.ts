import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { GUARD_CHOICES } from "../support/choices.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient } from "../support/grpc.ts";
import { reservePort } from "../support/ports.ts";
import { openSession } from "../support/session.ts";
import { freshFolder, killAll, type RunningSidecar, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { fresh } from "../support/wire.ts";

/** Tests the sidecar from outside: its process, signals, exit code and output. */
let folder: ReturnType<typeof freshFolder>;
let env: Record<string, string>;
const clients: Client[] = [];
beforeEach(() => {
  folder = freshFolder();
  env = { ONCEWARD_STORE: `embedded:${folder.path}/store` };
});
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await killAll();
  folder.remove();
});

/** Longest time to wait for a condition, ms. */
const LONG_WAIT = { timeout: 25_000 };
const CLEAN_EXIT = { code: 0, signal: null };

function clientOf({ ready }: RunningSidecar): Client {
  const client = openClient(ready.listen);
  clients.push(client);
  return client;
}

/** Resolves when `count` calls wait in the sidecar. */
function waiters(client: Client, count: number) {
  return eventually(async () => (await client.getStats({})).waiters === count, LONG_WAIT);
}

/** Opens a call without sending its message, so that the sidecar cannot finish it. Resolves once the call is open. */
async function openCall(client: Client) {
  const same = (bytes: Buffer) => bytes;
  const path = "/onceward.v1.IdempotencyService/Begin";
  const call = client.calls.makeClientStreamRequest(path, same, same, () => {});
  await client.getStats({}); // a round trip on the same connection, sent after the open call
  return call;
}

describe("a sidecar's output", () => {
  it("consists only of JSON lines, and starts with the message `onceward is ready`", async () => {
    const anyPort = { ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" };
    const sidecar = await startProcess({ ...env, ...anyPort, ONCEWARD_LOG_LEVEL: "debug", ONCEWARD_COLOUR: "1s" });
    const [first = ""] = sidecar.stdout().split("\n");
    expect(JSON.parse(first)).toEqual({
      level: 30,
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT.*Z$/),
      listen: expect.stringMatching(/^127\.0\.0\.1:[1-9]\d*$/),
      ops: expect.stringMatching(/^127\.0\.0\.1:[1-9]\d*$/),
      store: "embedded",
      msg: "onceward is ready",
    });
    await eventually(() => sidecar.stdout().includes("ONCEWARD_COLOUR"), LONG_WAIT);
    sidecar.signal("SIGTERM");
    expect(await sidecar.exited).toEqual(CLEAN_EXIT);
    const lines = sidecar.stdout().trimEnd().split("\n");
    expect(lines.every((line) => typeof JSON.parse(line).msg === "string")).toBe(true);
    expect(sidecar.stderr()).toBe("");
  });

  it("contains the message `onceward is ready` even with logging off", async () => {
    const sidecar = await startProcess({ ...env, ONCEWARD_LOG_LEVEL: "silent" });
    expect(sidecar.ready.msg).toBe("onceward is ready");
    sidecar.signal("SIGTERM");
    await sidecar.exited;
    expect(sidecar.stdout().trimEnd().split("\n")).toHaveLength(1);
  });

  it("can be closed by the parent process without affecting service or shutdown", async () => {
    const sidecar = await startProcess(env);
    sidecar.closeOutput();
    const client = clientOf(sidecar);
    const address = fresh();
    for (let count = 0; count < 20; count++) await client.forget({ address, reason: "one line each" });
    expect((await client.begin({ address, leaseMs: 100 })).outcome).toBe("STARTED");
    sidecar.signal("SIGTERM");
    expect(await sidecar.exited).toEqual(CLEAN_EXIT);
  });
});

describe("a sidecar that gets a stop signal", () => {
  it.each(["SIGTERM", "SIGINT"] as const)("responds to waiting calls on %s, and exits with 0", async (signal) => {
    let sidecar = await startProcess(env);
    let client = clientOf(sidecar);
    const address = fresh();
    await client.begin({ address, leaseMs: 60_000 });
    client.close();
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    // It has not started that attempt, so it does not wait for it.
    sidecar = await startProcess({ ...env, ONCEWARD_DRAIN: "20s" });
    client = clientOf(sidecar);
    const session = openSession(client);
    await session.call({ get: { address } });
    const waiting = [
      client.begin({ address, waitMs: 30_000 }),
      client.begin({ address, waitMs: 30_000 }),
      session.call({ begin: { address, waitMs: 30_000 } }).then(({ begin }) => begin),
    ];
    await waiters(client, 3);
    sidecar.signal(signal);
    const outcomes = (await Promise.all(waiting)).map((answer) => answer?.outcome);
    expect(outcomes).toEqual(["IN_PROGRESS", "IN_PROGRESS", "IN_PROGRESS"]);
    expect((await session.ended).code).toBe("UNAVAILABLE");
    expect(await sidecar.exited).toEqual(CLEAN_EXIT);
    expect(sidecar.stderr()).toBe("");
  });

  it("serves its running attempts and their nested ones until they end, but closes the guard", async () => {
    const guard = {
      ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
      ...GUARD_CHOICES,
      ONCEWARD_HTTP_UPSTREAM: `127.0.0.1:${await reservePort()}`,
    };
    const sidecar = await startProcess({ ...env, ...guard, ONCEWARD_DRAIN: "10m" });
    const client = clientOf(sidecar);
    const [outer, inner] = [fresh(), fresh()];
    const start = async (address: typeof outer) => {
      const { attempt } = await client.begin({ address, leaseMs: 600_000 });
      return () => client.complete({ address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" });
    };
    const completeOuter = await start(outer);
    sidecar.signal("SIGTERM");
    await eventually(
      () =>
        fetch(`http://${sidecar.ready.http}/`).then(
          () => false,
          () => true,
        ),
      LONG_WAIT,
    );
    expect((await (await start(inner))()).outcome).toBe("STORED");
    expect((await completeOuter()).outcome).toBe("STORED");
    expect(await sidecar.exited).toEqual(CLEAN_EXIT);
  });

  it("waits no longer than ONCEWARD_DRAIN for a call that never ends", async () => {
    const sidecar = await startProcess({ ...env, ONCEWARD_DRAIN: "300ms" });
    await openCall(clientOf(sidecar));
    sidecar.signal("SIGTERM");
    expect(await sidecar.exited).toEqual(CLEAN_EXIT);
  });

  it("still has, after a restart, every attempt that it started during a burst of Begins", async () => {
    const sidecar = await startProcess(env);
    const client = clientOf(sidecar);
    const addresses = Array.from({ length: 300 }, () => fresh());
    const burst = addresses.map((address, i) =>
      client.begin({ address, attemptId: `a-${i}`, leaseMs: 600_000 }).then(
        ({ attempt }) => ({ address, token: attempt?.fencingToken }),
        () => undefined,
      ),
    );
    await Promise.race(burst);
    sidecar.signal("SIGTERM");
    const answered = (await Promise.all(burst)).filter((one) => one !== undefined);
    expect(await sidecar.exited).toEqual(CLEAN_EXIT);
    const again = clientOf(await startProcess(env));
    const kept = await Promise.all(
      answered.map(({ address, token }) => again.renew({ address, fencingToken: token ?? 0 })),
    );
    expect(kept.map(({ outcome }) => outcome)).toEqual(answered.map(() => "RENEWED"));
    expect(answered.length).toBeGreaterThan(0);
  });

  it("is not ready while it waits for open calls, and further signals do not shorten that wait", async () => {
    const sidecar = await startProcess({ ...env, ONCEWARD_DRAIN: "20s" });
    const ready = async () => (await fetch(`http://${sidecar.ready.ops}/readyz`)).status;
    expect(await ready()).toBe(200);
    const call = await openCall(clientOf(sidecar));
    sidecar.signal("SIGTERM");
    await eventually(async () => (await ready()) === 503, LONG_WAIT);
    for (const signal of ["SIGTERM", "SIGINT", "SIGTERM", "SIGINT"] as const) {
      sidecar.signal(signal);
      expect(await ready()).toBe(503);
    }
    call.cancel();
    expect(await sidecar.exited).toEqual(CLEAN_EXIT);
  });

  it("stops under `npm start` too, with exit code 0 and no process left running", async () => {
    const npm = { npm_config_cache: folder.path, npm_config_update_notifier: "false" };
    const sidecar = await startProcess({ ...env, ...npm }, ["npm", "start"]);
    const client = clientOf(sidecar);
    expect((await client.begin({ address: fresh(), leaseMs: 100 })).outcome).toBe("STARTED");
    sidecar.signal("SIGTERM");
    expect((await sidecar.exited).code).toBe(0);
    // The directory can be opened again, so the earlier process has ended.
    const next = await startProcess(env);
    expect((await clientOf(next).begin({ address: fresh() })).outcome).toBe("STARTED");
  });
});

describe("a sidecar that cannot start", () => {
  it("exits with 78 for a bad configuration, with one line per problem on stderr and nothing on stdout", async () => {
    const file = join(folder.path, "onceward.yaml");
    writeFileSync(file, "lease: 30\ncolour: red\nnamespaces:\n  A: {}\n");
    const bad = { ONCEWARD_CONFIG: file, ONCEWARD_STORE: "memory", ONCEWARD_LISTEN: "nowhere", ONCEWARD_DRAIN: "soon" };
    const sidecar = spawnSidecar(bad);
    expect(await sidecar.exited).toEqual({ code: 78, signal: null });
    expect(sidecar.stdout()).toBe("");
    const lines = sidecar.stderr().trimEnd().split("\n");
    expect(lines.map((line) => line.replace(/:.*/, "")).sort()).toEqual([
      "ONCEWARD_DRAIN",
      "ONCEWARD_LISTEN",
      "ONCEWARD_STORE",
      "colour (in the file)",
      "lease (in the file)",
      "namespaces.A",
    ]);
  });

  it("reports that another sidecar uses its directory, and that sidecar keeps serving", async () => {
    const first = await startProcess(env);
    const second = spawnSidecar(env);
    expect(await second.exited).toEqual({ code: 78, signal: null });
    expect(second.stderr()).toContain(`${folder.path}/store`);
    expect(second.stdout()).toBe("");
    expect((await clientOf(first).begin({ address: fresh() })).outcome).toBe("STARTED");
  });
});

describe("an existing Unix socket", () => {
  it("is reused after its sidecar was killed, and acknowledged records survive", async () => {
    const paths = { ONCEWARD_LISTEN: `unix:${folder.path}/s`, ONCEWARD_OPS_LISTEN: `unix:${folder.path}/ops` };
    const first = await startProcess({ ...env, ...paths });
    expect(first.ready).toMatchObject({ listen: paths.ONCEWARD_LISTEN, ops: paths.ONCEWARD_OPS_LISTEN });
    const address = fresh();
    const { attempt } = await clientOf(first).begin({ address, leaseMs: 600_000 });
    first.signal("SIGKILL");
    expect((await first.exited).signal).toBe("SIGKILL");
    const client = clientOf(await startProcess({ ...env, ...paths }));
    const renewed = await client.renew({ address, fencingToken: attempt?.fencingToken ?? 0 });
    expect(renewed.outcome).toBe("RENEWED");
  });

  it("is not replaced while in use, so a second sidecar does not start", async () => {
    const listen = { ONCEWARD_LISTEN: `unix:${folder.path}/s` };
    const first = await startProcess({ ...env, ...listen });
    const second = spawnSidecar({ ONCEWARD_STORE: `embedded:${folder.path}/other`, ...listen });
    expect((await second.exited).code).toBe(1);
    expect((await clientOf(first).begin({ address: fresh() })).outcome).toBe("STARTED");
  });
});

describe("the configuration of a sidecar process", () => {
  it("comes from the file for settings that the environment does not set", async () => {
    const file = join(folder.path, "onceward.yaml");
    writeFileSync(file, "lease: 7s\nnamespaces:\n  jobs:\n    lease: 9s\n");
    const client = clientOf(await startProcess({ ...env, ONCEWARD_CONFIG: file }));
    expect((await client.begin({ address: fresh() })).attempt?.leaseMs).toMatch(/^(7000|6\d\d\d)$/);
    const own = await client.begin({ address: fresh({ namespace: "jobs" }) });
    expect(own.attempt?.leaseMs).toMatch(/^(9000|8\d\d\d)$/);
    expect(readFileSync(file, "utf8")).toContain("lease: 7s");
  });
});
