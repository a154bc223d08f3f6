import type { IncomingMessage, ServerResponse } from "node:http";
import { PassThrough } from "node:stream";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { BodyMemory, readGuardedBody } from "../../../src/proxy/http/body.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] }));
afterEach(() => void vi.useRealTimers());

it("a body that stands still gives its memory back to others, and one that is only slow does not", async () => {
  const memory = new BodyMemory(10);
  const announcing = (length: string) => Object.assign(new PassThrough(), { headers: { "content-length": length } });
  const [still, slow] = [announcing("10"), announcing("5")];
  const read = (body: PassThrough) => {
    const limits = { max: 10, memory };
    return readGuardedBody(body as unknown as IncomingMessage, {} as ServerResponse, limits);
  };
  const stopped = read(still);
  expect(await read(slow)).toMatchObject({ name: "busy" });
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await stopped).toMatchObject({ name: "request_timeout" });
  const whole = read(slow);
  for (const letter of "abcde") {
    slow.write(letter);
    await vi.advanceTimersByTimeAsync(29_000);
  }
  slow.end();
  expect(String(await whole)).toBe("abcde");
});

it("a body that is packed for its way is refused, since the service would take it for the plain one", async () => {
  const request = Object.assign(new PassThrough(), { headers: { "transfer-encoding": "gzip, chunked" } });
  const limits = { max: 10, memory: new BodyMemory(10) };
  const read = readGuardedBody(request.end("x") as unknown as IncomingMessage, {} as ServerResponse, limits);
  expect(await read).toMatchObject({ name: "bad_request" });
});
