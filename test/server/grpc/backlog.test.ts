import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ServerHttp2Stream } from "node:http2";
import { expect, it, onTestFinished } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { openReference } from "../../support/reference-store.ts";
import { serveStore } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";

it("a closed HTTP/2 stream has no data or end listener left that would keep its call in memory", async () => {
  const served = await serveStore((await openReference()).store);
  onTestFinished(() => served.stop());
  const streams: ServerHttp2Stream[] = [];
  const keep = (message: unknown) => streams.push((message as { stream: ServerHttp2Stream }).stream);
  subscribe("http2.server.stream.created", keep);
  onTestFinished(() => void unsubscribe("http2.server.stream.created", keep));
  expect((await served.client.begin({ address: fresh() })).outcome).toBe("STARTED");
  expect(streams).toHaveLength(1);
  await eventually(() => streams[0]?.destroyed === true, { timeout: 20_000 });
  expect([streams[0]?.listenerCount("data"), streams[0]?.listenerCount("end")]).toEqual([0, 0]);
});
