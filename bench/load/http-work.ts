import { Agent, type AgentOptions, type IncomingMessage, request } from "node:http";
import { type Guard, guardWork } from "./guard.ts";
import { expectAnswer, type Stopwatch, type Work } from "./loops.ts";
import { DEADLINE_MS, randomKey, randomTextResult } from "./payloads.ts";
import type { GuardCalls } from "./protocol.ts";

/** POST requests of 100 bytes with an `Idempotency-Key` on keep-alive connections, to a proxy or a service. */
export function httpWork(address: string, calls: GuardCalls): Work {
  return guardWork(httpGuard(address), calls);
}

export function httpGuard(address: string, pool: AgentOptions = {}): Guard<string> {
  // With a timeout, the agent also closes an idle connection before the server's keep-alive period ends.
  const agent = new Agent({ keepAlive: true, timeout: DEADLINE_MS, ...pool });
  const body = JSON.stringify({ note: randomTextResult(89) });
  const post = (key: string) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const headers = { authorization: "Bearer bench", "content-type": "application/json", "idempotency-key": key };
      const sent = request(`http://${address}/charges`, { method: "POST", agent, headers }, (response) => {
        response.on("error", reject).on("end", () => resolve(response));
        response.resume();
      });
      sent.on("error", reject).on("timeout", () => sent.destroy(new Error(`no response within ${DEADLINE_MS} ms`)));
      sent.end(body);
    });
  const send = (isReplay: boolean) => async (key: string, stopwatch: Stopwatch) => {
    // A first request counts as two calls: the guard's Begin and Complete.
    const response = await stopwatch.time("POST", () => post(key), isReplay ? 1 : 2);
    expectAnswer("POST", response.statusCode, 200);
    expectAnswer("Idempotent-Replayed", response.headers["idempotent-replayed"] === "true", isReplay);
  };
  return { newRequest: randomKey, firstCall: send(false), duplicate: send(true) };
}
