/** The recipes in Python. Each host is a process that recipe_hosts.py forks, because imports take most of a start. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Fatal } from "../../../clients/typescript/src/index.ts";
import { CLIENT, pythonWithTools } from "../../clients/python/python.ts";
import { DATABASE } from "../../support/database.ts";
import { ROOT } from "../followed.ts";
import { bodyOf, ORDERS, throwIfDead } from "./consumers.ts";
import type { Host } from "./host.ts";
import { named } from "./once.ts";
import { ENDPOINT, REJECTIONS } from "./programs.ts";
import type { Database, Recipe, Trial } from "./recipe.ts";

const socketOf = ({ folder }: Database) => join(folder, "python");

/** The caller kills the process. The warnings of its clients become warnings of this process. */
export async function startPython(database: Database): Promise<ChildProcess> {
  const args = [join(ROOT, "test/clients/python/recipe_hosts.py"), socketOf(database)];
  const env = { ...process.env, ...CLIENT };
  const child = spawn(await pythonWithTools(), args, { env, stdio: ["ignore", "pipe", "inherit"] });
  const lines = createInterface(child.stdout);
  const [first] = await Promise.race([once(lines, "line"), once(lines, "close")]);
  if (first === undefined) throw new Error("recipe_hosts.py did not start");
  lines.on("line", (warning) => process.emitWarning(warning));
  return child;
}

/** Runs the code in a new process, with a driver of recipe_hosts.py. The returned function makes one try. */
async function fork(driver: string, code: string, host: Host, database: Database) {
  const socket = connect(socketOf(database));
  await once(socket, "connect");
  const lines = createInterface(socket)
    .on("error", () => {})
    [Symbol.asyncIterator]();
  async function call(request: object) {
    socket.write(`${JSON.stringify(request)}\n`);
    const { value = '"the process has exited"' } = await lines.next();
    return JSON.parse(value);
  }
  const DATABASE_URL = `postgresql://test@/${DATABASE}?host=${host.folder.path}`;
  const env = { DATABASE_URL, ONCEWARD_ADDRESS: host.sidecar.address, API_TOKEN: "token", PGCLIENTENCODING: "utf8" };
  host.onKill(() => socket.destroy()); // The process then exits immediately.
  const started = await call({ driver, code, env });
  if (started !== "ready") throw new Error(started);
  return (key: string, body: string) => call({ key, body });
}

/** All trials would start 60 more processes. */
function endpoint(name: string, driver: string, only: readonly Trial[]): Recipe {
  return {
    ...named(name),
    ...ENDPOINT,
    only,
    async open(code, host, { database }) {
      const post = await fork(driver, code, host, database);
      return async ({ id, cents }) => {
        const response: string = await post(id, JSON.stringify({ reference: "order-17", cents }));
        const status = Number.parseInt(response, 10);
        if (status !== 201) throw new (REJECTIONS.includes(status) ? Fatal : Error)(response);
      };
    },
  };
}

export const restFramework = endpoint("rest-framework", "rest_framework", ["duplicate", "second"]);

/** The tests with real brokers kill these adapters. A process for every step would take too long here. */
function consumer(name: string, driver: string): Recipe {
  return {
    ...named(name),
    ...ORDERS,
    only: ["duplicate", "second"],
    async open(code, host, { database }) {
      const deliver = await fork(driver, code, host, database);
      return async (intent) => throwIfDead(await deliver(intent.id, bodyOf(intent)));
    },
  };
}

export const PYTHON = [
  endpoint("fastapi-tutorial", "fastapi", ["duplicate", "second", "kill"]),
  restFramework,
  consumer("python-kafka", "kafka"),
  consumer("python-kafka-batches", "kafka"),
  consumer("python-rabbitmq", "rabbitmq"),
];
