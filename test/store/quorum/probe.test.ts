import { expect, it } from "vitest";
import { serverOf } from "../../../src/store/quorum/probe.ts";

const KEEPS_ALL = ["appendfsync", "always", "no-appendfsync-on-rewrite", "no"];
const codes = (info: string) => serverOf(info, KEEPS_ALL).findings.map(({ code }) => code);

it("a lease node whose INFO omits a setting gets the warning NOT_INSPECTED, and is not assumed unsafe", () => {
  const said = "run_id:a\r\naof_enabled:1\r\n";
  expect(codes(said)).toEqual(["NOT_INSPECTED"]);
  expect(serverOf(said, KEEPS_ALL)).toMatchObject({ isMaster: true, keepsAll: true });
  expect(codes(`${said}maxmemory_policy:noeviction\r\nrole:master`)).toEqual([]);
  expect(codes(`${said}maxmemory_policy:allkeys-lru\r\nrole:slave`)).toEqual(["MAXMEMORY_POLICY", "NOT_MASTER"]);
});
