/** The SQS adapter as a process. With HOLD=1 the effect is a plain insert that is not repeatable. */
import { type Message, SQSClient } from "@aws-sdk/client-sqs";
import pg from "pg";
import { type OnceAttempt, openOnceward } from "../../clients/typescript/src/index.ts";
import { consume } from "../../clients/typescript/src/sqs.ts";

const { AWS_ENDPOINT_URL: endpoint, QUEUE_URL: queueUrl = "", DEAD_LETTERS: deadLetters = "", HOLD } = process.env;
if (endpoint === undefined) throw new Error("set AWS_ENDPOINT_URL to the test server");
const database = new pg.Pool({ connectionString: process.env.DATABASE_URL, max: 16 });

function apply({ Body = "" }: Message, attempt: OnceAttempt): Promise<void> {
  const insert = async (tx: pg.Pool | pg.PoolClient) => {
    await tx.query("INSERT INTO orders (id) VALUES ($1)", [JSON.parse(Body).id]);
  };
  return HOLD ? insert(database) : attempt.inTx(database, insert);
}

await consume(openOnceward(), new SQSClient({ endpoint }), { queueUrl, deadLetters, repeatable: !HOLD }, apply);
