import { expect, it } from "vitest";
import { guardedService } from "../../support/guarded.ts";

it("a guarded request is recorded when the upstream sends 1xx responses first", async () => {
  const { service, guard } = await guardedService({}, (_, response) => {
    response.writeProcessing();
    response.writeEarlyHints({ link: "</a.css>; rel=preload" });
    response.end("paid");
  });
  for (const _ of [1, 2]) expect(await (await guard.post("/", "k")).text()).toBe("paid");
  expect(service.seen).toHaveLength(1);
});

it("a replay replaces the upstream's own Idempotent-Replayed header", async () => {
  const { guard } = await guardedService({}, (_, response) => response.setHeader("Idempotent-Replayed", "false").end());
  const replayed = async () => (await guard.post("/", "k")).headers.get("idempotent-replayed");
  expect([await replayed(), await replayed()]).toEqual(["false", "true"]);
});
