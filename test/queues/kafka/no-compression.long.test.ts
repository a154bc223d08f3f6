/** Dead letters on a broker that rejects compression. Spring uses the same code as the Java adapter. */
import { afterAll, beforeAll, expect, it, type TestContext, vi } from "vitest";
import { JAVA_MS_MAX } from "../../clients/java/java.ts";
import { execute, pythonWithTools } from "../../clients/python/python.ts";
import { type Broker, openBroker } from "./broker.ts";
import { rejectCompression } from "./no-compression.ts";
import { ADAPTERS, RECIPES } from "./programs.ts";
import { order, setUp } from "./setup.ts";

vi.setConfig({ testTimeout: JAVA_MS_MAX });

/** librdkafka and franz-go compress only what gets smaller. */
const PADDING = "x".repeat(2000);

let broker: Broker;
beforeAll(async () => {
  broker = await openBroker();
}, JAVA_MS_MAX);
afterAll(() => broker?.stop());

async function startProxy(test: TestContext) {
  const proxy = await rejectCompression(broker.address);
  test.onTestFinished(proxy.close);
  return proxy;
}

it.for([
  ["java", ADAPTERS.java, 1],
  ["python", ADAPTERS.python, 1],
  ["go", RECIPES.go, 0],
  ["typescript", RECIPES.typescript, 0],
] as const)("%s sends dead letters uncompressed, and continues", async ([name, build, rejections], test) => {
  const [proxy, program] = [await startProxy(test), await build()];
  const setup = await setUp(broker, name, { ...program, env: { ...program.env, KAFKA_BROKERS: proxy.address } });
  test.onTestFinished(setup.stop);
  test.onTestFailed(() => console.error(setup.output()));
  const poison = [{ value: `{first ${PADDING}` }, { value: `{second ${PADDING}` }];
  await setup.start("orders");
  await setup.lane("orders").send(...poison, order("after"));
  await setup.lane("orders").drained();
  for (const record of poison) expect(await setup.deadLetter(record)).toMatchObject(record);
  expect(await setup.rows(/./)).toEqual(["after"]);
  expect(proxy.rejections()).toBe(rejections);
});

it("the redrive script sends a dead letter back uncompressed", async (test) => {
  const proxy = await startProxy(test);
  const origin = JSON.stringify({ topic: "redriven", partition: 0, offset: 0 });
  const letter = { value: PADDING, headers: { "onceward-operation": "billing", "onceward-origin": origin } };
  await broker.create(["redriven", "redriven.dead"]);
  await broker.send("redriven.dead", [letter]);
  await execute({}, await pythonWithTools(), "examples/redrive/kafka.py", proxy.address, "redriven.dead", "billing");
  expect([await broker.read("redriven"), proxy.rejections()]).toEqual([[letter], 1]);
});
