/** Sidecars in this process that a test takes through the phases of a shutdown. */

import { once } from "node:events";
import { type Agent, request } from "node:http";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import { startSidecar } from "../../src/app/sidecar.ts";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { hostAndPort, socketPath } from "../../src/server/listen-address.ts";
import { openLogger } from "../../src/telemetry/logger.ts";
import { openClient } from "../support/grpc.ts";
import { untilReady } from "../support/ready.ts";
import { LONG_TIMEOUTS } from "../support/sidecar.ts";

const LISTENERS = { ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" };

/** Starts a sidecar, and waits until its store serves. */
export async function start(env: Readonly<Record<string, string>>) {
  const sidecar = await startUnready(env);
  await untilReady(sidecar.ops);
  return sidecar;
}

export async function startUnready(env: Readonly<Record<string, string>>) {
  const environment = { ...LONG_TIMEOUTS, ...LISTENERS, ...env };
  const logged: Record<string, unknown>[] = [];
  const logger = openLogger({ level: "info", out: { write: (line) => void logged.push(JSON.parse(line)) } });
  const sidecar = await startSidecar(loadSettings(environment, parseYaml).settings, { logger, environment });
  onTestFinished(() => sidecar.close());
  const ready = async (query = "") => (await fetch(`http://${sidecar.ops}/readyz${query}`)).status;
  return { ...sidecar, logged, ready };
}

export function clientOf(...given: Parameters<typeof openClient>) {
  const client = openClient(...given);
  onTestFinished(() => client.close());
  return client;
}

/** Posts an empty JSON object, and returns the status and the `Connection` header. */
export async function postOn(agent: Agent, url: string): Promise<string> {
  const sent = request(url, { agent, method: "POST", headers: { "content-type": "application/json" } });
  const [response] = await once(sent.end("{}"), "response");
  await response.toArray();
  return `${response.statusCode} ${response.headers.connection}`;
}

/** A TCP load balancer. New connections go to `backend`, and open ones stay where they are. */
export async function openBalancer(backend: string) {
  const sockets: Socket[] = [];
  const server = createServer((near) => {
    const path = socketPath(balancer.backend);
    const far = connect(path === undefined ? hostAndPort(balancer.backend) : { path });
    balancer.routed.push(balancer.backend);
    sockets.push(near, far);
    near.on("error", () => far.destroy()).pipe(far);
    far.on("error", () => near.destroy()).pipe(near);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const balancer = { backend, routed: [] as string[], address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  return balancer;
}
