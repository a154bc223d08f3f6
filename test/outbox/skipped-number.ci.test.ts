/** Under `order: next`, an operator gives up an event and follows the advice for its sequence number. */
import { expect, it } from "vitest";
import { labels, paste } from "../cli/process.ts";
import { blockOf, page } from "../docs/followed.ts";
import { ORDERS } from "../service/inbox/lab.ts";
import { redisLab } from "../support/redis-lab.ts";
import { type OutboxLab, openOutbox, usePostgres } from "./lab.ts";

const server = usePostgres();
const redis = redisLab();
const PAGE = page("docs/reference/inbox-recovery.md");
const row = (sequence: number, key = `k${sequence}`) => ({ body: sequence, key, stream: "order-17", sequence });

async function run(lab: OutboxLab, command: string): Promise<string> {
  const own = command.replace("payments", lab.namespace).replace("#audit", "#a");
  const { code, stdout, stderr } = await paste(own, lab.sidecar().listen);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

async function skipListed(lab: OutboxLab): Promise<void> {
  for (const gap of (await run(lab, blockOf(PAGE, "gaps"))).split("\n\n")) await run(lab, labels(gap)["to continue"]!);
}

it("continues each target's stream if an operator follows the error of a reused key", async () => {
  const lab = await openOutbox(server(), { topic: { order: "next", targets: ["a", "b"] } });
  await lab.insert(row(1), row(2, "k1"), row(3));
  await lab.rows([{ error: expect.stringMatching(/delete this row.*inbox gaps.*#skipping-a-sequence-number$/) }]);
  await lab.sql("DELETE FROM onceward_outbox");
  await lab.settle({ parked: 2 });
  await skipListed(lab);
  await lab.settle();
  expect([lab.bodies("a"), lab.bodies("b")]).toEqual([
    ["1", "3"],
    ["1", "3"],
  ]);
});

it.for(["deleted row", "discarded dead letter"])("skips a %s before a later event is parked", async (kind) => {
  const lab = await openOutbox(server(), { topic: { order: "next" }, store: (await redis.server()).url() });
  const isRow = kind === "deleted row";
  lab.respond = ({ body }) => (String(body) === "2" ? 500 : 200);
  await lab.insert(row(1), row(2, isRow ? "k1" : "k2"));
  await lab.relayed();
  await lab.settle({ dead: isRow ? 0 : 1 });
  if (isRow) await lab.sql("DELETE FROM onceward_outbox WHERE error IS NOT NULL");
  else await lab.call("Discard", { ...ORDERS, reason: "test" });
  await run(lab, blockOf(PAGE, "skip"));
  await lab.insert(row(3));
  await lab.receives(["1", "3"]);
  await lab.settle();
  await lab.check();
  await lab.rows([]);
});
