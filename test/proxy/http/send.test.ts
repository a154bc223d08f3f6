import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { describe, expect, it, onTestFinished } from "vitest";
import { send } from "../../../src/proxy/http/send.ts";
import { Upstream } from "../../../src/proxy/http/upstream.ts";
import { openService } from "../../support/guarded.ts";

const HEAD = { method: "POST", path: "/", headers: [] };

async function open(handler: Parameters<typeof openService>[0]): Promise<Upstream> {
  const service = await openService(handler);
  const upstream = new Upstream(service.address);
  onTestFinished(() => {
    upstream.close();
    return service.close();
  });
  return upstream;
}

describe("sending a buffered request", () => {
  it("closes the connection when the signal aborts, and reports the request as sent", async () => {
    const received = Promise.withResolvers<ServerResponse>();
    const upstream = await open((_, response) => received.resolve(response));
    const abort = new AbortController();
    const sending = send(upstream, HEAD, { body: Buffer.from("a"), responseBytesMax: 10, signal: abort.signal });
    const closed = once(await received.promise, "close");
    abort.abort();
    expect(await sending).toMatchObject({ sent: true, error: { name: "AbortError" } });
    await closed;
  });

  it("reports a request as not sent if it is invalid or already aborted", async () => {
    const upstream = await open((_, response) => response.end());
    const options = { body: Buffer.alloc(0), responseBytesMax: 10 };
    expect(await send(upstream, { ...HEAD, path: "/a b" }, options)).toMatchObject({ sent: false });
    expect(await send(upstream, HEAD, { ...options, signal: AbortSignal.abort() })).toMatchObject({ sent: false });
  });
});
