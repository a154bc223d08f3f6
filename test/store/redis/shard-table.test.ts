import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { SLOT_COUNT, type Slot, slot } from "../../../src/base/units.ts";
import { type ShardTable, shardTable } from "../../../src/store/redis/shards/shard-table.ts";
import "../../support/seeded.ts";

// Addresses are hashed to 4096 "slots", and the shard table assigns each slot to a shard. The table's "stamp" is a
// digest of its shard names, which is stored on every shard.

const SLOTS = Array.from({ length: SLOT_COUNT }, (_, n) => slot(n));
/** The largest allowed ratio of a shard's slots to an equal share. Hashing rarely deviates by more than 10%. */
const IMBALANCE_MAX = 1.15;

const names = fc.uniqueArray(fc.stringMatching(/^[a-z0-9][a-z0-9-]{0,31}$/), { minLength: 1, maxLength: 8 });

function holder(table: ShardTable, at: Slot): string {
  return table.names[table.ownerOf(at)] ?? "";
}

describe("the shard table", () => {
  it("gives every slot to exactly one shard", async () => {
    const check = (given: string[]) => {
      const table = shardTable(given);
      const assigned = table.names.flatMap((name) => table.slotsOf(name));
      expect(assigned.sort((a, b) => a - b)).toEqual(SLOTS);
      for (const name of given) expect(table.slotsOf(name).every((at) => holder(table, at) === name)).toBe(true);
    };
    await fc.assert(fc.property(names, check), { numRuns: 20 });
  });

  it("depends only on the shard names, not on their order", async () => {
    const shuffled = fc.property(names, fc.iterator(fc.nat(), { minLength: Infinity }), (given, order) => {
      const other = given.map((name) => ({ name, at: order.next().value ?? 0 })).sort((a, b) => a.at - b.at);
      const [one, two] = [shardTable(given), shardTable(other.map(({ name }) => name))];
      expect(two.names).toEqual(one.names);
      expect(two.stamp).toEqual(one.stamp);
      expect(SLOTS.map(two.ownerOf)).toEqual(SLOTS.map(one.ownerOf));
    });
    await fc.assert(shuffled, { numRuns: 20 });
  });

  it("moves slots only to an added shard, which gets about an equal share of the slots", () => {
    const before = shardTable(["a", "b", "c", "d"]);
    const after = shardTable(["a", "b", "c", "d", "e"]);
    const moved = SLOTS.filter((at) => holder(before, at) !== holder(after, at));
    expect(moved.every((at) => holder(after, at) === "e")).toBe(true);
    expect(moved.length).toBeLessThan((SLOT_COUNT / 5) * IMBALANCE_MAX);
  });

  it("moves only the slots of a shard that is removed", () => {
    const before = shardTable(["a", "b", "c", "d", "e"]);
    const after = shardTable(["a", "b", "d", "e"]);
    const moved = SLOTS.filter((at) => holder(before, at) !== holder(after, at));
    expect(moved.map((at) => holder(before, at))).toEqual(moved.map(() => "c"));
  });

  it.each([2, 3, 5, 8])("gives %i shards roughly equal shares", (count) => {
    const table = shardTable(Array.from({ length: count }, (_, n) => `shard-${n}`));
    const shares = table.names.map((name) => table.slotsOf(name).length);
    expect(Math.max(...shares)).toBeLessThan((SLOT_COUNT / count) * IMBALANCE_MAX);
  });

  it("has a different stamp for every set of names", () => {
    const sets = [["main"], ["a"], ["a", "b"], ["a", "b", "c"], ["ab"], ["a", "bc"], ["ab", "c"]];
    const stamps = sets.map((set) => shardTable(set).stamp.toString("hex"));
    expect(new Set(stamps).size).toBe(sets.length);
    expect(stamps.every((stamp) => stamp.length === 32)).toBe(true);
  });

  // Stored data carries these stamps. If one changed, newer versions would reject the data of older ones.
  it("keeps the stamps and slot assignment of earlier releases", () => {
    expect(shardTable(["main"]).stamp.toString("hex")).toBe("5e2a84b0319baebb41efca7b2a3c4db9");
    const table = shardTable(["a", "b", "c"]);
    expect(table.stamp.toString("hex")).toBe("196fc75f05129582be878f24e9aa852c");
    expect(
      SLOTS.slice(0, 24)
        .map((at) => holder(table, at))
        .join(""),
    ).toBe("aacbbcbacbcaaccabababcaa");
    expect(table.names.map((name) => table.slotsOf(name).length)).toEqual([1344, 1395, 1357]);
  });
});
