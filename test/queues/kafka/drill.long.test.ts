/** The kill drill for every Kafka adapter and recipe. CI runs it only for the Java adapter, in kafka.ci.test.ts. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { JAVA_MS_MAX } from "../../clients/java/java.ts";
import { DRILL_MS_MAX, inWaves, PASSED, runKillDrill } from "../drill.ts";
import { type Broker, drillQueue, openBroker } from "./broker.ts";
import { ADAPTERS, CONTROL, JAVA_BATCHED, PYTHON_BATCHED, RECIPES } from "./programs.ts";

let broker: Broker;
beforeAll(async () => {
  broker = await openBroker();
}, JAVA_MS_MAX);
afterAll(() => broker?.stop());

describe("the kill drill on Kafka", { timeout: JAVA_MS_MAX + DRILL_MS_MAX }, () => {
  it.each(Object.entries({ ...ADAPTERS, ...RECIPES }))("passes with %s", async (name, program) => {
    expect(await runKillDrill(await drillQueue(broker, `drill-${name}`), await program())).toEqual(PASSED);
  });

  it.each([
    ["java", JAVA_BATCHED],
    ["python", PYTHON_BATCHED],
  ])("passes with %s in batches", async (name, program) => {
    const queue = inWaves(await drillQueue(broker, `drill-${name}-batched`));
    expect(await runKillDrill(queue, await program())).toEqual(PASSED);
  });

  it("fails with a consumer that passes over later", async () => {
    const { lost } = await runKillDrill(await drillQueue(broker, "drill-control"), CONTROL);
    expect(lost).not.toEqual([]);
  });
});
