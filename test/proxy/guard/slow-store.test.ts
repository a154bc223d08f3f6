/** A client that has the whole response may retry immediately, so the response must be stored before it ends. */
import { once } from "node:events";
import { type IncomingMessage, request, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { expect, it, vi } from "vitest";
import { guardedService } from "../../support/guarded.ts";

const BODY = "charged";

const RESPONSES: Record<string, (response: ServerResponse) => void> = {
  "a response with a length": (response) => response.end(BODY),
  "a response with a length, in pieces": (response) => {
    response.writeHead(200, { "content-length": BODY.length }).write(BODY.slice(0, 3));
    setImmediate(() => response.end(BODY.slice(3)));
  },
  "a chunked response": (response) => response.write(BODY, () => response.end()),
  "a response without a body": (response) => response.writeHead(204).end(),
  "a response that allows a retry": (response) => response.writeHead(429).end(BODY),
};

it.each(Object.entries(RESPONSES))("does not end %s while Complete is waiting", async (name, respond) => {
  const { guard } = await guardedService({ env: { ONCEWARD_HTTP_RETRY_ON: "429" } }, ({ method }, response) =>
    method === "POST" ? respond(response) : response.end(),
  );
  const { store } = guard.deps;
  const complete = store.complete.bind(store);
  const reached = Promise.withResolvers<void>();
  const gate = Promise.withResolvers<void>();
  vi.spyOn(store, "complete").mockImplementation(async (...call) => {
    reached.resolve();
    await gate.promise;
    return complete(...call);
  });
  const headers = { authorization: "Bearer alice", "idempotency-key": "k" };
  const sent = request(`${guard.url}/charges`, { method: "POST", headers }).end("amount=1");
  const ended = vi.fn((body: string) => body);
  const body = once(sent, "response").then(([response]: IncomingMessage[]) =>
    text(response as IncomingMessage).then(ended),
  );

  await reached.promise;
  // Whatever the guard has already sent arrives before the response to a later request.
  await text((await once(request(guard.url).end(), "response"))[0]);
  expect(ended).not.toHaveBeenCalled();
  gate.resolve();
  expect(await body).toBe(name.includes("without a body") ? "" : BODY);
});
