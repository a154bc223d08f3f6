import { describe, expect, it } from "vitest";
import { BLOCKS, type BlockName, commandsOf, PLANTS, type Plant } from "./manual.ts";

function examplesOf(name: BlockName): readonly string[] {
  const block = BLOCKS[name];
  return "values" in block ? block.values : [];
}

describe("the manual", () => {
  it.for(Object.keys(BLOCKS) as BlockName[])("has the block %s, with no address that the campaign leaves", (name) => {
    const commands = commandsOf(name, Object.fromEntries(examplesOf(name).map((example) => [example, "VALUE"])));
    expect(commands).not.toEqual([]);
    expect(commands.filter(({ line }) => line.includes("://"))).toEqual([]);
  });

  it.for(Object.keys(PLANTS) as Plant[])("has the step that the plant %s changes", (plant) => {
    const { block } = PLANTS[plant];
    expect(commandsOf(block, {}, [plant])).not.toEqual(commandsOf(block, {}));
  });
});

describe("a block", () => {
  it("gives each command with its values and its expected output", () => {
    expect(commandsOf("merge", { "redis://cache:6379": "$&" })).toEqual([
      { line: "onceward copy file:latest.backup $& --merge --pause", prints: "MERGED" },
    ]);
  });

  it("joins continued lines", () => {
    expect(commandsOf("reconcile", {}).map(({ line }) => line.includes("--apply"))).toEqual([false, true]);
  });

  it("is rejected if it lacks a value", () => {
    expect(() => commandsOf("merge", { "other-host": "" })).toThrow('"tried: loss" in docs/backup.md does not contain');
  });
});
