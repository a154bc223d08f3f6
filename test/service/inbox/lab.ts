/** A sidecar with an inbox in this process, its targets, and the TypeScript client, on either store. */
import { writeFileSync } from "node:fs";
import type { IncomingHttpHeaders } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished } from "vitest";
import { openOnceward, type Rpc, type RpcRequest, type RpcResponse } from "../../../clients/typescript/src/index.ts";
import { startSidecar } from "../../../src/app/sidecar.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import { openLogger } from "../../../src/telemetry/logger.ts";
import { keySettings } from "../../encryption/keys.ts";
import { openReceiver } from "../../proxy/inbox/lab.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { untilReady } from "../../support/ready.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { accessFileText, ENTRIES, TOKENS } from "../../support/secured.ts";
import { freshFolder, LONG_TIMEOUTS } from "../../support/sidecar.ts";
import { SENDER_SECRETS, type Sent } from "../../support/webhook-senders.ts";

type Fields = Readonly<Record<string, unknown>>;
type Method<Name> = Name extends `InboxService/${infer Short}` ? Short : never;

export interface InboxConfig {
  /** The topic `orders`, with the target `a` unless it says otherwise. Null leaves it out. */
  readonly topic?: Fields | null;
  /** The names of further topics, each with the target `a`. */
  readonly otherTopics?: readonly string[];
  /** The webhook at `/hook`. */
  readonly webhook?: Fields;
  /** Settings of the targets `a`, `b` and `upstream`. */
  readonly target?: Fields;
  /** Settings of the target `b` alone. */
  readonly targetB?: Fields;
  readonly outbox?: Fields;
  readonly environment?: Readonly<Record<string, string>>;
  /** The URL of a store. */
  readonly store?: string | undefined;
  /** Turns on encryption and access control. The lab's client is then an operator of its own namespace only. */
  readonly isSecured?: boolean;
}

