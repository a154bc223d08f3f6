import { expect, it } from "vitest";
import { serverOf } from "../../../src/store/quorum/probe.ts";

const SYNC_ALWAYS_CONFIG = ["appendfsync", "always", "no-appendfsync-on-rewrite", "no"];
const codes = (info: string) => serverOf(info, SYNC_ALWAYS_CONFIG).findings.map(({ code }) => code);

it("a lease node whose INFO omits a setting gets the warning NOT_INSPECTED, and is not assumed unsafe", () => {
  const info = "run_id:a\r\naof_enabled:1\r\n";
  expect(codes(info)).toEqual(["NOT_INSPECTED"]);
  expect(serverOf(info, SYNC_ALWAYS_CONFIG)).toMatchObject({ isMaster: true, keepsAll: true });
  expect(codes(`${info}maxmemory_policy:noeviction\r\nrole:master`)).toEqual([]);
  expect(codes(`${info}maxmemory_policy:allkeys-lru\r\nrole:slave`)).toEqual(["MAXMEMORY_POLICY", "NOT_MASTER"]);
});

it("a lease node's uptime is never overstated, so an emptied node waits until its leases have expired", () => {
  const ranForMs = (seconds: number) => serverOf(`uptime_in_seconds:${seconds}\r\n`, SYNC_ALWAYS_CONFIG).ranForMs;
  expect([0, 1, 2, 62].map(ranForMs)).toEqual([0, 0, 1000, 61_000]);
});
