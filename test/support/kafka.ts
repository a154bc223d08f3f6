/** A private single-node Kafka broker: its own folder, reserved ports, stopped by its pid. */

import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { jarsClassPath } from "../../scripts/support/maven.ts";
import { eventually } from "./eventually.ts";
import { reservePort } from "./ports.ts";
import { freshFolder, spawnSidecar } from "./sidecar.ts";

export const KAFKA = "org.apache.kafka:kafka_2.13:4.4.0";

const START_MS_MAX = 240_000;
const JVM = ["-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"];

export interface RunningKafka {
  /** host:port */
  readonly address: string;
  stop(): Promise<void>;
}

function settingsOf(folder: string, address: string, controller: string): string {
  return `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@${controller}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://${address},CONTROLLER://${controller}
log.dirs=${join(folder, "data")}
log.cleaner.enable=false
# Recorded messages have old timestamps.
log.retention.ms=-1
auto.create.topics.enable=false
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
broker.session.timeout.ms=60000
`;
}

function isListening(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(Number(address.split(":")[1]), "127.0.0.1", () => {
      socket.destroy();
      resolve(true);
    }).on("error", () => resolve(false));
  });
}

/** Resolves once the broker serves requests. */
export async function startKafka(): Promise<RunningKafka> {
  const folder = freshFolder();
  const address = `127.0.0.1:${await reservePort()}`;
  const controller = `127.0.0.1:${await reservePort()}`;
  const settings = join(folder.path, "kafka.properties");
  writeFileSync(settings, settingsOf(folder.path, address, controller));
  const java = (...args: string[]) => spawnSidecar({}, ["java", ...JVM, "-cp", jarsClassPath(KAFKA), ...args]);
  const format = java("kafka.tools.StorageTool", "format", "-t", "b25jZXdhcmQtdGVzdHMtMQ", "-c", settings);
  if ((await format.exited).code !== 0) {
    folder.remove();
    throw new Error(`Cannot run Kafka; run scripts/ensure.ts kafka first: ${format.stdout()}${format.stderr()}`);
  }
  const broker = java("kafka.Kafka", settings);
  let hasExited = false;
  void broker.exited.then(() => {
    hasExited = true;
  });
  const stop = async () => {
    broker.signal("SIGKILL");
    await broker.exited;
    folder.remove();
  };
  const hasStarted = () => hasExited || isListening(address);
  if (!(await eventually(hasStarted, { timeout: START_MS_MAX }).catch(() => false)) || hasExited) {
    await stop();
    throw new Error(`Kafka did not start: ${broker.stdout().slice(-4000)}${broker.stderr()}`);
  }
  return { address, stop };
}
