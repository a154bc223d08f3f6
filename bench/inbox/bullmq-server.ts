/**
 * The usual alternative to the inbox: one process that verifies a GitHub webhook, adds a BullMQ job with the delivery
 * id as its `jobId`, and forwards the job from a worker.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { Agent, createServer, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { Queue, Worker } from "bullmq";
import { CONCURRENCY, SECRET } from "./traffic.ts";

interface Webhook {
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

const [name = "", socket = "", targetPort = "", keptJobs = ""] = process.argv.slice(2);
const connection = { path: socket };
const agent = new Agent({ keepAlive: true });
// `jobId` deduplicates only while the job is kept.
const defaultJobOptions = {
  attempts: 60,
  backoff: { type: "exponential", delay: 5000 },
  removeOnComplete: Number(keptJobs),
};
const queue = new Queue<Webhook>(name, { connection, defaultJobOptions });
const worker = new Worker<Webhook>(name, ({ data }) => forward(data), { connection, concurrency: CONCURRENCY });

function forward({ headers, body }: Webhook): Promise<void> {
  return new Promise((resolve, reject) => {
    const options = { host: "127.0.0.1", port: targetPort, path: "/hooks", method: "POST", headers, agent };
    const outgoing = request(options, (response) => {
      response.resume();
      if (response.statusCode === 200) resolve();
      else reject(new Error(`status ${response.statusCode}`));
    });
    outgoing.on("error", reject).end(body);
  });
}

async function accept({ headers }: IncomingMessage, body: Buffer): Promise<number> {
  const expected = Buffer.from(`sha256=${createHmac("sha256", SECRET).update(body).digest("hex")}`);
  const given = Buffer.from(String(headers["x-hub-signature-256"]));
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) return 401;
  await queue.add("webhook", { headers, body: body.toString() }, { jobId: String(headers["x-github-delivery"]) });
  return 200;
}

const server = createServer((incoming, response) => {
  const parts: Buffer[] = [];
  incoming.on("data", (part: Buffer) => parts.push(part));
  incoming.on("end", async () => response.writeHead(await accept(incoming, Buffer.concat(parts))).end());
});
server.keepAliveTimeout = 0;
await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
server.listen(0, "127.0.0.1", () => {
  const { port } = server.address() as AddressInfo; // it listens on a port
  process.stdout.write(`${JSON.stringify({ listen: `127.0.0.1:${port}` })}\n`);
});
