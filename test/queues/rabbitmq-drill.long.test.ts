import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DRILL_MS_MAX, PASSED, runKillDrill } from "./drill.ts";
import { PROGRAMS } from "./programs.ts";
import { type Rabbitmq, startRabbitmq } from "./rabbitmq-server.ts";

let rabbitmq: Rabbitmq;
beforeAll(async () => {
  rabbitmq = await startRabbitmq();
}, DRILL_MS_MAX);
afterAll(() => rabbitmq.stop());

const DRILLS = [
  ["the Python adapter", PROGRAMS.rabbitmqAdapter],
  ["the TypeScript recipe", PROGRAMS.rabbitmqRecipe],
] as const;

describe("the kill drill on RabbitMQ", { timeout: DRILL_MS_MAX }, () => {
  it.each(DRILLS)("is passed by %s", async (_name, program) => {
    expect(await runKillDrill(await rabbitmq.createQueue(), await program())).toEqual(PASSED);
  });

  it("is failed by a consumer that acknowledges on later", async () => {
    const { lost, ...report } = await runKillDrill(await rabbitmq.createQueue(), await PROGRAMS.control());
    expect(report).toMatchObject({ kills: PASSED.kills, twice: [], left: 0 });
    expect(lost).not.toEqual([]);
  });
});
