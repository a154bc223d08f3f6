/** A sidecar with an inbox in this process, over a real store, and the servers that it delivers to. */
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { afterAll, beforeAll, describe, type TestContext } from "vitest";
import { type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { compose, openLeases } from "../../../src/app/compose.ts";
import { openStore } from "../../../src/app/stores.ts";
import { uniqueId } from "../../../src/base/random.ts";
import { fencingToken } from "../../../src/base/units.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import type { RecordAddress } from "../../../src/domain/address.ts";
import type { ResolveCommand } from "../../../src/domain/resolve.ts";
import { startBackground } from "../../../src/proxy/background.ts";
import { startGuardServer } from "../../../src/proxy/listener.ts";
import { startGrpcServer } from "../../../src/server/grpc/server.ts";
import { retentionOf, type ServiceDeps } from "../../../src/service/context.ts";
import { openLogger } from "../../../src/telemetry/logger.ts";
import type { Identity } from "../../support/certificates.ts";
import { eventually } from "../../support/eventually.ts";
import { reservePort } from "../../support/ports.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { freshFolder, LONG_TIMEOUTS } from "../../support/sidecar.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { SENDER_SECRETS, type Sent } from "../../support/webhook-senders.ts";

export const PATH = "/hooks";
export const TARGET_SECRETS = {
  FIRST: `whsec_${Buffer.alloc(32, "first").toString("base64")}`,
  SECOND: `whsec_${Buffer.alloc(32, "second").toString("base64")}`,
};
/** Retries within milliseconds, without a breaker. */
export const QUICK = { backoff_base: "10ms", backoff_cap: "20ms", breaker_failures: 0 };

type Section = Readonly<Record<string, unknown>>;
type Cleanup = Pick<TestContext, "onTestFinished">;

interface Received extends Pick<IncomingMessage, "method" | "url" | "headers"> {
  readonly body: Buffer;
  /** The `id` field of a JSON body. */
  readonly id: string;
}

export { eventually };

/** A server that records requests. `respond` returns a status, or undefined if it handles the response itself. */
export async function openReceiver({ onTestFinished }: Cleanup, tls?: Identity) {
  const listener: RequestListener = async (request, response) => {
    const body = Buffer.concat(await request.toArray().catch(() => []));
    if (!request.complete) return;
    const { method, url, headers } = request;
    const received = { method, url, headers, body, id: /"id":"([^"]*)"/.exec(body.toString("utf8", 0, 99))?.[1] ?? "" };
    receiver.received.push(received);
    const status = await receiver.respond(received, response);
    if (status !== undefined) response.writeHead(status).end();
  };
  const server = tls
    ? createTlsServer({ cert: tls.certificate, key: tls.privateKey }, listener)
    : createServer(listener);
  const port = await reservePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  const receiver = {
    server,
    address: `127.0.0.1:${port}`,
    url: tls ? `https://localhost:${port}/in` : `http://127.0.0.1:${port}/in`,
    received: [] as Received[],
    respond: ((): number => 200) as (
      received: Received,
      response: ServerResponse,
    ) => number | undefined | Promise<number | undefined>,
    ids: (): string[] => receiver.received.map(({ id }) => id),
    /** Each request as `<id>@<attempt>`. */
    attempts: (): string[] => receiver.received.map(({ id, headers }) => `${id}@${headers["onceward-attempt"]}`),
  };
  onTestFinished(() => void server.close().closeAllConnections());
  return receiver;
}

/** A GitHub delivery with this id in its header and its body. */
export function event(id: string, fields: object = {}, headers: Sent["headers"] = {}): Sent {
  const sent = sendNow("github", { id, ...fields }, id);
  return { ...sent, headers: { ...sent.headers, ...headers } };
}

interface LabSettings {
  /** Overrides the fields of a GitHub webhook at {@link PATH} with `targets: [upstream]`. */
  readonly webhook?: Section;
  readonly targets?: Section;
  /** Replaces variables of the environment. It is read once. */
  readonly env?: Readonly<Record<string, string>>;
  /** Further contents of the settings file. */
  readonly file?: Section;
}

