/** A request to a provider that accepts no key. A timeout of `fetch` would not show whether it had connected. */
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { Retryable } from "@onceward/client";

/** Returns the status, and follows no redirect. Throws `Retryable` only if nothing was sent. */
export async function post(url: URL, body: object, timeoutMs: number): Promise<number> {
  const isSecure = url.protocol === "https:";
  const request = (isSecure ? https : http).request(url, {
    method: "POST",
    // Unlike `fetch`, node:http sends no Accept or User-Agent, and some mail APIs require them.
    headers: { "content-type": "application/json", accept: "*/*", "user-agent": "checkout" },
    agent: false, // a new connection
    signal: AbortSignal.timeout(timeoutMs),
  });
  request.on("error", () => {}); // the awaits below report it
  try {
    const [socket] = await once(request, "socket");
    const signal = AbortSignal.timeout(Math.ceil(timeoutMs / 2));
    await once(socket, isSecure ? "secureConnect" : "connect", { signal }).catch((cause) => {
      throw new Retryable(`${url.host} is unreachable: ${cause.message}`, { cause });
    });
    const [response] = await once(request.end(JSON.stringify(body)), "response");
    return response.statusCode;
  } finally {
    request.destroy(); // the response's body may never end
  }
}
