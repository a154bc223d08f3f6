/**
 * A BullMQ worker for the page's processor. With the argument `plain`, it calls `once` instead, as a control.
 * With `serial`, it has BullMQ's default concurrency.
 */
import { openOnceward } from "@onceward/client";
import { Worker } from "bullmq";
import { refund } from "./processor.ts";
import { findRefund, sendRefund } from "./refunds.ts";

const { QUEUE = "", REDIS_PORT } = process.env;
const connection = { host: "127.0.0.1", port: Number(REDIS_PORT) };
const onceward = openOnceward({ namespace: "shop" });

const plain: typeof refund = ({ data: { order, cents } }) =>
  onceward.once("refund", order, sendRefund(order, cents), { ask: findRefund });

const mode = process.argv[2];
const options = mode === "serial" ? { connection } : { connection, concurrency: 20 };
const worker = new Worker(QUEUE, mode === "plain" ? plain : refund, options);
worker.on("active", () => console.log(`try ${process.pid}`));
