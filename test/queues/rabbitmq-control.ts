/** The drill's control: a consumer that acknowledges a message on `later`, and so loses it after a crash. */
import amqp from "amqplib";
import pg from "pg";
import { openOnceward } from "../../clients/typescript/src/index.ts";

const { AMQP_URL = "", QUEUE = "", DATABASE_URL } = process.env;
const onceward = openOnceward();
const database = new pg.Pool({ connectionString: DATABASE_URL });
const channel = await (await amqp.connect(AMQP_URL)).createChannel();
await channel.prefetch(4);
await channel.consume(QUEUE, async (message) => {
  if (message === null) return;
  const { id } = JSON.parse(message.content.toString());
  const insert = async (tx: pg.PoolClient) => void (await tx.query("INSERT INTO orders (id) VALUES ($1)", [id]));
  await onceward.handle(QUEUE, id, (attempt) => attempt.inTx(database, insert), { repeatable: true });
  channel.ack(message);
});
