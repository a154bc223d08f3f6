import { expect, it } from "vitest";
import { isPassed, unexpectedCause } from "../../../src/domain/inbox/stale.ts";
import { UINT64_MAX } from "../../../src/domain/stream.ts";

const NOW = 1_800_000_000n;
const NANOS = 1_000_000_000n;

it.each([
  ["next", 5n, {}, true],
  ["next", 6n, {}, false],
  ["newer", 4n, {}, true],
  ["newer", 5n, {}, false],
  ["newer", 5n, { tiebreak: UINT64_MAX }, true],
  ["newer", 6n, { tiebreak: UINT64_MAX }, false],
  ["newer", 6n, { epoch: 1n }, true],
] as const)("under %s, decides whether a stream at 5 has passed %s with %o", (order, sequence, stream, expected) => {
  expect(isPassed({ order, sequence }, { epoch: 0n, last: 5n, tiebreak: 1n, ...stream })).toBe(expected);
});

it.each([
  [1n, 100n, "late"],
  [1n, 101n, "counter restarted"],
  [500n, 1000n, "late"],
  [500n, 1001n, "counter restarted"],
  [1n, NOW, "counter restarted"],
  [NOW - 86_400n, NOW, "late"],
  [NOW, NOW + 3600n, "late"],
  ...[1n, 1000n, 1_000_000n, NANOS].map((unit) => [NOW * unit, (NOW + 3601n) * unit, "in the future"] as const),
  [NOW, NOW * 1000n, "in another unit"],
  [NOW - 31n * 86_400n, NOW + 7200n, "late"],
  [NOW + 7200n, NOW + 7201n, "late"],
  [NOW, NOW * NANOS - 1n, "in another unit"],
] as const)("under newer, explains %s behind %s as: %s", (sequence, last, cause) => {
  const found = unexpectedCause({ order: "newer", sequence }, { epoch: 0n, last }, Number(NOW) * 1000);
  expect(found ?? "late").toContain(cause);
});
