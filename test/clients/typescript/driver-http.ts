/** What the driver does for a request: it serves a handler behind the middleware, and sends the request there. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { attemptOf, idempotencyErrors, idempotencyKey } from "../../../clients/typescript/src/express.ts";
import { Fatal, type Onceward, Retryable } from "../../../clients/typescript/src/index.ts";
import { keyOf } from "./driver-group.ts";

/** What middleware and interceptor have in common. */
export interface Settings {
  readonly scope: string;
  readonly ambiguous: "hold" | "store" | "retry";
  readonly repeatable?: boolean;
  readonly wait_ms?: bigint;
}

export interface AskedHttp extends Settings {
  readonly method: string;
  readonly path: string;
  readonly key?: string;
  readonly content_type: string;
  readonly body: string;
  readonly wire?: readonly string[];
  readonly required?: boolean;
  readonly ambiguous_on?: readonly bigint[];
  readonly retry_on?: readonly bigint[];
  readonly handler: {
    readonly status?: bigint;
    readonly headers?: Readonly<Record<string, string | string[]>>;
    readonly body?: string;
    readonly body_base64?: string;
    readonly fails?: string;
    readonly marks?: "retryable" | "fatal";
    readonly inner?: { readonly part?: string };
  };
}

export function optionsOf({ ambiguous, repeatable, wait_ms: waitMs }: Settings) {
  return { ambiguous, repeatable, ...(waitMs === undefined ? {} : { waitMs: Number(waitMs) }) };
}

function answer({ handler }: AskedHttp, response: ServerResponse): void {
  if (handler.fails !== undefined) throw new Error(handler.fails);
  const Mark = handler.marks === "fatal" ? Fatal : Retryable;
  if (handler.marks !== undefined) idempotencyErrors(new Mark("marked"), response.req, response, () => {});
  const body = handler.body ?? Buffer.from(handler.body_base64 ?? "", "base64");
  response.writeHead(Number(handler.status), handler.headers).end(body);
}

export async function callHttp(client: Onceward, asked: AskedHttp): Promise<object> {
  let runs = 0;
  const lists = { ambiguousOn: asked.ambiguous_on?.map(Number), retryOn: asked.retry_on?.map(Number) };
  const options = { ...optionsOf(asked), required: asked.required, ...lists };
  let guard: ReturnType<typeof idempotencyKey>;
  try {
    guard = idempotencyKey(client, () => asked.scope, options);
  } catch (error) {
    return { rejected: (error as Error).message, handler_runs: runs };
  }
  const server = createServer((incoming, response) => {
    const handle = () => {
      runs++;
      const { inner } = asked.handler;
      if (inner !== undefined) {
        const respond = () => answer(asked, response);
        return void client.once("inner", keyOf(attemptOf(incoming)!, inner.part), () => "done").then(respond, respond);
      }
      if (asked.wire === undefined) return answer(asked, response);
      // Unlike an iterator, these listeners hang if `end` has already been emitted.
      const digest = createHash("sha256").update(String(incoming.headers["x-note"]), "latin1");
      incoming.on("data", (chunk) => digest.update(chunk));
      incoming.on("end", () => answer(asked, response.setHeader("X-Received", digest.digest("hex"))));
    };
    guard(incoming, response, handle).catch(() => response.destroy());
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const result = await (asked.wire === undefined ? send(port, asked) : sendRaw(port, asked.wire));
  server.close();
  server.closeAllConnections();
  return { ...result, handler_runs: runs };
}

async function sendRaw(port: number, wire: readonly string[]): Promise<object> {
  const received: Buffer[] = [];
  const socket = connect({ port, host: "127.0.0.1", noDelay: true });
  socket.on("data", (chunk: Buffer) => received.push(chunk)).on("error", () => {});
  const closed = new Promise((resolve) => socket.on("close", resolve));
  for (const piece of wire) {
    await new Promise((resolve) => socket.write(piece, "base64", resolve));
    await sleep(5);
  }
  await closed;
  return { response: Buffer.concat(received).toString("base64") };
}

function send(port: number, asked: AskedHttp): Promise<object> {
  const key = asked.key === undefined ? {} : { "Idempotency-Key": asked.key };
  const headers = { "Content-Type": asked.content_type, ...key };
  const outgoing = request({ port, method: asked.method, path: asked.path, headers }).end(asked.body);
  return once(outgoing, "response").then(
    ([response]: IncomingMessage[]) => resultOf(response as IncomingMessage),
    () => ({}), // the handler failed
  );
}

async function resultOf(response: IncomingMessage): Promise<object> {
  const body = await buffer(response);
  const headers = Object.entries(response.headers).map(([name, value]) => [name, [value].flat().join(", ")]);
  return {
    status: response.statusCode,
    headers: Object.fromEntries(headers),
    body: body.toString(),
    body_base64: body.toString("base64"),
    replayed: response.headers["idempotent-replayed"] === "true",
    retry_after: Number(response.headers["retry-after"] ?? 0),
  };
}