export interface LabOptions extends LabSettings {
  /** Leaves the events in the store until `dispatch` is called. */
  readonly isPaused?: boolean;
  /** Replaces parts of the sidecar, such as its clock. */
  readonly override?: (deps: ServiceDeps) => Partial<ServiceDeps>;
  readonly openStore?: typeof openStore;
}

/** The settings file and environment of a sidecar with a namespace of its own. */
export async function prepareSidecar(context: Cleanup, store: string | undefined, given: LabSettings) {
  const folder = freshFolder();
  context.onTestFinished(() => folder.remove());
  const upstream = await openReceiver(context);
  const namespace = `n${Buffer.from(uniqueId(), "base64url").toString("hex")}`;
  const path = join(folder.path, "onceward.yaml");
  const choices = { http_scope: "header:authorization", http_namespace: "default" };
  const write = ({ webhook, targets, file }: LabSettings) => {
    const scheme = String(webhook?.scheme ?? "github");
    const defaults = { path: PATH, scheme, secrets: `env:${scheme}`, namespace, targets: ["upstream"] };
    const webhooks = [{ ...defaults, ...webhook }];
    const content = { store: store ?? `embedded:${folder.path}/store`, ...choices, webhooks, targets, ...file };
    writeFileSync(`${path}.new`, JSON.stringify(content));
    renameSync(`${path}.new`, path);
  };
  write(given);
  const listener = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: upstream.address };
  const environment = {
    ...LONG_TIMEOUTS,
    ...SENDER_SECRETS,
    ...TARGET_SECRETS,
    ...listener,
    ONCEWARD_HTTP_RETRY_ON: "none",
    ...given.env,
    ONCEWARD_CONFIG: path,
  };
  return { folder: folder.path, upstream, namespace, environment, write };
}

export async function post(address: string, { headers, body }: Sent, path = PATH) {
  const response = await fetch(`http://${address}${path}`, { method: "POST", headers, body: new Uint8Array(body) });
  return { status: response.status, headers: response.headers, text: await response.text() };
}

async function startInProcess(environment: Readonly<Record<string, string>>, logged: Section[], options: LabOptions) {
  const { settings } = loadSettings(environment, parseYaml);
  const logger = openLogger({ level: "info", out: { write: (line) => void logged.push(JSON.parse(line)) } });
  const [store, stopping] = [await (options.openStore ?? openStore)(settings, logger), new AbortController()];
  const leases = await openLeases(settings, { store, logger });
  const composed = compose(settings, { store, leases, logger, stopping: stopping.signal });
  const deps = { ...composed, ...options.override?.(composed) };
  const listener = await startGuardServer(deps);
  const running: Pick<typeof listener, "stop">[] = [listener];
  const dispatch = async () => void running.push(await startBackground(deps, environment, listener));
  if (!options.isPaused) await dispatch();
  await eventually(() => Promise.all(deps.inbox.sources.map((source) => store.inbox.hasSource(source))));
  const stop = async () => {
    if (stopping.signal.aborted) return;
    stopping.abort();
    await Promise.all(running.map((one) => one.stop(0)));
    await store.close();
  };
  return { deps, address: listener.address, dispatch, stop };
}

export type Lab = Awaited<ReturnType<typeof openLab>>;

