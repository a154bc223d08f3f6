/** A private single-node Kafka broker: its own folder, ports that the system picks, stopped by its pid. */
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { jarsClassPath } from "../../scripts/support/maven.ts";
import { freshFolder, spawnSidecar } from "./sidecar.ts";

export const KAFKA = "org.apache.kafka:kafka_2.13:4.1.2";

const START_MS_MAX = 240_000;
const JVM = ["-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"];
const LOGGING = ["rootLogger.level = INFO", "rootLogger.appenderRef.out.ref = out", "appender.out.type = Console"];

export interface RunningKafka {
  /** host:port */
  readonly address: string;
  readonly pid: number;
  stop(): Promise<void>;
}

/** Kafka must know its ports in advance. All stay open until each is chosen, so that they differ. */
export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  await Promise.all(servers.map((server) => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

function settingsOf(folder: string, address: string, controller: string): string {
  return `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@${controller}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://${address},CONTROLLER://${controller}
log.dirs=${join(folder, "data")}
log.cleaner.enable=false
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

/** Resolves once the broker serves requests. */
export async function startKafka(): Promise<RunningKafka> {
  const folder = freshFolder();
  const [address = "", controller = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const [settings, logging] = [join(folder.path, "kafka.properties"), join(folder.path, "log4j2.properties")];
  writeFileSync(settings, settingsOf(folder.path, address, controller));
  writeFileSync(logging, [...LOGGING, "appender.out.name = out"].join("\n"));
  const java = (...args: string[]) =>
    spawnSidecar({}, ["java", ...JVM, `-Dlog4j2.configurationFile=${logging}`, "-cp", jarsClassPath(KAFKA), ...args]);
  const format = java("kafka.tools.StorageTool", "format", "-t", "b25jZXdhcmQtdGVzdHMtMQ", "-c", settings);
  if ((await format.exited).code !== 0) {
    folder.remove();
    throw new Error(`Cannot run Kafka; run scripts/ensure-kafka.ts first: ${format.stdout()}${format.stderr()}`);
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
  const deadline = performance.now() + START_MS_MAX;
  while (!broker.stdout().includes("Kafka Server started")) {
    if (hasExited || performance.now() > deadline) {
      await stop();
      throw new Error(`Kafka did not start: ${broker.stdout().slice(-4000)}${broker.stderr()}`);
    }
    await sleep(100);
  }
  return { address, pid: broker.pid, stop };
}
