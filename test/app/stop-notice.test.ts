import { afterEach, expect, it } from "vitest";
import { eventually } from "../support/eventually.ts";
import { openClient } from "../support/grpc.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { fresh } from "../support/wire.ts";

/** Longest time to wait for a condition, ms. */
const LONG_WAIT = { timeout: 20_000 };

const folder = freshFolder();
afterEach(async () => {
  await killAll();
  folder.remove();
});

it("during ONCEWARD_STOP_NOTICE a sidecar is not ready but still serves; a second SIGTERM stops it", async () => {
  const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}`, ONCEWARD_STOP_NOTICE: "10m" });
  const readiness = async () => {
    const response = await fetch(`http://${sidecar.ready.ops}/readyz`);
    return `${response.status} ${await response.text()}`;
  };
  const first = openClient(sidecar.ready.listen);
  // The encoded response: [8, 1] is SERVING, and [8, 2] is NOT_SERVING.
  const health = async () => [...(await first.raw("/grpc.health.v1.Health/Check", Buffer.alloc(0)))];
  const address = fresh();
  const { attempt } = await first.begin({ address });
  expect([await readiness(), await health()]).toEqual(["200 ok\n", [8, 1]]);
  sidecar.signal("SIGTERM");
  await eventually(async () => (await readiness()) === "503 stopping\n", LONG_WAIT);
  expect(await health()).toEqual([8, 2]);
  const second = openClient(sidecar.ready.listen);
  const waiting = second.begin({ address, waitMs: 20_000 });
  const fencingToken = attempt?.fencingToken ?? 0;
  expect(await first.complete({ address, fencingToken, kind: "SUCCEEDED" })).toMatchObject({ outcome: "STORED" });
  expect(await waiting).toMatchObject({ outcome: "REPLAY" });
  let exit: unknown;
  void sidecar.exited.then((how) => {
    exit = how;
  });
  await eventually(() => {
    sidecar.signal("SIGTERM");
    return exit !== undefined;
  }, LONG_WAIT);
  expect(exit).toEqual({ code: 0, signal: null });
  first.close();
  second.close();
});
