import { describe, expect, it } from "vitest";
import { readOptions, USAGE, UsageError } from "../../bench/options.ts";
import { SIDECAR_VARIANT_NAMES } from "../../bench/side-by-side/variants.ts";

describe("the options of the bench", () => {
  it("are none without a suite, so that the suites are listed", () => {
    expect(readOptions([])).toBeUndefined();
    for (const name of SIDECAR_VARIANT_NAMES) expect(USAGE).toContain(name);
  });

  it("take the numbers of records for scale", () => {
    expect(readOptions(["scale", "--records", "10,2000"])?.size.scaleRecords).toEqual([10, 2000]);
  });

  it("take languages for overload, and all of them when it has to be quick", () => {
    expect(readOptions(["overload", "--only", "go"])?.only).toEqual(["go"]);
    expect(readOptions(["overload", "--quick"])?.only).toBeUndefined();
  });

  it("leave processes unpinned and offer a rate when told to", () => {
    expect(readOptions(["soak", "--no-pin", "--rate", "500"])).toMatchObject({ pin: false, rate: 500 });
  });

  it("take as many rounds as they are told to, and all the time that they need", () => {
    const options = readOptions(["latency", "--rounds", "300", "--burst", "250", "--sets", "6", "--warm-up", "40000"]);
    const warmUp = { batches: 40_000, single: 40_000, embedded: 40_000 };
    const given = { rounds: 300, burstMs: 250, sets: 6, warmUp, secondsMax: Number.POSITIVE_INFINITY };
    expect(options?.size).toMatchObject(given);
    expect(readOptions(["latency"])?.size.sets).toBe(1);
  });

  it("compare builds in at least five sets of processes, also when it has to be quick", () => {
    for (const more of [[], ["--quick"]]) {
      const options = readOptions(["--against", "/other", ...more]);
      expect(options).toMatchObject({ against: "/other", only: undefined, size: { sets: 5 } });
    }
    const named = readOptions(["--against", "/other", "--only", "client-replay,redis-batch", "--sets", "7"]);
    expect(named).toMatchObject({ only: ["client-replay", "redis-batch"], size: { sets: 7 } });
  });

  it("are none when only help is asked for", () => {
    expect(readOptions(["--help"])).toBeUndefined();
  });

  it.each([
    [["nothing"], "there is no suite nothing"],
    [["scale", "process"], "there is no suite scale process"],
    [["--against", "/other", "--only", "redis,nobody"], "there is no variant nobody"],
    [["overload", "--only", "echo"], "there is no variant echo"],
    [["scale", "--records", "5,5"], "--records must rise"],
    [["scale", "--records", "5,x"], "--records must be a whole number from 1 on"],
    [["soak", "--rate", "0"], "--rate must be a whole number from 1 on"],
    [["--fast"], "'--fast'"],
    [["--against", ""], "--against needs the folder of a checkout"],
    [["--against", "/other", "--sets", "4"], "--against needs at least 5 sets of processes"],
    [["--against", "/other", "--only", "redis,proxy"], "there is no variant proxy"],
    [["latency", "--save", "--quick"], "--save keeps only full runs"],
    [["latency", "--limit-mib", "256"], "--limit-mib is only for overload"],
    [["soak", "--save"], "the manual has no figures of soak"],
    [["--against", "/other", "--save"], "the manual has no figures of against"],
    [
      ["scale", "--against", "/other"],
      "--against works alone or with growth, inbox, input or outbox, and not with scale",
    ],
  ])("refuse %j", (args, problem) => {
    expect(() => readOptions(args)).toThrow(UsageError);
    expect(() => readOptions(args)).toThrow(problem);
  });

  it("are told in lines that fit a screen", () => {
    expect(USAGE.split("\n").filter((line) => line.length > 120)).toEqual([]);
  });
});