interface Received {
  /** `a`, `b`, or `hook` for the upstream. */
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export type InboxLab = Awaited<ReturnType<typeof openLab>>;
export type OpenLab = (config?: InboxConfig) => Promise<InboxLab>;
export const POLL = { timeout: 60_000, interval: 20 };
export const ORDERS = { source: "orders", target: "a" } as const;
export const HOOK = { source: "/hook", target: "upstream" } as const;

const TARGET = { max_attempts: 2, backoff_base: "10ms", backoff_cap: "10ms", breaker_failures: 0 };
let labs = 0;

/** Defines the same tests for the embedded store and for Redis. */
export function onBothStores(title: string, define: (open: OpenLab) => void): void {
  describe(`${title} on the embedded store`, () => define((config) => openLab(config)));
  describe(`${title} on Redis`, () => {
    let redis: RedisServer;
    beforeAll(async () => {
      redis = await RedisServer.start();
    });
    afterAll(() => redis.remove());
    define((config) => openLab(config, redis));
  });
}

/** Everything is stopped when the test ends. */
export async function openLab(config: InboxConfig = {}, redis?: RedisServer) {
  const namespace = `shop-${++labs}`;
  const folder = freshFolder();
  const targets = await startTargets();
  const logged: Fields[] = [];
  const place = {
    namespace,
    folder: folder.path,
    store: config.store ?? redis?.url() ?? `embedded:${folder.path}/store`,
  };
  let running = await start(config, { ...place, service: targets.address, logged });
  onTestFinished(async () => {
    await running.stop();
    folder.remove();
  });
  const call = <Name extends Method<Rpc>>(name: Name, request: RpcRequest<`InboxService/${Name}`>) => {
    const rpc: Rpc = `InboxService/${name}`;
    return running.client.call(rpc, { namespace, ...request }) as Promise<RpcResponse<`InboxService/${Name}`>>;
  };
  return Object.assign(targets, {
    ...{ namespace, logged, redis, call, file: join(folder.path, "onceward.yaml") },
    client: () => running.client,
    sidecar: () => running.sidecar,
    /** The body is the key, so that a target can tell events apart. */
    enqueue: (key: string, stream?: string, sequence?: number) =>
      running.client.enqueue("orders", key, key, { namespace, stream, sequence }),
    async post({ headers, body }: Sent, query = "") {
      const init = { method: "POST", headers, body: new Uint8Array(body) };
      const response = await fetch(`http://${running.sidecar.http}/hook${query}`, init);
      await response.arrayBuffer();
      return response.status;
    },
    /** Waits until all queues together have these counts, and no other entries. */
    async settle({ waiting = 0, parked = 0, dead = 0 } = {}) {
      const counts = async () => {
        const { queues } = await call("ListQueues", {});
        const sum = (state: "waiting" | "parked" | "dead") => queues.reduce((n, queue) => n + Number(queue[state]), 0);
        return { waiting: sum("waiting"), parked: sum("parked"), dead: sum("dead") };
      };
      await expect.poll(counts, POLL).toEqual({ waiting, parked, dead });
    },
    async restart(changed = config) {
      await running.stop();
      running = await start(
        { ...changed, store: config.store, isSecured: config.isSecured ?? false },
        { ...place, service: targets.address, logged },
      );
    },
  });
}

async function startTargets() {
  const receiver = await openReceiver({ onTestFinished });
  const accepted: Received[] = [];
  receiver.respond = async ({ url = "", headers, body }, response) => {
    const received = { target: /\w+/.exec(url)?.[0] ?? "", headers, body };
    const status = await targets.respond(received);
    if (status === 200) accepted.push(received);
    response.writeHead(status).end(targets.responseBody(received));
    return undefined;
  };
  const targets = {
    address: receiver.address,
    receiver,
    /** The requests that got a 200. */
    accepted,
    bodies: (target = "a") => accepted.filter((one) => one.target === target).map(({ body }) => body.toString()),
    respond: (_received: Received): number | Promise<number> => 200,
    responseBody: (_received: Received): string => "",
  };
  return targets;
}

interface Place {
  readonly namespace: string;
  readonly folder: string;
  readonly store: string;
  readonly service: string;
  readonly logged: Fields[];
}

async function start(config: InboxConfig, { namespace, folder, store, service, logged }: Place) {
  const { topic, otherTopics = [], webhook, target } = config;
  const others = otherTopics.map((name) => ({ name, namespace, targets: ["a"] }));
  const url = (name: string) => ({ url: `http://${service}/${name}`, sign: "none", ...TARGET, ...target });
  const secrets = "env:SENDER_SECRET";
  const file = join(folder, "onceward.yaml");
  const settings = {
    topics: topic === null ? [] : [{ name: "orders", namespace, targets: ["a"], ...topic }, ...others],
    ...(webhook && { webhooks: [{ path: "/hook", namespace, secrets, targets: ["upstream"], ...webhook }] }),
    targets: {
      a: url("a"),
      b: { ...url("b"), ...config.targetB },
      ...(webhook && { upstream: { ...TARGET, ...target } }),
    },
    outbox: config.outbox,
  };
  writeFileSync(file, JSON.stringify(settings));
  const environment = {
    ...LONG_TIMEOUTS,
    ...{ ONCEWARD_CONFIG: file, ONCEWARD_STORE: store },
    ...{ ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0", ONCEWARD_WEB_LISTEN: "127.0.0.1:0" },
    ...(webhook && { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: service }),
    SENDER_SECRET: SENDER_SECRETS[webhook?.scheme as keyof typeof SENDER_SECRETS] ?? "",
    GITHUB_SECRET: SENDER_SECRETS.github,
    ...(config.isSecured && securedSettings(folder, namespace)),
    ...config.environment,
  };
  const logger = openLogger({ level: "info", out: { write: (line) => void logged.push(JSON.parse(line)) } });
  const sidecar = await startSidecar(loadSettings(environment, parseYaml).settings, { logger, environment });
  if (config.store) await untilReady(sidecar.ops);
  const client = openOnceward({
    address: sidecar.listen,
    timeoutMs: POLL.timeout,
    ...(config.isSecured && { token: TOKENS.operator }),
  });
  const stop = async () => {
    client.close();
    await sidecar.close();
  };
  return { sidecar, client, stop };
}

function securedSettings(folder: string, namespace: string) {
  const entries = ENTRIES.filter(({ tokens }) => tokens).map((one) =>
    one.name === "operator" ? { ...one, namespaces: [namespace] } : one,
  );
  writeFileSync(join(folder, "access.yaml"), accessFileText(entries));
  return { ...keySettings(folder), ONCEWARD_ACCESS: join(folder, "access.yaml") };
}

/** Reads every page of a call. */
export async function allPages<Page extends { readonly nextPageToken: string }>(
  read: (pageToken: string) => Promise<Page>,
): Promise<Page[]> {
  const pages = [await read("")];
  for (let last = pages[0]; last?.nextPageToken; last = pages.at(-1)) pages.push(await read(last.nextPageToken));
  return pages;
}

export function keys(count: number, prefix = "e"): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index + 1}`);
}
