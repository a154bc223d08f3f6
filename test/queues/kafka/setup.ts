/** One adapter's surroundings in the Kafka tests: its topics, a sidecar, a database and a trace collector. */
import { expect } from "vitest";
import { startReceiver } from "../../support/otlp-receiver.ts";
import { type Consumer, eventually, openLab, type Program } from "../lab.ts";
import type { Broker, Outgoing } from "./broker.ts";

export const LEASE_MS = 6000;
const PARTITIONS = 16;
/** Includes the start of a JVM on a busy machine. */
const DRAIN_MS_MAX = 200_000;
const NAMES = ["plain", "held", "keyed", "ordered", "stopping", "uncopied", "wrong", "misspelt"];

/** An insert waits while the test holds the lock of its ID. Some IDs fail always, and two fail once. */
const TRIGGER = `
  CREATE SEQUENCE flaky;
  CREATE SEQUENCE recovered;
  CREATE FUNCTION script() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN
    PERFORM pg_advisory_xact_lock_shared(1, abs(hashtext(NEW.id)));
    IF NEW.id LIKE 'poison%' THEN RAISE 'bad row %', NEW.id; END IF;
    IF NEW.id IN ('flaky', 'recovered') THEN
      IF nextval(NEW.id) = 1 THEN RAISE 'try again'; END IF;
    END IF;
    RETURN NEW;
  END $$;
  CREATE TRIGGER script BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION script()`;
const WAITING = "SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted AND objid = abs(hashtext($1))";

/** A message whose body and `idempotency-key` have this ID. */
export function order(id: string, headers: Record<string, string> = {}): Outgoing {
  return { value: JSON.stringify({ id }), headers: { "idempotency-key": id, ...headers } };
}

export type Setup = Awaited<ReturnType<typeof setUp>>;

export async function setUp(broker: Broker, topic: string, program: Program, moreTopics: readonly string[] = []) {
  let prefix = topic;
  let resets = 0;
  const collector = await startReceiver();
  const lab = await openLab({
    ONCEWARD_LEASE: `${LEASE_MS}ms`,
    OTEL_EXPORTER_OTLP_ENDPOINT: collector.httpUrl,
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/protobuf",
    OTEL_BSP_SCHEDULE_DELAY: "50",
  });
  await lab.sql.query(TRIGGER);
  const topicOf = (name: string) => (name === "orders" ? prefix : `${prefix}.${name}`);
  await broker.create([prefix], PARTITIONS);
  await broker.create([...NAMES, ...moreTopics, "dead"].map(topicOf));
  const consumers: Consumer[] = [];
  // One query at a time, because concurrent tests share the connection.
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = <T>(query: () => Promise<T>): Promise<T> => {
    const result = last.then(query, query);
    last = result;
    return result;
  };
  const query = (text: string, ...values: string[]) => inTurn(() => lab.sql.query(text, values));
  const output = () => consumers.map((consumer) => consumer.stdout() + consumer.stderr()).join("\n");
  /** A consumer and its topic, or one partition of it. */
  const lane = (name: string, partition = 0) => {
    const lag = () => broker.lag(topicOf(name), { partition });
    return {
      lag,
      send: (...messages: Outgoing[]) =>
        broker.send(
          topicOf(name),
          messages.map((message) => ({ ...message, partition })),
        ),
      drained: () => eventually(async () => expect(await lag()).toBe(0), { timeout: DRAIN_MS_MAX }),
    };
  };
  const startWith = async (other: Program, ...names: string[]) => {
    const env = { KAFKA_BROKERS: broker.address, TOPIC: prefix, CONSUMERS: names.join(), SESSION_MS: "6000" };
    const consumer = await lab.startConsumer(other, env);
    consumers.push(consumer);
    return consumer;
  };
  return {
    lab,
    collector,
    topicOf,
    lane,
    query,
    output,
    logged: (text: string | RegExp) => eventually(() => expect(output()).toMatch(text)),
    /** The inserted IDs that match, in order. */
    rows: async (pattern: RegExp) => (await inTurn(lab.rows)).filter((id) => pattern.test(id)),
    start: (...names: string[]) => startWith(program, ...names),
    startWith,
    /** Starts a consumer, and waits until it has applied a record from each of its topics. */
    async running(...names: string[]) {
      const consumer = await startWith(program, ...names);
      for (const name of names) await lane(name).send(order(`ready-${name}`));
      for (const name of names) await lane(name).drained();
      return consumer;
    },
    /** Leaves nothing of earlier cases: no consumer, gate or row, and new topics, and with them new groups and keys. */
    async reset() {
      await Promise.all([lab.killConsumers(), lab.killSidecar()]);
      consumers.length = 0;
      await query("SELECT pg_advisory_unlock_all()");
      await query("TRUNCATE orders; ALTER SEQUENCE flaky RESTART; ALTER SEQUENCE recovered RESTART");
      prefix = `${topic}_${++resets}`;
      await broker.create(["orders", "plain", "held", "keyed", "dead"].map(topicOf));
      await lab.restartSidecar();
    },
    /** Makes the effect of this ID wait in its insert. */
    async gate(id: string) {
      await query("SELECT pg_advisory_lock(1, abs(hashtext($1)))", id);
      return {
        reached: () => eventually(async () => expect((await query(WAITING, id)).rowCount).toBeGreaterThan(0)),
        open: () => query("SELECT pg_advisory_unlock(1, abs(hashtext($1)))", id),
      };
    },
    /** The first dead letter with this value; a rebalance may repeat it. */
    deadLetter: ({ value }: Outgoing, name = "dead") =>
      eventually(async () => {
        const found = (await broker.read(topicOf(name))).find((record) => record.value === value);
        if (found === undefined) throw new Error(`no dead letter has the value ${value?.slice(0, 100)}`);
        return { ...found, reason: found.headers?.["onceward-reason"] };
      }),
    async stop() {
      await lab.stop();
      await collector.stop();
    },
  };
}
