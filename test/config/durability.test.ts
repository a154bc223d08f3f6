import { expect, it } from "vitest";
import { loadSettings } from "../../src/config/load.ts";

const load = (level: string, store = "redis://h") =>
  loadSettings({ ONCEWARD_DURABILITY: level, ONCEWARD_STORE: store });

it.each([
  ["none", "none", 0],
  ["replicas:0", "none", 0],
  ["replicas:2", "replicas", 2],
  [' "Replicas: 1"\r\n', "replicas", 1],
  ["synced:0", "synced", 0],
])("reads the durability %j", (text, kind, replicas) => {
  expect(load(text).settings.durability).toEqual({ kind, replicas });
});

it.each(["1", "replicas", "replicas:-1", "replica:1", "synced:1.5"])(
  "rejects the durability %s with the fix",
  (text) => {
    expect(() => load(text)).toThrow("ONCEWARD_DURABILITY: must be none, replicas:N or synced:N");
  },
);

it("rejects replicas on the embedded store, which always syncs", () => {
  expect(() => load("synced:1", "embedded:x")).toThrow("the embedded store has no replicas");
  expect(load("synced:0", "embedded:x").settings.durability.kind).toBe("synced");
});
