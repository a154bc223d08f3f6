import { describe, expect, it } from "vitest";
import { describeAddressMap, parseAddressMap, reachableAddress } from "../../src/config/redis/address-map.ts";
import { parseSeedUrl } from "../../src/config/redis/seed-url.ts";

describe("parseSeedUrl", () => {
  it("reads a cluster's seeds, with the default port", () => {
    expect(parseSeedUrl("rediss-cluster://me:p%2F,w@H1:7000, h2,[::1]:7002/0")).toEqual({
      family: "cluster",
      tls: true,
      seeds: [
        { host: "h1", port: 7000 },
        { host: "h2", port: 6379 },
        { host: "::1", port: 7002 },
      ],
      login: { username: "me", password: "p/,w" },
      masterName: "",
      db: 0,
    });
  });

  it("reads the sentinels, the master's name and the database", () => {
    expect(parseSeedUrl("redis-sentinel://:pw@s1/my%20master/3")).toEqual({
      family: "sentinel",
      tls: false,
      seeds: [{ host: "s1", port: 26379 }],
      login: { password: "pw" },
      masterName: "my master",
      db: 3,
    });
  });
});

describe("the address map", () => {
  const text = "10.0.0.1=nat,10.0.0.1:7000=other:17000,[fd00::2]:7000=[::1]";
  const map = parseAddressMap(text);

  it.each([
    ["10.0.0.1", 7000, "other", 17000],
    ["10.0.0.1", 7001, "nat", 7001],
    ["fd00::2", 7000, "::1", 7000],
    ["10.0.0.2", 7000, "10.0.0.2", 7000],
  ])("maps %s port %i to %s port %i", (host, port, toHost, toPort) => {
    expect(reachableAddress(map, { host, port })).toEqual({ host: toHost, port: toPort });
  });

  it("is described as it was written", () => {
    expect(describeAddressMap(map)).toBe(text);
  });

  it.each([
    ["a:1", "entry 1 must be announced=reachable"],
    ["a=b,c=redis://d", "entry 2 must be"],
    ["a=b=c", "entry 1 must be"],
    ["a:1=b,A:1=c", "two entries have the same announced address"],
  ])("rejects %s", (given, message) => {
    expect(() => parseAddressMap(given)).toThrow(message);
  });
});
