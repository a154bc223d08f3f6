import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { setImmediate as nextTurn } from "node:timers/promises";
import * as grpc from "@grpc/grpc-js";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { toReusedServiceError, toServiceError } from "../../../src/server/grpc/status.ts";
import { sendWarmUpCalls, WARM_UP_HOST } from "../../../src/server/grpc/warm-up.ts";
import { TOO_MANY_BEGINS } from "../../../src/service/overload/detector.ts";
import { statusOf } from "../../../src/service/status.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { openReference } from "../../support/reference-store.ts";
import { serveStore } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";

const POLL = { timeout: 20_000 };

function warmUpStreams() {
  const streams: ServerHttp2Stream[] = [];
  const onStream = (message: unknown) => {
    const { stream, headers } = message as { stream: ServerHttp2Stream; headers: IncomingHttpHeaders };
    if (headers[":authority"] === WARM_UP_HOST) streams.push(stream);
  };
  subscribe("http2.server.stream.created", onStream);
  onTestFinished(() => void unsubscribe("http2.server.stream.created", onStream));
  return streams;
}

describe("the warm-up of rejections", { timeout: 60_000 }, () => {
  it("runs once, and affects no caller, record, metric or log", async () => {
    const [streams, { store }] = [warmUpStreams(), await openReference()];
    const served = await serveStore(store);
    onTestFinished(() => served.stop());
    const { counters, logger } = served.deps;
    const spies = [vi.spyOn(store, "begin"), vi.spyOn(counters, "countError"), vi.spyOn(logger, "warn")];
    for (const spy of spies) onTestFinished(() => spy.mockRestore());
    for (let n = 0; n < 200; n++) expect((await served.client.begin({ address: fresh() })).outcome).toBe("STARTED");
    await vi.waitUntil(() => streams.every(({ destroyed }) => destroyed), POLL);
    const statuses = streams.map(({ sentHeaders }) => sentHeaders["grpc-status"]);
    expect(statuses).toEqual(Array(32).fill(grpc.status.RESOURCE_EXHAUSTED));
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([200, 0, 0]);
  });

  it("counts no error while the sidecar is stopping", async () => {
    const [streams, served] = [warmUpStreams(), await serveStore((await openReference()).store)];
    onTestFinished(() => served.stop());
    const countError = vi.spyOn(served.deps.counters, "countError");
    const aborted = vi.spyOn(served.deps.stopping, "aborted", "get").mockReturnValue(true);
    onTestFinished(() => aborted.mockRestore());
    const client = new grpc.Client(served.address, grpc.credentials.createInsecure(), {
      "grpc.default_authority": WARM_UP_HOST,
    });
    onTestFinished(() => client.close());
    const same = (bytes: Buffer) => bytes;
    await new Promise((resolve) => {
      client.makeUnaryRequest("/onceward.v1.IdempotencyService/Begin", same, same, Buffer.alloc(0), resolve);
    });
    expect([streams.length, countError.mock.calls]).toEqual([1, []]);
  });

  describe.each(["graceful", "forced"])("does not block or fail a %s shutdown", (how) => {
    it.each([0, 1, 2, 3, 4])("after %i turns", async (turns) => {
      const [streams, server] = [warmUpStreams(), new grpc.Server()];
      const sent = sendWarmUpCalls(server, "/service/method");
      for (let n = 0; n < turns; n++) await nextTurn();
      const stopped = new Promise((resolve) => server.tryShutdown(resolve));
      if (how === "forced") server.forceShutdown();
      expect(await Promise.all([sent, stopped])).toEqual([undefined, undefined]);
      await expect.poll(() => streams.filter(({ destroyed }) => !destroyed).length, POLL).toBe(0);
    });
  });
});

it("sends the same trailers for a reused status as for a new one", () => {
  const status = statusOf(silentLogger, TOO_MANY_BEGINS);
  const sent = ({ metadata, ...rest }: grpc.StatusObject) => ({ ...rest, ...metadata.clone().toHttp2Headers() });
  expect(sent(toReusedServiceError(status))).toEqual(sent(toServiceError(status)));
});
