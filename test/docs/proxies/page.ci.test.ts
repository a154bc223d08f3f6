import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { credentials } from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import type { BeginRequest } from "../../../src/api/gen/onceward/v1/BeginRequest.ts";
import type { BeginResponse__Output } from "../../../src/api/gen/onceward/v1/BeginResponse.ts";
import { uniqueId } from "../../../src/base/random.ts";
import { SECOND } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { protos } from "../../support/protos.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { killAll, type RunningSidecar, startReadyProcess } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";
import { codeOf, type ProxyName, type ProxyProgram, startProxy } from "./program.ts";

/** Two sidecars that share a Redis, behind each proxy that docs/reference/load-balancers.md has a configuration for. */
const NAMES = ["nginx", "HAProxy", "Envoy"] as const;
const MIB = 1024 * 1024;
/** More than a proxy takes to look at the health twice. */
const NOTICE_MS = 5000;

let redis: RedisServer;
let sidecars: [RunningSidecar, RunningSidecar];
const proxies = new Map<ProxyName, ProxyProgram>();
beforeAll(async () => {
  redis = await RedisServer.start();
  sidecars = await Promise.all([start(), start()]);
  for (const name of NAMES)
    proxies.set(
      name,
      await startProxy(
        name,
        sidecars.map(({ ready }) => ready),
      ),
    );
});
afterAll(async () => {
  for (const proxy of proxies.values()) await proxy.stop();
  await killAll();
  await redis.remove();
});

/** A sidecar; in the place of another one that has ended. */
function start(place?: RunningSidecar["ready"]): Promise<RunningSidecar> {
  return startReadyProcess({
    ONCEWARD_STORE: redis.url(),
    ONCEWARD_RESULT_INLINE: "1MiB",
    ONCEWARD_STOP_NOTICE: `${NOTICE_MS}ms`,
    ...(place && { ONCEWARD_LISTEN: place.listen, ONCEWARD_OPS_LISTEN: place.ops }),
  });
}

/** Both kinds of caller, behind that proxy: gRPC's own client as it comes, and that of this project. */
function callers(name: ProxyName, address = proxies.get(name)?.address ?? "") {
  const options = {
    "grpc.use_local_subchannel_pool": 1,
    "grpc.enable_http_proxy": 0,
    // nginx does not try every call again by itself.
    ...(name === "nginx" && { "grpc.service_config": codeOf("Other gRPC stacks") }),
  };
  const own = new (protos().onceward.v1.IdempotencyService)(address, credentials.createInsecure(), options);
  const onceward = openOnceward({ address });
  return {
    stock: (request: BeginRequest, deadlineMs: number) => {
      return new Promise<BeginResponse__Output | undefined>((resolve, reject) => {
        own.begin(request, { deadline: Date.now() + deadlineMs }, (error, answer) => {
          if (error === null) resolve(answer);
          else reject(error);
        });
      });
    },
    onceward,
    close() {
      own.close();
      onceward.close();
    },
  };
}

describe.concurrent.each(NAMES)("behind %s", (name) => {
  it("a wait lasts as long as it was asked to", { timeout: 120_000 }, async () => {
    const { stock, close } = callers(name);
    const address = fresh();
    await stock({ address, leaseMs: 300 * SECOND }, 20 * SECOND);
    const from = performance.now();
    const call = { address, attemptId: uniqueId(), waitMs: 30 * SECOND };
    expect(await stock(call, 60 * SECOND)).toMatchObject({ outcome: "IN_PROGRESS" });
    expect(performance.now() - from).toBeGreaterThan(29 * SECOND);
    close();
  });

  it("long results are recorded whole, one after the other", { timeout: 120_000 }, async () => {
    const { onceward, close } = callers(name);
    for (let n = 0; n < 5; n++) {
      const address = { operation: "report", key: uniqueId() };
      const body = Buffer.alloc(MIB - n * 1000, n + 1);
      await onceward.run(address, {}, () => ({ body }));
      const { result, replayed } = await onceward.run(address, {}, () => expect.unreachable());
      expect([replayed, result.body.equals(body)]).toEqual([true, true]);
    }
    close();
  });
});

/** Linux drops each SYN for a listener whose queue is full. This one never accepts, and holds two connections. */
const SILENT_LISTENER = `const server = net.createServer().listen({ host: "127.0.0.1", port: 0, backlog: 1 }, () => {
  fs.writeSync(1, String(server.address().port));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120_000);
  process.exit();
});`;

it("nginx moves calls away from a sidecar that does not answer connection attempts", async () => {
  await using cleanup = new AsyncDisposableStack();
  const listener = cleanup.adopt(spawn(process.execPath, ["-e", SILENT_LISTENER]), (child) => void child.kill());
  const port = Number(await once(listener.stdout, "data"));
  for (let n = 0; n < 2; n++) {
    const socket = cleanup.adopt(connect(port, "127.0.0.1"), (one) => void one.destroy());
    await once(socket, "connect");
  }
  const vanished = { listen: `127.0.0.1:${port}`, ops: `127.0.0.1:${port}` };
  const proxy = cleanup.adopt(await startProxy("nginx", [sidecars[0].ready, vanished]), (one) => one.stop());
  const { stock } = cleanup.adopt(callers("nginx", proxy.address), (one) => one.close());
  for (let n = 0; n < 6; n++) {
    expect(await stock({ address: fresh(), attemptId: uniqueId() }, 10 * SECOND)).toMatchObject({ outcome: "STARTED" });
  }
});

describe.each(NAMES)("under load behind %s", (name) => {
  it("a sidecar is stopped and started again, and no caller learns of it", { timeout: 120_000 }, async () => {
    const { stock, onceward, close } = callers(name);
    const failed: unknown[] = [];
    const done = { stock: 0, runs: 0, effects: 0 };
    let over = false;
    const begin = async () => {
      await stock({ address: fresh(), attemptId: uniqueId() }, 20 * SECOND);
      done.stock++;
    };
    const run = async () => {
      const effect = () => void done.effects++;
      await onceward.run({ operation: "charge", key: uniqueId() }, { waitMs: 30 * SECOND }, effect);
      done.runs++;
    };
    const repeat = async (act: () => Promise<void>) => {
      while (!over) await act().catch((error: unknown) => failed.push(error));
    };
    const load = Promise.all([begin, run].flatMap((act) => Array.from({ length: 8 }, () => repeat(act))));
    const more = async () => {
      const before = { ...done };
      await eventually(() => done.stock > before.stock + 100 && done.runs > before.runs + 100, { timeout: 20_000 });
    };
    await more();
    const [first, second] = sidecars;
    first.signal("SIGTERM");
    await first.exited;
    await more();
    const again = await start(first.ready);
    sidecars = [again, second];
    await eventually(async () => (await startedBy(again)) > 100, { timeout: 30_000, interval: 200 });
    over = true;
    await load;
    close();
    expect(failed.map(String).slice(0, 5)).toEqual([]);
    expect(done.effects).toBe(done.runs);
  });
});

/** How many attempts it has started. */
async function startedBy({ ready }: RunningSidecar): Promise<number> {
  const text = await (await fetch(`http://${ready.ops}/metrics`)).text();
  const lines = text.split("\n").filter((line) => line.includes('onceward_outcome="started"'));
  return lines.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}
