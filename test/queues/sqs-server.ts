/** A private ElasticMQ on loopback, and queues on it. Nothing here reaches AWS. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type SendMessageCommandInput, SQS } from "@aws-sdk/client-sqs";
import { ELASTICMQ } from "../../scripts/support/brokers.ts";
import { jarsClassPath } from "../../scripts/support/maven.ts";
import { reservePort } from "../support/ports.ts";
import { freshFolder, spawnSidecar } from "../support/sidecar.ts";
import type { DrillMessage } from "./drill.ts";
import { kill, whenReady } from "./lab.ts";

export type Sqs = Awaited<ReturnType<typeof startSqs>>;
export type SqsQueue = Awaited<ReturnType<Sqs["createQueue"]>>;

const JVM = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"];
const COUNTS = [
  "ApproximateNumberOfMessages",
  "ApproximateNumberOfMessagesNotVisible",
  "ApproximateNumberOfMessagesDelayed",
] as const;

/** Message attributes of type String. */
export const strings = (values: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(values).map(([name, StringValue]) => [name, { DataType: "String", StringValue }]));

/** A message as SNS delivers it by default. No two envelopes are the same. */
export function envelope(Message: string, attributes: Record<string, string> = {}, MessageId = randomUUID()): string {
  const entries = Object.entries(attributes).map(([name, Value]) => [name, { Type: "String", Value }]);
  const from = { Type: "Notification", TopicArn: "arn:aws:sns:us-east-1:000000000000:orders", MessageId };
  return JSON.stringify({ ...from, Message, Signature: randomUUID(), MessageAttributes: Object.fromEntries(entries) });
}

export async function startSqs() {
  const folder = freshFolder();
  const port = await reservePort();
  const settings = join(folder.path, "elasticmq.conf");
  writeFileSync(
    settings,
    `include classpath("application.conf")
    node-address { host = "127.0.0.1", port = ${port} }
    rest-sqs { bind-hostname = "127.0.0.1", bind-port = ${port} }
    rest-stats.enabled = false`,
  );
  const main = [`-Dconfig.file=${settings}`, "-cp", jarsClassPath(ELASTICMQ), "org.elasticmq.server.Main"];
  const server = spawnSidecar({}, ["java", ...JVM, ...main]);
  const [endpoint, region] = [`http://127.0.0.1:${port}`, "us-east-1"];
  const credentials = { accessKeyId: "test", secretAccessKey: "test" };
  // With an explicit region, credentials and mode, the SDK has no reason to query instance metadata.
  const connect = () => new SQS({ endpoint, region, credentials, defaultsMode: "standard" });
  const env = {
    ...{ AWS_ENDPOINT_URL: endpoint, AWS_REGION: region, AWS_DEFAULT_REGION: region },
    ...{ AWS_ACCESS_KEY_ID: "test", AWS_SECRET_ACCESS_KEY: "test", AWS_EC2_METADATA_DISABLED: "true" },
  };
  const client = connect();
  await whenReady(server, () => client.listQueues());
  let queues = 0;
  return {
    client,
    connect,
    createQueue: (options: QueueOptions = {}) => createQueue(client, env, `orders-${++queues}`, options),
    async stop() {
      client.destroy();
      await kill(server);
      folder.remove();
    },
  };
}

interface QueueOptions {
  readonly fifo?: boolean;
  readonly visibilitySeconds?: number;
  /** With this, SQS itself moves messages to the dead-letter queue. */
  readonly maxReceiveCount?: number;
}

/** A queue, with a queue for its dead letters. */
async function createQueue(client: SQS, env: Record<string, string>, base: string, options: QueueOptions) {
  const { fifo = false, visibilitySeconds = 2, maxReceiveCount } = options;
  const create = async (name: string, more: Record<string, string>) => {
    const Attributes = { ...(fifo && { FifoQueue: "true" }), ...more };
    return (await client.createQueue({ QueueName: fifo ? `${name}.fifo` : name, Attributes })).QueueUrl ?? "";
  };
  const deadLetters = await create(`${base}-dead`, {});
  const { Attributes } = await client.getQueueAttributes({ QueueUrl: deadLetters, AttributeNames: ["QueueArn"] });
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: Attributes?.QueueArn, maxReceiveCount });
  const redrive = maxReceiveCount === undefined ? {} : { RedrivePolicy };
  const queueUrl = await create(base, { VisibilityTimeout: String(visibilitySeconds), ...redrive });
  const count = async (QueueUrl: string) => {
    const { Attributes } = await client.getQueueAttributes({ QueueUrl, AttributeNames: [...COUNTS] });
    return COUNTS.reduce((sum, name) => sum + Number(Attributes?.[name]), 0);
  };
  const inGroup = (group: string) => (fifo ? { MessageGroupId: group, MessageDeduplicationId: randomUUID() } : {});
  return {
    name: fifo ? `${base}.fifo` : base,
    client,
    queueUrl,
    deadLetters,
    env: { ...env, QUEUE_URL: queueUrl, DEAD_LETTERS: deadLetters },
    isOrdered: fifo,
    sendOne: (MessageBody: string, more: Partial<SendMessageCommandInput> = {}) =>
      client.sendMessage({ QueueUrl: queueUrl, MessageBody, ...inGroup("group"), ...more }),
    async send(messages: readonly DrillMessage[]) {
      const entries = messages.map(({ id, lane, body, headers }, index) => ({
        ...{ Id: String(index), MessageBody: body, MessageAttributes: strings({ "idempotency-key": id, ...headers }) },
        ...inGroup(`lane-${lane}`),
      }));
      while (entries.length > 0) await client.sendMessageBatch({ QueueUrl: queueUrl, Entries: entries.splice(0, 10) });
    },
    backlog: () => count(queueUrl),
    countDeadLetters: () => count(deadLetters),
    /** The string attributes of up to 10 dead letters, each with its `body`. */
    async deadLetterHeaders(): Promise<Record<string, string | undefined>[]> {
      const all = { MaxNumberOfMessages: 10, MessageAttributeNames: ["All"] };
      const { Messages = [] } = await client.receiveMessage({ QueueUrl: deadLetters, ...all });
      return Messages.map(({ Body, MessageAttributes = {} }) => ({
        ...Object.fromEntries(Object.entries(MessageAttributes).map(([name, { StringValue }]) => [name, StringValue])),
        body: Body,
      }));
    },
  };
}
