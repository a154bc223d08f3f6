import { expect, it } from "vitest";
import { DAY } from "../../support/commands.ts";
import { guardedService } from "../../support/guarded.ts";

it.each([
  [201, "created"],
  [204, ""],
])("a retry of a %i that finds a compact tombstone gets 409 and is not forwarded", async (status, body) => {
  const env = { ONCEWARD_TOMBSTONES: "compact" };
  const { service, guard } = await guardedService({ env }, (_, response) => response.writeHead(status).end(body));
  const post = async (body = "amount=1") => (await guard.post("/charges", "order-1", { body })).status;
  expect([await post(), await post()]).toEqual([status, status]);
  await guard.advance(DAY);
  expect([await post(), await post("amount=2")]).toEqual([409, 422]);
  expect(service.seen).toHaveLength(1);
});
