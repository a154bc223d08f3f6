import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { afterEach, expect, it, vi } from "vitest";
import { guardedService } from "../../support/guarded.ts";
import { freeze } from "../freeze.ts";
import { connectTo, encode, message, responseOn } from "../raw-http.ts";

afterEach(() => void vi.useRealTimers());

const HEADERS = { Host: "shop", Authorization: "Bearer alice", "Idempotency-Key": "k", "Content-Type": "text/plain" };
const REQUEST = message("POST / HTTP/1.1", { headers: Object.entries(HEADERS), body: Buffer.from("amount=1") });

/** Opens a keyed event stream, and returns the upstream's end of it. */
async function openStream() {
  const started = Promise.withResolvers<ServerResponse>();
  const { service, guard } = await guardedService({}, (_, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" }).write("data: 1\n\n");
    started.resolve(response);
  });
  const client = connectTo(guard.address);
  client.write(Buffer.concat(encode(REQUEST)));
  await responseOn(client);
  const leave = async () => {
    client.destroy();
    while (guard.deps.http.connections > 0) await new Promise(setImmediate);
  };
  const retry = async () => {
    const response = await guard.post("/", "k");
    return `${response.status} ${(await response.text()).match(/#([\w-]+)/)?.[1]}, ${service.seen.length} executed`;
  };
  return { stream: await started.promise, leave, retry };
}

it("an event stream continues after its client has left, and then counts as executed", async () => {
  const { stream, leave, retry } = await openStream();
  await leave();
  stream.end("data: 2\n\n");
  await once(stream, "finish");
  expect(await retry()).toBe("409 answer-not-kept, 1 executed");
});

it("an event stream that does not end within a minute after its client has left has an unknown outcome", async () => {
  const { stream, leave, retry } = await openStream();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  await leave();
  const closed = once(stream, "close");
  vi.advanceTimersByTime(60_000);
  vi.useRealTimers();
  await closed;
  expect(await retry()).toBe("409 outcome-unknown, 1 executed");
});

it("an abandoned event stream that ended while the sidecar was frozen counts as executed", async () => {
  const { stream, leave, retry } = await openStream();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  await leave();
  await freeze(60_000, () => stream.end("data: 2\n\n"));
  vi.useRealTimers();
  expect(await retry()).toBe("409 answer-not-kept, 1 executed");
});

it("an event stream that the upstream aborts has an unknown outcome", async () => {
  const { stream, retry } = await openStream();
  stream.destroy();
  expect(await retry()).toBe("409 outcome-unknown, 1 executed");
});
