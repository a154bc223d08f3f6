import { expect, it } from "vitest";
import { erase } from "../../src/service/admin/erase.ts";
import { findRecords } from "../../src/service/admin/find-records.ts";
import { guardedService } from "../support/guarded.ts";
import { WHO } from "../support/operator.ts";
import { caller, received } from "../support/service.ts";

it.each(["secret", ""])("the guard neither replays nor repeats an erased response with the body %j", async (body) => {
  let requests = 0;
  const { guard } = await guardedService({}, (_, response) => {
    requests++;
    response.writeHead(201, { location: "/secret" }).end(body);
  });
  await (await guard.post("/orders", "k1")).arrayBuffer();
  const find = received("AdminService", "FindRecords", { key: "k1", scope: "Bearer alice" });
  const address = (await findRecords(guard.deps, find, caller())).records?.[0]?.address ?? null;
  await erase(guard.deps, received("AdminService", "Erase", { address, ...WHO }), caller());
  const response = await guard.post("/orders", "k1");
  expect(await response.text()).toContain("its response is not stored");
  expect([response.headers.get("location"), requests]).toEqual([null, 1]);
});
