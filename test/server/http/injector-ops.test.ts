import { afterEach, describe, expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { epochMs } from "../../../src/base/units.ts";
import { InjectorCounters } from "../../../src/injector/metrics.ts";
import { type InjectorOps, startInjectorOps } from "../../../src/injector/ops.ts";

const NOW = epochMs(1_800_000_000_000);
let ops: InjectorOps | undefined;
afterEach(() => ops?.stop());

async function ready(notAfter: number, stopping = false): Promise<[number, string]> {
  const controller = new AbortController();
  if (stopping) controller.abort();
  ops = await startInjectorOps(
    {
      counters: new InjectorCounters(),
      clock: { ...systemClock, now: () => NOW },
      notAfter: () => epochMs(notAfter),
      stopping: controller.signal,
    },
    "127.0.0.1:0",
  );
  const response = await fetch(`http://${ops.address}/readyz`);
  return [response.status, await response.text()];
}

describe("the readiness check of the Kubernetes sidecar injector", () => {
  it("succeeds while its certificate is valid", async () => {
    expect(await ready(NOW + 1)).toEqual([200, "ok\n"]);
  });

  it("fails once its certificate has expired", async () => {
    expect(await ready(NOW)).toEqual([503, "the certificate has expired\n"]);
  });

  it("fails during shutdown", async () => {
    expect(await ready(NOW + 1, true)).toEqual([503, "stopping\n"]);
  });
});

describe("the injector's listener for health checks and metrics", () => {
  it("rejects POST with 405", async () => {
    await ready(NOW + 1);
    const response = await fetch(`http://${ops?.address}/livez`, { method: "POST" });
    expect([response.status, response.headers.get("allow")]).toEqual([405, "GET, HEAD"]);
  });
});
