import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "../clients/python/python.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { describeFaults } from "./faults.ts";
import { PROGRAMS } from "./programs.ts";
import { type Rabbitmq, startRabbitmq } from "./rabbitmq-server.ts";
import { describeRabbitmqRecipe } from "./recipe-cases.ts";

const folder = freshFolder();
let rabbitmq: Rabbitmq;
beforeAll(async () => {
  rabbitmq = await startRabbitmq();
}, PYTHON_MS_MAX);
afterAll(async () => {
  await rabbitmq.stop();
  await killAll();
  folder.remove();
});

it("passes the tests of the Python adapter", { timeout: PYTHON_MS_MAX }, async () => {
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  const queue = await rabbitmq.createQueue();
  await queue.send([{ id: "", lane: 0, body: "no id" }]); // aio-pika cannot send a message without an id.
  const broker = { TEST_RABBITMQ: rabbitmq.url, TEST_EVALUATE: JSON.stringify(rabbitmq.evaluator) };
  const env = { ...CLIENT, ...broker, ONCEWARD_ADDRESS: ready.listen, TEST_NO_ID: queue.name };
  const cwd = join(import.meta.dirname, "../clients/python");
  const printed = await execute({ cwd, env }, await pythonWithTools(), "-m", "pytest", "-q", "test_rabbitmq.py");
  expect(printed).toMatch(/^\d+ passed/m);
});

describeRabbitmqRecipe(() => rabbitmq);

describeFaults({
  createQueue: () => rabbitmq.createQueue(),
  program: PROGRAMS.rabbitmqAdapter,
  recipe: PROGRAMS.rabbitmqRecipe,
});
