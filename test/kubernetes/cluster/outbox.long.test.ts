/** Follows the outbox's recipe in docs/reference/kubernetes.md under a real kubelet. */
import { chmodSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { outboxScript } from "../../../src/store/postgres/outbox/schema.ts";
import { reservePort } from "../../support/ports.ts";
import { PASSWORD, PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { SENDER_SECRETS } from "../../support/webhook-senders.ts";
import { block } from "./guide.ts";
import { CURRENT_IMAGE, currentImage } from "./images.ts";
import { KubernetesNode } from "./node.ts";
import { PATIENT } from "./services.ts";

vi.setConfig({ testTimeout: 600_000, hookTimeout: 1_200_000 });

const STREAMS = 8;
const PORTS = { http: await reservePort(), db: await reservePort() };
/** The target, which logs each event. It also forwards a port to the database, which is outside the node's network. */
const SHIPPING = `
  net.createServer((socket) => {
    stream.pipeline(socket, net.connect("/db/.s.PGSQL.5432"), socket, () => {});
  }).listen(${PORTS.db});
  http.createServer(async (request, response) => {
    console.log(String(Buffer.concat(await request.toArray())));
    setTimeout(() => response.end(), 100);
  }).listen(${PORTS.http});`;

const node = new KubernetesNode();
const database = await PostgresServer.start();

beforeAll(async () => {
  chmodSync(database.folder, 0o755);
  await database.sql(outboxScript("onceward_outbox", ROLE));
  await node.start();
  await node.load(await currentImage(node.folder));
  await node.copyCharts("charts");
  await node.startRedis();
  await node.addNamespace("staging");
  const metadata = { name: "shipping", namespace: "staging", labels: { app: "shipping" } };
  const container = {
    name: "app",
    image: CURRENT_IMAGE,
    command: ["/nodejs/bin/node", "-e", SHIPPING],
    readinessProbe: { tcpSocket: { port: PORTS.http }, periodSeconds: 1 },
    volumeMounts: [{ name: "db", mountPath: "/db" }],
  };
  const volumes = [{ name: "db", hostPath: { path: database.folder } }];
  const ports = [
    { name: "http", port: 80, targetPort: PORTS.http },
    { name: "db", port: 5432, targetPort: PORTS.db },
  ];
  await node.sh("kubectl wait serviceaccount default -n staging --for=create --timeout=3m");
  await node.apply(
    { apiVersion: "v1", kind: "Pod", metadata, spec: { containers: [container], volumes } },
    { apiVersion: "v1", kind: "Service", metadata, spec: { selector: metadata.labels, ports } },
  );
  await node.sh("kubectl wait pod shipping -n staging --for=condition=Ready --timeout=3m");
});
afterAll(() => node.stop().finally(() => database.remove()));

const delivered = async () => (await node.sh("kubectl logs shipping -n staging")).match(/.+/g)?.map(Number) ?? [];
const byStream = (events: readonly number[]) => Object.groupBy(events, (event) => event % STREAMS);

/** Inserts events until the signal, and rolls every fifth back. Returns the committed ones. */
async function publish(signal: AbortSignal): Promise<number[]> {
  const client = await database.connect();
  const committed: number[] = [];
  for (let event = 1; !signal.aborted; event++) {
    const commits = event % 5 !== 0;
    await client.query(`BEGIN;
      INSERT INTO onceward_outbox (topic, stream, body) VALUES ('orders', '${event % STREAMS}', '${event}');
      ${commits ? "COMMIT" : "ROLLBACK"}`);
    if (commits) committed.push(event);
    await sleep(20);
  }
  await client.end();
  return committed;
}

it("delivers each committed row once and in order during a rollout", async () => {
  const printed = await node.sh(`SHOP_URL=postgres://${ROLE}:${PASSWORD}@shipping.staging/postgres
    SHIPPING_SECRET=${SENDER_SECRETS.standard}\n${block("outbox")}`);
  expect(printed).toMatch(/^orders +onceward_outbox/m);
  const stop = new AbortController();
  const publishing = publish(stop.signal);
  try {
    await expect.poll(delivered, PATIENT).not.toEqual([]);
    await node.sh(`old=$(kubectl get pods -n staging -l app.kubernetes.io/instance=outbox -o name)
      kubectl rollout restart deployment outbox-onceward -n staging
      kubectl wait $old -n staging --for=delete --timeout=5m`);
  } finally {
    stop.abort();
  }
  const committed = await publishing;
  await expect.poll(() => database.sql("SELECT id FROM onceward_outbox"), PATIENT).toEqual([]);
  expect(byStream(await delivered())).toEqual(byStream(committed));
  console.log(`${committed.length} events during the rollout`);
});
