import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { describeStore, parseStore } from "../../src/config/store-setting.ts";

describe("the store setting", () => {
  it.each([
    ["embedded:./.onceward", { kind: "embedded", directory: "./.onceward" }],
    ["embedded:/var/lib/onceward", { kind: "embedded", directory: "/var/lib/onceward" }],
    ["embedded:2026", { kind: "embedded", directory: "2026" }],
    ["redis://h1", { kind: "redis", shards: [{ name: "main", url: "redis://h1" }] }],
    ["redis://h1:6380/3", { kind: "redis", shards: [{ name: "main", url: "redis://h1:6380/3" }] }],
    ["rediss://user:a=b@h1:6380", { kind: "redis", shards: [{ name: "main", url: "rediss://user:a=b@h1:6380" }] }],
    ["redis://:a,b@h1:6380/0", { kind: "redis", shards: [{ name: "main", url: "redis://:a,b@h1:6380/0" }] }],
    ["redis+unix:///run/r.sock", { kind: "redis", shards: [{ name: "main", url: "redis+unix:///run/r.sock" }] }],
    ["main=redis://h1", { kind: "redis", shards: [{ name: "main", url: "redis://h1" }] }],
    [
      "a=redis://h1:6379, b=rediss://:pw@h2:6379/1",
      {
        kind: "redis",
        shards: [
          { name: "a", url: "redis://h1:6379" },
          { name: "b", url: "rediss://:pw@h2:6379/1" },
        ],
      },
    ],
  ])("reads %s", (text, expected) => {
    expect(parseStore(text)).toEqual(expected);
  });

  it.each([
    ["", "must be embedded:<directory>"],
    ["memory", "must be embedded:<directory>"],
    ["embedded:", "needs a directory"],
    ["http://h1", "a Redis URL must be"],
    ["redis://", "no host"],
    ["redis://h1:port", "a Redis URL must be"],
    ["redis://h1/zero", "Redis database must be a number"],
    ["redis+unix:///r.sock?db=zero", "Redis database must be a number"],
    ["redis://h1?password=pw", "takes no options"],
    ["redis+unix:///r.sock?db=1&family=6", "takes no options"],
    ["redis://:50%off@h1", "a % in a Redis URL"],
    ["redis://h1,h2", "must have one host"],
    ["redis://h1:6379,h2:6379", "must have one host; write shards as a=redis://h1,b=redis://h2"],
    ["redis://:pw@h1:6379,redis://:pw@h2:6379", "must have one host"],
    ["redis://:a,b@h1,h2/0", "must have one host"],
    ["redis://h1,h2", "or use redis-cluster://"],
    ["redis-cluster://", "a Redis Cluster URL must be redis-cluster://"],
    ["redis-cluster://h1,", "a Redis Cluster URL must be"],
    ["redis-cluster://h1:70000", "a Redis Cluster URL must be"],
    ["redis-cluster://h1,redis-cluster://h2", "a Redis Cluster URL must be"],
    ["redis-cluster://:a@h1,redis-cluster://:a@h2", "a Redis Cluster URL must be"],
    ["redis-cluster://h1/1", "a Redis Cluster has only database 0"],
    ["redis-cluster://:50%off@h1", "a % in a Redis URL"],
    ["redis-cluster://h1?password=pw", "takes no options"],
    ["redis-sentinel://s1,s2", "a Sentinel URL must be redis-sentinel://"],
    ["redis-sentinel://s1/mymaster/zero", "Redis database must be a number"],
    ["a=redis-cluster://h1", "must be the whole of ONCEWARD_STORE"],
    ["a=rediss-sentinel://s1/mymaster", "must be the whole of ONCEWARD_STORE"],
    ["a=redis://h1,b", "must be embedded:<directory>"],
    ["A=redis://h1", "the name of shard 1 must match"],
    ["a=redis://h1,=redis://h2", "the name of shard 2 must match"],
    ["a=embedded:./x", "a Redis URL must be"],
    ["a=redis://h1,a=redis://h2", "two shards have the same name"],
    ["a=redis://h1,b=redis://h1", "two shards have the same place"],
    ["a=redis://h1,b=redis://:pw@h1:6379/0", "two shards have the same place"],
    ["a=redis+unix:///r.sock,b=redis+unix:///r.sock?db=0", "two shards have the same place"],
  ])("refuses %s: %s", (text, why) => {
    expect(() => parseStore(text)).toThrow(why);
  });

  it("lets two shards be two databases of one server", () => {
    expect(() => parseStore("a=redis://h1/0,b=redis://h1/1")).not.toThrow();
    expect(() => parseStore("a=redis+unix:///r.sock,b=redis+unix:///r.sock?db=1")).not.toThrow();
  });

  it("stays the folder whose name a release took with the line's end behind it", () => {
    const folder = mkdtempSync(join(tmpdir(), "onceward-store-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const directory = join(folder, "records");
    const inForce = () => loadSettings({ ONCEWARD_STORE: `embedded:${directory}\n` }).settings.store;
    expect(inForce()).toEqual({ kind: "embedded", directory });
    mkdirSync(`${directory}\n`);
    expect(inForce()).toEqual({ kind: "embedded", directory: `${directory}\n` });
  });

  it("is described without credentials", () => {
    expect(describeStore(parseStore("REDISS-CLUSTER://me:p@w@h1:1,h2"))).toBe("rediss-cluster://:***@h1:1,h2");
    expect(describeStore(parseStore("embedded:./x"))).toBe("embedded:./x");
    expect(describeStore(parseStore("a=redis://me:pw@h1:6380/2,b=redis+unix:///run/r.sock?db=3"))).toBe(
      "a=redis://:***@h1:6380/2,b=redis+unix:///run/r.sock?db=3",
    );
  });
});
