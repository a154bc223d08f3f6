import { describe, expect, it } from "vitest";
import { systemClock } from "../../src/base/clock.ts";
import { Activity } from "../../src/service/admin/activity.ts";
import { openTelemetry } from "../../src/telemetry/telemetry.ts";

const NO_CENSUS = { namespaces: () => [], latest: () => undefined };
const BEGIN = "/onceward.v1.IdempotencyService/Begin";

describe("the activity of the last hour", () => {
  it("counts each interval and namespace separately, and extends the last interval to now", () => {
    const telemetry = openTelemetry();
    const activity = new Activity(telemetry, systemClock);
    telemetry.counters.count("shop", "Begin", "started");
    telemetry.counters.count("shop", "Complete", "stored");
    telemetry.counters.count("other", "Begin", "replay");
    activity.sample(NO_CENSUS);
    telemetry.counters.count("shop", "Begin", "replay");
    activity.sample(NO_CENSUS);
    telemetry.counters.count("shop", "Begin", "replay");
    expect(activity.intervals("shop", NO_CENSUS)).toMatchObject([
      { calls: 2, started: 1, replayed: 0, unknown: undefined },
      { calls: 2, started: 0, replayed: 2 },
    ]);
  });

  it("estimates latency from the calls of IdempotencyService only", () => {
    const telemetry = openTelemetry();
    const activity = new Activity(telemetry, systemClock);
    for (let call = 0; call < 100; call++) telemetry.rpcs.observe(BEGIN, "", call < 50 ? 0.7 : 70);
    for (let call = 0; call < 100; call++) telemetry.rpcs.observe("/onceward.v1.AdminService/ListRecords", "", 9000);
    for (let interval = 0; interval < 2; interval++) activity.sample(NO_CENSUS);
    expect(activity.intervals("shop", NO_CENSUS)).toMatchObject([
      { latencyP50Us: 1000, latencyP99Us: 99_000 },
      { latencyP50Us: 0, latencyP99Us: 0 },
    ]);
  });

  it("keeps one hour", () => {
    const activity = new Activity(openTelemetry(), systemClock);
    for (let interval = 0; interval < 1000; interval++) activity.sample(NO_CENSUS);
    expect(activity.intervals("shop", NO_CENSUS)).toHaveLength(240);
  });
});
