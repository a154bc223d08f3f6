import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DRILL_MS_MAX, PASSED, runKillDrill } from "./drill.ts";
import { PROGRAMS } from "./programs.ts";
import { type Sqs, startSqs } from "./sqs-server.ts";

let sqs: Sqs;
beforeAll(async () => {
  sqs = await startSqs();
}, DRILL_MS_MAX);
afterAll(() => sqs.stop());

const DRILLS = [
  ["the TypeScript adapter on a FIFO queue", PROGRAMS.sqsAdapter, true],
  ["the TypeScript adapter on a standard queue", PROGRAMS.sqsAdapter, false],
  ["the Python recipe on a FIFO queue", PROGRAMS.sqsRecipe, true],
  ["the Python recipe on a standard queue", PROGRAMS.sqsRecipe, false],
] as const;

describe("the kill drill on SQS", { timeout: DRILL_MS_MAX }, () => {
  it.each(DRILLS)("is passed by %s", async (_name, program, fifo) => {
    expect(await runKillDrill(await sqs.createQueue({ fifo }), await program())).toEqual(PASSED);
  });
});
