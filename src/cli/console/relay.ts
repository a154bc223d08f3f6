/** The server of `onceward console`: serves the page on loopback, and relays its calls to the sidecar over gRPC. */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { createServer, type IncomingMessage } from "node:http";
import { RPCS } from "../../../clients/typescript/src/gen/messages.ts";
import { OncewardError, type Rpc } from "../../../clients/typescript/src/index.ts";
import { sha256 } from "../../base/sha256.ts";
import { loadFiles } from "../../server/console/files.ts";
import { type PageSettings, pageResponse, requestedFile, SETTINGS_FILE } from "../../server/console/page.ts";
import { rejectWrite } from "../../server/console/read-only.ts";
import { type Exchange, send } from "../../server/http/rpc.ts";
import { readBody } from "../../server/http/rpc-body.ts";
import { knownHosts, refuseStranger } from "../../server/http/rpc-hosts.ts";
import { readHead } from "../../server/http/rpc-request.ts";
import { type RpcAnswer, rejectedCall } from "../../server/http/rpc-response.ts";
import { listenWith } from "../../server/listen.ts";
import { failureOf } from "../failure.ts";
import type { ConnectionOptions } from "../options.ts";
import type { CallSidecar } from "../sidecar.ts";
import { fromProtoJson, toProtoJson } from "./proto-json.ts";

export interface RelayOptions extends ConnectionOptions, Omit<PageSettings, "address"> {
  readonly port: number;
}

export interface Relay {
  /** With the secret in its fragment, which a browser never sends. */
  readonly url: string;
  close(): Promise<void>;
}

const HTTP_STATUS: Partial<Record<OncewardError["code"], number>> = {
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  UNIMPLEMENTED: 404,
  RESOURCE_EXHAUSTED: 429,
  UNAVAILABLE: 503,
  DEADLINE_EXCEEDED: 504,
};

const NO_SECRET = rejectedCall(
  { status: 401, code: "missing_secret" },
  "the console's secret is missing or outdated: open the URL that onceward console printed",
);

/** Rejects if the port cannot be bound. */
export async function startRelay(call: CallSidecar, options: RelayOptions): Promise<Relay> {
  const { readOnly, traceUrl, address, actor = "" } = options;
  const listen = `127.0.0.1:${options.port}`;
  const known = knownHosts(listen, []);
  const secret = randomBytes(24).toString("base64url");
  const stopping = new AbortController();
  const respond = async (exchange: Exchange): Promise<RpcAnswer> => {
    const { request } = exchange;
    const stranger = refuseStranger(request, known);
    if (stranger !== undefined) return stranger;
    const file = requestedFile(request);
    // The relay holds the operator's credential, and any local user can reach its port.
    if ((file === undefined || file === SETTINGS_FILE) && !hasSecret(request, secret)) return NO_SECRET;
    if (file !== undefined) return pageResponse(file, request, { readOnly, traceUrl, address, actor });
    const head = readHead(request);
    if ("status" in head) return head;
    const rejection = readOnly ? rejectWrite(head.route, "--read-only") : undefined;
    return rejection ?? relay(call, head.route.path, exchange).catch((error) => failureResponse(error, options));
  };
  const server = createServer((request, response) => {
    const exchange = { request, response };
    void respond(exchange).then((answer) => send({ stopping: stopping.signal }, exchange, answer));
  });
  await loadFiles();
  const bound = await listenWith(server, { listen, setting: "--port" });
  return {
    url: `http://${bound}/#/?secret=${secret}`,
    async close() {
      stopping.abort();
      const closed = new Promise((resolve) => server.close(resolve));
      server.closeAllConnections();
      await closed;
    },
  };
}

function hasSecret({ headers }: IncomingMessage, secret: string): boolean {
  return timingSafeEqual(sha256(String(headers["onceward-console-secret"])), sha256(secret));
}

async function relay(call: CallSidecar, path: string, { request, response }: Exchange): Promise<RpcAnswer> {
  const rpc = path.replace("/onceward.v1.", "") as Rpc; // readHead accepts only the paths of RPCs
  const [, requestType, responseType] = RPCS[rpc];
  const message = fromProtoJson(requestType, JSON.parse((await readBody(request, response)).toString()));
  const body = JSON.stringify(toProtoJson(responseType, await call(rpc, message)));
  return { status: 200, headers: { "content-type": "application/json" }, body };
}

function failureResponse(error: unknown, options: RelayOptions): RpcAnswer {
  if (!(error instanceof OncewardError)) {
    return rejectedCall({ status: 400, code: "invalid_argument" }, `invalid request: ${(error as Error).message}`);
  }
  // The CLI's text for an invalid argument names command-line options, which the page does not have.
  const { message } =
    error.code === "INVALID_ARGUMENT" ? error : failureOf(error, { ...options, deadlineMs: options.timeout });
  return rejectedCall({ status: HTTP_STATUS[error.code] ?? 500, code: error.code.toLowerCase() }, message);
}
