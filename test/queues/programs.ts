/** The SQS and RabbitMQ consumers that tests start as processes. */
import { CLIENT, pythonWithTools } from "../clients/python/python.ts";
import type { Program } from "./lab.ts";

const node = async (file: string): Promise<Program> => ({ command: [process.execPath, file] });
const python = async (file: string): Promise<Program> => ({ command: [await pythonWithTools(), file], env: CLIENT });

export const PROGRAMS = {
  sqsAdapter: () => node("test/queues/sqs-consumer.ts"),
  sqsRecipe: () => python("examples/queues/sqs.py"),
  rabbitmqAdapter: () => python("test/clients/python/rabbitmq_consumer.py"),
  rabbitmqRecipe: () => node("examples/queues/rabbitmq.ts"),
  control: () => node("test/queues/rabbitmq-control.ts"),
};
