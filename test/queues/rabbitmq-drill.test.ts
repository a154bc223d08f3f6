import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DRILL_MS_MAX, PASSED, runKillDrill } from "./drill.ts";
import { type Rabbitmq, startRabbitmq } from "./rabbitmq-server.ts";

let rabbitmq: Rabbitmq;
beforeAll(async () => {
  rabbitmq = await startRabbitmq();
}, DRILL_MS_MAX);
afterAll(() => rabbitmq.stop());

const drill = async (...command: [string, ...string[]]) => runKillDrill(await rabbitmq.createQueue(), { command });

describe("the kill drill on RabbitMQ", { timeout: DRILL_MS_MAX }, () => {
  it("is passed by the TypeScript recipe", async () => {
    expect(await drill(process.execPath, "examples/queues/rabbitmq.ts")).toEqual(PASSED);
  });

  it("is failed by a consumer that acknowledges on later", async () => {
    const { lost, ...report } = await drill(process.execPath, "test/queues/rabbitmq-control.ts");
    expect(report).toMatchObject({ kills: PASSED.kills, twice: [], left: 0 });
    expect(lost).not.toEqual([]);
  });
});
