import { join } from "node:path";
import { createInterface } from "node:readline";
import { fetchJars } from "../../scripts/support/maven.ts";
import { buildJava, JAVA_CLASS_PATH } from "../../test/queues/kafka/programs.ts";
import { DATABASE, startDatabase } from "../../test/support/database.ts";
import { KAFKA, startKafka } from "../../test/support/kafka.ts";
import { reservePort } from "../../test/support/ports.ts";
import { untilReady } from "../../test/support/ready.ts";
import { budgetTable, type Checked } from "../budgets.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { pairedRatios, spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { ensureRedis, startRedis, startSidecar } from "../support/servers.ts";
import type { Started } from "../support/workspace.ts";
import { ratio, table, whole } from "../table.ts";

const WARM_UP_ROUNDS = 2;
/** Each is compared with the variant at the index `base`. `delayMs` is added to each insert. */
const VARIANTS = [
  { name: "without deduplication", mode: "plain", store: "redis", delayMs: 0, base: 0 },
  { name: "KafkaOnce, Redis", mode: "once", store: "redis", delayMs: 0, base: 0 },
  { name: "KafkaOnce, embedded store", mode: "once", store: "embedded", delayMs: 0, base: 0 },
  { name: "KafkaOnce with inTx, Redis", mode: "in-tx", store: "redis", delayMs: 0, base: 0 },
  { name: "KafkaOnce.runInTx", mode: "batched", store: "redis", delayMs: 0, base: 0 },
  { name: "without deduplication, 50 per commit", mode: "plain-batched", store: "redis", delayMs: 0, base: 0 },
  { name: "without deduplication, one thread", mode: "serial", store: "redis", delayMs: 0, base: 0 },
  { name: "5 ms effect, without deduplication", mode: "plain", store: "redis", delayMs: 5, base: 7 },
  { name: "5 ms effect, KafkaOnce, Redis", mode: "once", store: "redis", delayMs: 5, base: 7 },
] as const;

type Command = (...words: readonly (string | number)[]) => Promise<number>;

/** The Java adapter's throughput beside the same consumer without deduplication, and its memory by backlog. */
export async function kafka({ size, suite }: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = deps;
  const machine = describeMachine(workspace.directory);
  await using servers = new AsyncDisposableStack();
  const { command, sidecars } = await startServers(servers, deps);
  const records = size.backlog / 10;
  await command("fill", "rounds", records);
  const rates = VARIANTS.map((): number[] => []);
  for (let round = -WARM_UP_ROUNDS; round < size.rounds; round++) {
    progress.show(round < 0 ? "warming up" : `round ${round + 1} of ${size.rounds}`);
    const order = [...VARIANTS.entries()];
    for (const [index, { mode, store, delayMs }] of round % 2 === 0 ? order : order.reverse()) {
      signal.throwIfAborted();
      const rate = await command(mode, "rounds", records, sidecars[store], delayMs);
      if (round >= 0) rates[index]?.push(rate);
    }
  }
  const heaps = [];
  for (const backlog of [50_000, Math.max(5 * size.backlog, 200_000)]) {
    progress.show(`a backlog of ${whole(backlog)} records`);
    await command("fill", `backlog-${backlog}`, backlog);
    const heap = (mode: string) => command(mode, `backlog-${backlog}`, backlog, sidecars.redis);
    heaps.push({ backlog, heapMb: await heap("heap"), batchedHeapMb: await heap("batched-heap") });
  }
  const variants = VARIANTS.map(({ name, base }, index) => {
    const own = rates[index] ?? [];
    return { name, perSecond: spread(own), share: spread(pairedRatios(own, rates[base] ?? [])) };
  });
  const budgets: Checked[] = [
    { id: "P15", measured: variants[1]?.share ?? spread([]) },
    { id: "P15-batched", measured: variants[4]?.share ?? spread([]) },
  ];
  return {
    heading: [...machineLines(machine), `kafka     ${size.rounds} alternating rounds of ${whole(records)} records`],
    tables: [
      table(
        ["consumer", "records per second", "relative (quartiles)"],
        variants.map(({ name, perSecond, share }) => [name, whole(perSecond.median), ratio(share)]),
      ),
      table(
        ["backlog, records", "live heap with run, MB", "with runInTx, MB"],
        heaps.map(({ backlog, heapMb, batchedHeapMb }) => [backlog, heapMb, batchedHeapMb].map((one) => whole(one))),
      ),
      budgetTable(budgets),
    ],
    results: resultsOf({ suite, machine, budgets, variants, run: { rounds: size.rounds, records, heaps } }),
  };
}

async function startServers(servers: AsyncDisposableStack, { workspace, progress }: SuiteDeps) {
  progress.show("building the bundle and the consumers");
  buildBundle();
  ensureRedis();
  await fetchJars(KAFKA);
  await buildJava();
  progress.show("starting Kafka, PostgreSQL and the sidecars");
  const broker = servers.adopt(await startKafka(), (server) => server.stop());
  const port = await reservePort();
  servers.adopt(await startDatabase("postgres", port), (server) => server.stop());
  const redis = await startRedis(workspace, "redis");
  const sidecar = async (name: string, store: string) => {
    const { address, ops } = await startSidecar(workspace, name, { store, program: BUNDLE, flags: [] });
    await untilReady(ops);
    return address;
  };
  const sidecars = {
    redis: await sidecar("on-redis", `redis+unix://${redis.address}`),
    embedded: await sidecar("embedded", `embedded:${join(workspace.directory, "store")}`),
  };
  const env = { KAFKA_BROKERS: broker.address, JDBC_URL: `jdbc:postgresql://127.0.0.1:${port}/${DATABASE}?user=test` };
  const args = ["-Xmx512m", "-cp", JAVA_CLASS_PATH, "io.github.onceward.kafka.Throughput"];
  const java = servers.adopt(await workspace.start("java", "java", args, { env, input: true }), (one) => one.end());
  return { sidecars, command: commandsOf(java) };
}

function commandsOf({ process: child, stderr }: Started): Command {
  if (child.stdout === null) throw new Error("the consumer has no stdout");
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async (...words) => {
    child.stdin?.write(`${words.join(" ")}\n`);
    for (let line = await lines.next(); !line.done; line = await lines.next()) {
      if (line.value.startsWith("result ")) return Number(line.value.slice("result ".length));
    }
    throw new Error(`the consumer exited: ${stderr()}`);
  };
}
