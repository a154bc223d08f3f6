/** A private RabbitMQ on loopback, and queues on it. */
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { globSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import amqp from "amqplib";
import { condaRabbitmqFolder, rabbitmqFolder } from "../../scripts/support/brokers.ts";
import { reservePort } from "../support/ports.ts";
import { freshFolder, spawnSidecar } from "../support/sidecar.ts";
import type { DrillMessage } from "./drill.ts";
import { kill, whenReady } from "./lab.ts";

export type Rabbitmq = Awaited<ReturnType<typeof startRabbitmq>>;

/** RabbitMQ 4 drops a message of a quorum queue after 20 deliveries. This makes version 3 do the same. */
const QUORUM = { "x-queue-type": "quorum", "x-delivery-limit": 20 };

/** Starts Erlang's port mapper and the broker, as children that can be killed by their pid. */
async function spawnServer(home: string, version: string | undefined) {
  const root = version === undefined ? join(await rabbitmqFolder(), "usr") : await condaRabbitmqFolder(version);
  const find = (pattern: string) => join(root, globSync(pattern, { cwd: root })[0] ?? pattern);
  const erts = find("lib/erlang/erts-*/bin");
  const port = await reservePort();
  const epmdPort = await reservePort();
  const nodePort = await reservePort();
  const cookie = randomUUID();
  mkdirSync(join(home, "bin"));
  symlinkSync(join(erts, "erlexec"), join(home, "bin/erl")); // Debian's own `erl` only works when it is installed.
  writeFileSync(join(home, ".erlang.cookie"), cookie, { mode: 0o400 });
  writeFileSync(join(home, "rabbitmq.conf"), `listeners.tcp.1 = 127.0.0.1:${port}\n`);
  const env = {
    ...{ HOME: home, PATH: `${home}/bin:${process.env.PATH}`, LANG: "C.UTF-8" },
    ...{ ROOTDIR: join(root, "lib/erlang"), BINDIR: erts, EMU: "beam", PROGNAME: "erl" },
    ...{ ERL_EPMD_PORT: `${epmdPort}`, ERL_EPMD_ADDRESS: "127.0.0.1" },
    ERL_FLAGS: "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +S 1 +sbwt none +sbwtdcpu none",
    RUNNING_UNDER_SYSTEMD: "true", // The start script then becomes the server instead of forking it.
    ...{ RABBITMQ_NODENAME: "test@localhost", RABBITMQ_DIST_PORT: `${nodePort}` },
    ...{ RABBITMQ_CONFIG_FILE: `${home}/rabbitmq.conf`, RABBITMQ_CONF_ENV_FILE: `${home}/none` },
    ...{
      RABBITMQ_MNESIA_BASE: `${home}/db`,
      RABBITMQ_LOG_BASE: home,
      RABBITMQ_ENABLED_PLUGINS_FILE: `${home}/plugins`,
    },
  };
  const epmd = spawnSidecar(env, [join(erts, "epmd")]);
  const server = spawnSidecar(env, [
    find(version === undefined ? "lib/rabbitmq/lib/*/sbin/rabbitmq-server" : "lib/rabbitmq/sbin/rabbitmq-server"),
  ]);

  let calls = 0;
  const erlCall = (name: string) =>
    [join(erts, "erl_call"), "-address", `127.0.0.1:${nodePort}`, "-c", cookie, "-h", name, "-e"] as const;
  /** Evaluates an Erlang expression in the broker, as rabbitmqctl does at many times the cost. */
  const evaluate = (expression: string) =>
    new Promise<string>((resolve, reject) => {
      const [file, ...args] = erlCall(`call${++calls}`);
      const child = execFile(file, args, { env }, (error, stdout) =>
        error === null && stdout.startsWith("{ok, ") ? resolve(stdout.trim().slice(5, -1)) : reject(error ?? stdout),
      );
      child.stdin?.on("error", reject).end(`${expression}.\n`);
    });
  return { url: `amqp://guest:guest@127.0.0.1:${port}`, epmd, server, evaluate, erlCall };
}

/** Starts Debian's RabbitMQ, or the given version. */
export async function startRabbitmq(version?: string) {
  const folder = freshFolder();
  const { url, epmd, server, evaluate, erlCall } = await spawnServer(folder.path, version);
  const connection = await whenReady(server, () => amqp.connect(url));
  const channel = await connection.createConfirmChannel();
  /** AMQP itself does not count the messages that a consumer holds. */
  const count = async (name: string) =>
    Number(
      await evaluate(`{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"${name}">>)),
        {ok, N, _} = ra:consistent_query(amqqueue:get_pid(Q), fun rabbit_fifo:query_messages_total/1),
        N`),
    );
  let queues = 0;
  return {
    url,
    channel,
    evaluate,
    /** A command that evaluates the Erlang expression on its standard input in the broker. */
    evaluator: erlCall("evaluator"),
    /** A new quorum queue, with a queue for its dead letters. */
    async createQueue() {
      const name = `orders-${++queues}`;
      const deadLetters = `${name}.dead`;
      await channel.assertQueue(name, { arguments: QUORUM });
      await channel.assertQueue(deadLetters);
      return {
        name,
        deadLetters,
        env: { AMQP_URL: url, QUEUE: name, DEAD_LETTERS: deadLetters },
        isOrdered: false,
        async send(messages: readonly DrillMessage[]) {
          for (const { id, body, headers: more } of messages) {
            const headers = { ...(id !== "" && { "idempotency-key": id }), ...more };
            channel.sendToQueue(name, Buffer.from(body), { persistent: true, headers });
          }
          await channel.waitForConfirms();
        },
        backlog: () => count(name),
        countDeadLetters: async () => (await channel.checkQueue(deadLetters)).messageCount,
        async deadLetterHeaders(): Promise<Record<string, unknown>[]> {
          const message = await channel.get(deadLetters, { noAck: true });
          return message ? [{ ...message.properties.headers }, ...(await this.deadLetterHeaders())] : [];
        },
      };
    },
    async stop() {
      await connection.close();
      await Promise.all([kill(server), kill(epmd)]);
      folder.remove();
    },
  };
}
