import { describe, expect, it } from "vitest";
import { CoreSpeed } from "../../bench/overload/core-speed.ts";

describe("the speed of the sidecar's core", () => {
  it("is 1 without a probe", async () => {
    expect(await new CoreSpeed().during(Promise.resolve("done"))).toEqual(["done", 1]);
  });

  it("is the mean of a phase's own samples, or the last sample if it has none", async () => {
    const core = new CoreSpeed();
    core.add(100);
    const phase = core.during(Promise.resolve("long"));
    for (const sample of [2, 4]) core.add(sample);
    expect(await phase).toEqual(["long", 3]);
    expect(await core.during(Promise.resolve("short"))).toEqual(["short", 4]);
  });

  it("follows a change within four samples", () => {
    const [core, speeds] = [new CoreSpeed(), [] as number[]];
    core.onChange = (speed) => void speeds.push(speed);
    for (const sample of [4, 4, 4, 8, 8, 8, 8]) core.add(sample);
    expect(speeds).toEqual([4, 4, 4, 5, 6, 7, 8]);
  });
});
