import { describe, expect, it } from "vitest";
import { formatDuration, localTime, printable, relative, timestampToMs } from "../../src/cli/format.ts";
import { jsonLine } from "../../src/cli/json.ts";
import { parseToken } from "../../src/cli/options.ts";
import { protos } from "../support/protos.ts";

describe("human-readable formatting", () => {
  it.each([
    [0, "0ms"],
    [999, "999ms"],
    [29_998, "30s"],
    [90_000, "1.5m"],
    [86_400_000, "1d"],
  ])("writes %i ms as %s", (ms, text) => {
    expect(formatDuration(ms)).toBe(text);
  });

  it("writes a timestamp relative to now", () => {
    expect([relative(5000, 65_000), relative(65_000, 5000), relative(500, 0)]).toEqual(["1m ago", "in 1m", "now"]);
  });

  it("writes a timestamp with the local UTC offset", () => {
    expect(localTime(timestampToMs("2026-11-22T14:22:38.120034Z"))).toMatch(
      /^2026-11-2\dT\d\d:\d\d:38(Z|[+-]\d\d:\d\d)$/,
    );
  });

  it("escapes line breaks and control characters", () => {
    expect(printable("a\nb\u001b[2J\u202e")).toBe("a\\nb\\u{1b}[2J\\u{202e}");
  });
});

describe("JSON output", () => {
  it("escapes terminal control characters without losing data", () => {
    const key = "\u009b2J\u2028\u001b\u200b\u{e0041}";
    const line = jsonLine({ key });
    expect(line).toBe('{"key":"\\u009b2J\\u2028\\u001b\\u200b\\udb40\\udc41"}');
    expect(JSON.parse(line)).toEqual({ key });
  });
});

describe("a fencing token from the command line", () => {
  it.each(["1", "9007199254740993", "9223372036854775808", "18446744073709551615"])(
    "is encoded without losing precision: %s",
    (text) => {
      const { requestSerialize, requestDeserialize } = protos().onceward.v1.IdempotencyService.service.Renew;
      expect(requestDeserialize(requestSerialize({ fencingToken: parseToken(text) })).fencingToken).toBe(text);
    },
  );

  it("may be surrounded by whitespace, quotes or invisible characters", () => {
    expect([parseToken(" 17\n"), parseToken('"17"'), parseToken("\u200b17")]).toEqual(["17", "17", "17"]);
  });

  it.each(["", "0", "-1", "1.5", "1e3", "0x10", "18446744073709551616"])("is rejected if it is invalid: %j", (text) => {
    expect(() => parseToken(text)).toThrow(/decimal number/);
  });
});
