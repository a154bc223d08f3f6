/**
 * Adds BullMQ jobs, and prints how each ended.
 * Arguments: the order, their number, and optionally their options as JSON and the refund's id.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Queue } from "bullmq";

const { QUEUE = "", REDIS_PORT } = process.env;
const [order, count, options = "{}", refundId = order] = process.argv.slice(2);
const queue = new Queue(QUEUE, { connection: { host: "127.0.0.1", port: Number(REDIS_PORT) } });

async function add(): Promise<void> {
  const { id = "" } = await queue.add("refund", { user: "alice", refundId, order, cents: 20 }, JSON.parse(options));
  while (!["completed", "failed"].includes(await queue.getJobState(id))) await sleep(250);
  const job = await queue.getJob(id);
  console.log(`ended ${JSON.stringify(job?.returnvalue ?? { error: job?.failedReason })}`);
}

await Promise.all(Array.from({ length: Number(count) }, add));
await queue.close();
