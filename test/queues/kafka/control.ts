/** The drill's control: a consumer that passes over `later` without a commit. The next commit then loses the record. */
import { Consumer } from "@platformatic/kafka";
import pg from "pg";
import { openOnceward } from "../../../clients/typescript/src/index.ts";

const { KAFKA_BROKERS = "", TOPIC = "", DATABASE_URL } = process.env;
const onceward = openOnceward();
const database = new pg.Pool({ connectionString: DATABASE_URL });
const group = { groupId: TOPIC, sessionTimeout: 2000, heartbeatInterval: 500 };
const consumer = new Consumer({ clientId: "control", bootstrapBrokers: [KAFKA_BROKERS], ...group });
const from = { mode: "committed", fallbackMode: "earliest" } as const;
for await (const message of await consumer.consume({ topics: [TOPIC], autocommit: false, ...from })) {
  const { id } = JSON.parse(message.value.toString());
  const insert = async (tx: pg.PoolClient) => void (await tx.query("INSERT INTO orders (id) VALUES ($1)", [id]));
  const verdict = await onceward.handle(TOPIC, id, (attempt) => attempt.inTx(database, insert), { repeatable: true });
  if (verdict.action === "ack") await Promise.resolve(message.commit()).catch(() => {});
}