/** @param store a Redis URL; by default an embedded store in a temporary folder */
export async function openLab(context: Cleanup, store: string | undefined, options: LabOptions = {}) {
  const { environment, write, ...prepared } = await prepareSidecar(context, store, options);
  const { namespace } = prepared;
  const logged: Section[] = [];
  let sidecar = await startInProcess(environment, logged, options);
  context.onTestFinished(() => {
    prepared.upstream.server.closeAllConnections();
    return sidecar.stop();
  });
  const messages = () => logged.map(({ msg }) => String(msg));
  const inbox = () => sidecar.deps.store.inbox.open();
  const status = async () => (await (await inbox()).sources(namespace)).find(({ source }) => source === PATH);
  return {
    ...{ ...prepared, environment, write, logged, messages, inbox, status },
    get deps() {
      return sidecar.deps;
    },
    get url() {
      return `http://${sidecar.address}${PATH}`;
    },
    dispatch: () => sidecar.dispatch(),
    stop: () => sidecar.stop(),
    post: (sent: Sent, path?: string) => post(sidecar.address, sent, path),
    /** Posts one after another, and throws unless each gets a 200. */
    async accept(...all: readonly Sent[]) {
      for (const sent of all) {
        const { status: code, text } = await post(sidecar.address, sent);
        if (code !== 200) throw new Error(`${code} ${text}`);
      }
    },
    queue: (target = "upstream") => ({ namespace, source: PATH, target }),
    /** The address of `upstream`'s record for an event. */
    address: (key: string, stream = "") => ({ namespace, operation: PATH, stream: stream && `${PATH} ${stream}`, key }),
    metrics: (target = "upstream") => sidecar.deps.inboxCounters.source(PATH).queue(target),
    /** Waits until the source's queues hold exactly so many entries, none of them waiting. */
    settled: ({ parked = 0, dead = 0, waiting = 0 } = {}) =>
      eventually(async () => {
        const queues = (await status())?.queues ?? [];
        const found = (["waiting", "parked", "dead"] as const).map((state) =>
          queues.reduce((sum, queue) => sum + queue[state], 0),
        );
        if (String(found) !== String([waiting, parked, dead])) throw new Error(`waiting, parked, dead: ${found}`);
      }),
    async reload(settings: LabSettings) {
      const reloads = () => messages().filter((message) => message.startsWith("reloaded")).length;
      const before = reloads();
      write(settings);
      await eventually(() => {
        if (reloads() === before) throw new Error(`not reloaded: ${JSON.stringify(logged.at(-1))}`);
      });
    },
    async restart(changed: LabOptions = options) {
      await sidecar.stop();
      write(changed);
      sidecar = await startInProcess(environment, logged, changed);
    },
  };
}

/** Runs `work` with a client of the lab's current sidecar. */
export async function withClient<Result>(lab: Lab, work: (call: Onceward["call"]) => Promise<Result>): Promise<Result> {
  const server = await startGrpcServer(lab.deps, "127.0.0.1:0");
  const client = openOnceward({ address: server.address, timeoutMs: 60_000 });
  try {
    return await work(client.call);
  } finally {
    client.close();
    await server.stop(0);
  }
}

/** Does what `onceward resolve` does. */
export function resolve({ deps }: Lab, at: RecordAddress, resolution: ResolveCommand["resolution"]) {
  const retention = retentionOf(deps.settings);
  return deps.store.resolve(at, { resolution, result: undefined, token: fencingToken(0n), retention });
}

/** Records the arguments of a method's calls. Vitest's spies are cleared whenever a concurrent test starts. */
export function callsOf<Name extends string, Owner extends Record<Name, (...args: never[]) => unknown>>(
  owner: Owner,
  name: Name,
): readonly Parameters<Owner[Name]>[] {
  const calls: Parameters<Owner[Name]>[] = [];
  const original = owner[name];
  const recording = (...args: Parameters<Owner[Name]>) => calls.push(args) && original.apply(owner, args);
  Object.assign(owner, { [name]: recording });
  return calls;
}

/** Defines the same concurrent tests for each store. `store` returns a Redis URL, or undefined if it is embedded. */
export function onBothStores(title: string, define: (store: () => string | undefined) => void): void {
  let redis: RedisServer;
  describe(title, () => {
    beforeAll(async () => {
      redis = await RedisServer.start();
    });
    afterAll(() => redis.remove());
    describe.concurrent("embedded", () => define(() => undefined));
    describe.concurrent("Redis", () => define(() => redis.url()));
  });
}
