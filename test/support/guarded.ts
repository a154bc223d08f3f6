/** The listener in front of a service of the test's, over the reference store, whose clock only the test moves. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from "node:http";
import { onTestFinished } from "vitest";
import { readHttp } from "../../src/config/http-routes.ts";
import type { Environment } from "../../src/config/load.ts";
import { type GuardServer, startGuardServer } from "../../src/proxy/listener.ts";
import { openLogger } from "../../src/telemetry/logger.ts";
import { GUARD_CHOICES } from "./choices.ts";
import { reservePort } from "./ports.ts";
import { openReference } from "./reference-store.ts";
import { serviceOver } from "./service.ts";

interface Given {
  /** The part `http` of the settings file. */
  readonly http?: object;
  readonly env?: Environment;
}

interface Sent extends RequestInit {
  readonly headers?: Readonly<Record<string, string>>;
}

/** What the service has seen of one request. */
export interface Seen {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingMessage["headers"];
  readonly rawHeaders: readonly string[];
  readonly body: string;
}

export type Service = Awaited<ReturnType<typeof openService>>;

/** A service that records each request before it calls `answer`. Its port is reserved, so a test can reopen it. */
export async function openService(answer: (request: Seen, response: ServerResponse) => void) {
  const seen: Seen[] = [];
  const listener: RequestListener = (request, response) => {
    const pieces: Buffer[] = [];
    request.on("data", (piece) => pieces.push(piece));
    request.on("end", () => {
      const { method = "", url = "", headers, rawHeaders } = request;
      seen.push({ method, url, headers, rawHeaders, body: Buffer.concat(pieces).toString("latin1") });
      const [last] = seen.slice(-1);
      if (last !== undefined) answer(last, response);
    });
  };
  const port = await reservePort();
  const server = createServer(listener).listen(port, "127.0.0.1");
  await once(server, "listening");
  return {
    seen,
    server,
    address: `127.0.0.1:${port}`,
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

export type Guarded = Awaited<ReturnType<typeof openGuarded>>;

/** The listener in front of the service at `upstream`. */
export async function openGuarded(upstream: string, { http = {}, env = {} }: Given = {}) {
  const harness = await openReference();
  const problems: string[] = [];
  const variables = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: upstream, ...env };
  const warnings: string[] = [];
  const logger = openLogger({ level: "warn", out: { write: (line) => void warnings.push(line) } });
  const deps = serviceOver(harness.store, { env: variables, logger });
  const settings = { ...deps.settings, http: readHttp(http, problems) };
  if (problems.length > 0) throw new Error(problems.join("\n"));
  const server: GuardServer = await startGuardServer({ ...deps, settings });
  const url = `http://${server.address}`;
  return {
    ...harness,
    deps,
    warnings,
    url,
    address: server.address,
    /** A POST with a key of alice's. */
    post(path: string, key: string, { headers, body = "amount=1", ...init }: Sent = {}) {
      const all = { authorization: "Bearer alice", "idempotency-key": key, "content-type": "text/plain", ...headers };
      return fetch(`${url}${path}`, { method: "POST", headers: all, body, ...init });
    },
    async close(drainMs = 0) {
      deps.stop();
      await server.stop(drainMs);
    },
  };
}

/** A service behind a guard. Both are closed when the test ends. By default the service numbers its responses. */
export async function guardedService(given: Given, handler?: Parameters<typeof openService>[0]) {
  let count = 0;
  const service = await openService(handler ?? ((_, response) => response.end(`{"id":"${++count}"}`)));
  const guard = await openGuarded(service.address, given);
  onTestFinished(async () => {
    await service.close();
    await guard.close();
  });
  return { service, guard };
}
