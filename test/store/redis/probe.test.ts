import { describe, expect, it } from "vitest";
import { stampOfFormat } from "../../../src/store/redis/shards/format/stamps.ts";
import { newShardMarker } from "../../../src/store/redis/shards/marker.ts";
import { identifyShard } from "../../../src/store/redis/shards/probe.ts";
import { shardTable } from "../../../src/store/redis/shards/shard-table.ts";

// The shard "table" is the list of shard names. Each shard has a "header" key, which starts with the "stamp" (a digest
// of the table), and a "marker" key: JSON with the shard's name, the table, and the generation (a random id of the
// data). identifyShard classifies a shard from these two keys as `ours`, `empty`, `partial` (one key is lost) or
// `foreign` (another configuration wrote it).

const TABLE = shardTable(["a", "b"]);
const marker = (table = TABLE, name = "a") =>
  newShardMarker(
    { table, name },
    { facts: undefined, acceptLoss: false },
    { tableWon: true, isFirst: true, format: 2 },
  );

const header = (stamp = stampOfFormat(TABLE, 2)) => Buffer.concat([stamp, Buffer.alloc(8)]);

const OTHER_STAMP = Buffer.alloc(16, 1);
const older = JSON.stringify({ ...marker(), stamp: OTHER_STAMP.toString("hex") });

/** Identifies shard `a` from the given header and marker. */
const identify = (seen: Buffer | undefined, text: string) => identifyShard(seen, text, TABLE, "a");

describe("a shard's identity", () => {
  it("is ours, with its generation, if header and marker match our table", () => {
    const ours = marker();
    expect(identify(header(), JSON.stringify(ours))).toEqual({
      ...{ kind: "ours", generation: ours.generation, accepted: false, lossTold: false, tableWon: true, format: 2 },
    });
  });

  it("is empty when there is neither header nor marker", () => {
    expect(identify(undefined, "")).toEqual({ kind: "empty" });
  });

  it.each([
    ["its header", undefined, JSON.stringify(marker()), "its header is missing"],
    ["its generation marker", header(), "", "its generation marker is missing"],
    ["the marker's fields", header(), "{}", "its generation marker is missing"],
    ["valid JSON in the marker", header(), "x", "its generation marker is missing"],
  ])("is partial without %s", (_what, seen, text, what) => {
    expect(identify(seen, text)).toMatchObject({ kind: "partial", lacks: { what, from: 0 } });
  });

  it.each([
    ["a header of another table", header(shardTable(["x"]).stamp), JSON.stringify(marker()), "stamped for"],
    ["an invalid header", Buffer.from("?"), "", "stamped for an unknown table"],
    ["a truncated header", TABLE.stamp, JSON.stringify(marker()), "stamped for"],
    ["another table's marker", undefined, JSON.stringify(marker(shardTable(["x", "y"]))), "the table of x, y"],
    ["another version's marker", header(OTHER_STAMP), older, "data in the format of another version"],
    ["another shard's marker", undefined, JSON.stringify(marker(TABLE, "b")), "it holds shard b of this table"],
  ])("is foreign with %s", (_what, seen, text, what) => {
    expect(identify(seen, text)).toMatchObject({ kind: "foreign", what: expect.stringContaining(what) });
  });

  it("has a new generation in every new marker", () => {
    expect(marker().generation).not.toBe(marker().generation);
  });
});
