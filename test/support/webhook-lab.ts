/** A service behind a sidecar that takes its webhooks, both in this process. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestOptions, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { startSidecar } from "../../src/app/sidecar.ts";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { openLogger } from "../../src/telemetry/logger.ts";
import { freshFolder, LONG_TIMEOUTS } from "./sidecar.ts";
import { SENDER_SECRETS, type Sent, type SignedScheme, sendAs } from "./webhook-senders.ts";

interface Received {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingMessage["headers"];
  readonly body: Buffer;
}

type Answer = (received: Received, response: ServerResponse) => void | Promise<void>;

export interface WebhookLab {
  /** What the service got, in the order in which it came. */
  readonly received: readonly Received[];
  /** The log lines of the sidecar. */
  readonly logged: readonly Readonly<Record<string, unknown>>[];
  /** The URL of its HTTP listener. */
  readonly url: string;
  /** The address of its gRPC listener. */
  readonly listen: string;
  /** What the service does from now on; it answers 200 until told otherwise. */
  answer: Answer;
  /** Delivers to a path of the sidecar. */
  deliver(path: string, sent: Sent, init?: RequestInit): Promise<Response>;
  /** The status of a request that `fetch` does not make. */
  request(path: string, options: RequestOptions, body: Buffer): Promise<number | undefined>;
  /** Deliveries at a path by what became of them, without those that never happened. */
  counts(path: string): Promise<Readonly<Record<string, number>>>;
  stop(): Promise<void>;
}

interface LabOptions {
  /** Further contents of the settings file. The default store is a temporary folder. */
  readonly settings?: Readonly<Record<string, unknown>>;
  /** Further environment variables. */
  readonly env?: Readonly<Record<string, string>>;
}

/** @param webhooks entries of the settings file without their secrets, which are those of `SENDER_SECRETS` */
export async function openWebhookLab(
  webhooks: readonly Readonly<Record<string, unknown>>[],
  { settings, env }: LabOptions = {},
): Promise<WebhookLab> {
  const received: Received[] = [];
  const service = createServer(async (incoming, response) => {
    const body = Buffer.concat(await incoming.toArray());
    const one = { method: incoming.method ?? "", url: incoming.url ?? "", headers: incoming.headers, body };
    received.push(one);
    await lab.answer(one, response);
  });
  await once(service.listen(0, "127.0.0.1"), "listening");
  const folder = freshFolder();
  const file = join(folder.path, "onceward.yaml");
  const entries = webhooks.map((webhook) => ({ secrets: `env:${String(webhook.scheme).toUpperCase()}`, ...webhook }));
  writeFileSync(file, JSON.stringify({ store: `embedded:${folder.path}/store`, ...settings, webhooks: entries }));
  const secrets = Object.entries(SENDER_SECRETS).map(([scheme, secret]) => [scheme.toUpperCase(), secret]);
  const environment = {
    ...LONG_TIMEOUTS,
    ...Object.fromEntries(secrets),
    ...env,
    ONCEWARD_CONFIG: file,
    ONCEWARD_LISTEN: "127.0.0.1:0",
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: `127.0.0.1:${(service.address() as AddressInfo).port}`,
  };
  const logged: Record<string, unknown>[] = [];
  const logger = openLogger({ level: "info", out: { write: (line) => void logged.push(JSON.parse(line)) } });
  const sidecar = await startSidecar(loadSettings(environment, parseYaml).settings, { logger });
  const lab: WebhookLab = {
    received,
    logged,
    url: `http://${sidecar.http}`,
    listen: sidecar.listen,
    answer: (_received, response) => void response.end("done"),
    deliver: (path, { headers, body }, init) =>
      fetch(`http://${sidecar.http}${path}`, { method: "POST", headers, body: new Uint8Array(body), ...init }),
    async request(path, options, body) {
      const [host, port] = (sidecar.http ?? "").split(":");
      const sending = request({ host, port, path, agent: false, ...options }).end(body);
      const [response]: IncomingMessage[] = await once(sending, "response");
      response?.resume();
      return response?.statusCode;
    },
    async counts(path) {
      const text = await (await fetch(`http://${sidecar.ops}/metrics`)).text();
      const lines = text.matchAll(/^onceward_webhooks_total\{(.*)\} (\d+)$/gm);
      const found = [...lines].filter(([, labels = "", count]) => labels.includes(`="${path}"`) && count !== "0");
      return Object.fromEntries(
        found.map(([, labels, count]) => [/result="(\w+)"/.exec(labels ?? "")?.[1], Number(count)]),
      );
    },
    async stop() {
      await sidecar.stop();
      service.closeAllConnections();
      service.close();
      folder.remove();
    },
  };
  return lab;
}

/** A delivery of this moment. */
export function sendNow(scheme: SignedScheme, payload: object | string, id?: string): Sent {
  const body = typeof payload === "string" ? payload : JSON.stringify(payload);
  return sendAs(scheme, { body, at: Math.floor(Date.now() / 1000), ...(id !== undefined && { id }) });
}

/** Delivers in turn. Each result is `attempt N` if the service received the delivery, otherwise the status. */
export async function deliverAll(
  lab: WebhookLab,
  path: string,
  ...deliveries: readonly (Sent | Promise<Sent>)[]
): Promise<(string | number)[]> {
  const results = [];
  for (const sent of deliveries) {
    const before = lab.received.length;
    const response = await lab.deliver(path, await sent);
    await response.arrayBuffer();
    const received = lab.received[before];
    results.push(received ? `attempt ${received.headers["onceward-attempt"] ?? "unrecorded"}` : response.status);
  }
  return results;
}
