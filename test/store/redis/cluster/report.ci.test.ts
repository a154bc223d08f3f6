import { expect, it, vi } from "vitest";
import { epochMs } from "../../../../src/base/units.ts";
import { LaneLog, mergeGaps } from "../../../../src/store/redis/cluster/report.ts";

const gap = (lane: string, from: number, to: number) => ({ shard: lane, from: epochMs(from), to: epochMs(to) });

it("mergeGaps merges overlapping gap windows of several lanes without shortening any window", () => {
  const gaps = [gap("lane-02", 15, 30), gap("lane-01", 10, 20), gap("lane-09", 0, 12), gap("lane-01", 40, 50)];
  expect(mergeGaps(gaps)).toEqual([gap("lane 9", 0, 12), gap("lanes 1-2", 10, 30), gap("lane 1", 40, 50)]);
});

it("LaneLog merges the same message from several lanes into one line, and keeps each lane's order", () => {
  const info = vi.fn();
  const log = new LaneLog({ debug() {}, info, warn() {}, error() {} });
  const lines = [
    ["lane-00", "up"],
    ["lane-01", "down"],
    ["lane-02", "up"],
    ["lane-03", "up"],
    ["lane-01", "up"],
  ];
  for (const [shard, message] of lines) log.logger.info({ shard }, message);
  log.flush();
  expect(info.mock.calls).toEqual([
    [{ shard: "lanes 0,2-3" }, "up"],
    [{ shard: "lane 1" }, "down"],
    [{ shard: "lane 1" }, "up"],
  ]);
});
