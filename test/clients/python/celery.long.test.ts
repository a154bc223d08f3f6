/** The Celery task class in Flask and Django apps, with RabbitMQ's delayed delivery. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Rabbitmq, startRabbitmq } from "../../queues/rabbitmq-server.ts";
import { eventually } from "../../support/eventually.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../../support/sidecar.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "./python.ts";

const WAIT = { timeout: 120_000 };
const WORKER = [
  "-m",
  "celery",
  "-A",
  "celery_frameworks:app",
  "worker",
  "-c",
  "1",
  "--without-mingle",
  "--without-gossip",
];

// Version 3 drops a message whose x-death header shows a cycle, even if a client has published that header.
describe.for(["3.13.7", "4.2.5"])("on RabbitMQ %s", (version) => {
  const folder = freshFolder();
  let rabbitmq: Rabbitmq;
  let sidecar: string;

  beforeAll(async () => {
    rabbitmq = await startRabbitmq(version);
    sidecar = (await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}` })).ready.listen;
  }, PYTHON_MS_MAX);

  afterAll(async () => {
    await rabbitmq?.stop();
    await killAll();
    folder.remove();
  });

  it.for([
    ["flask", ["plain", "flask-first", "flask-last", "autoretry"]],
    ["django", ["plain"]],
  ] as const)("a task of a %s app charges once, in its third run", { timeout: PYTHON_MS_MAX }, async (row, test) => {
    const [framework, tasks] = row;
    const python = await pythonWithTools();
    const env = {
      FRAMEWORK: framework,
      AMQP_URL: rabbitmq.url,
      ONCEWARD_ADDRESS: sidecar,
      PYTHONPATH: `${CLIENT.PYTHONPATH}:${import.meta.dirname}`,
      PYTHONDONTWRITEBYTECODE: "1",
      ...(framework === "django" && { DJANGO_SETTINGS_MODULE: "celery_django_settings" }),
    };
    const worker = spawnSidecar(env, [python, ...WORKER]);
    test.onTestFailed(() => console.error(worker.stdout(), worker.stderr()));
    await eventually(() => /^ready$/m.test(worker.stdout()), WAIT);

    await execute({ env }, python, "-m", "celery_frameworks", framework, ...tasks);

    const linesOf = (task: string) => worker.stdout().match(new RegExp(`(?<=^${task} ).*`, "gm"));
    const expected = ["unavailable", "unavailable", "charged", "ended SUCCESS"];
    await expect.poll(() => tasks.map(linesOf), WAIT).toEqual(tasks.map(() => expected));
  });
});
