import { expect, it, vi } from "vitest";
import type { CallRpc } from "../../../clients/typescript/src/rpc.ts";
import { checkingVersion, isOlder } from "../../../clients/typescript/src/version.ts";
import manifest from "../../../package.json" with { type: "json" };

const [MAJOR = 0, MINOR = 0] = manifest.version.split(".").map(Number);
const behind = (minors: number) => `${MAJOR}.${MINOR - minors}.99`;

it("compares only the major and minor version, as numbers", () => {
  expect([behind(0), behind(-100), `${MAJOR + 1}.0.0-rc.1`].filter((version) => isOlder(version))).toEqual([]);
  expect([behind(1), "0.9.0", "", "unknown"].filter((version) => !isOlder(version))).toEqual([]);
});

/** A sidecar that reports these versions, one per GetServerInfo. */
function sidecarOf(...versions: string[]) {
  const sent = vi.fn(async (rpc: string) => (rpc.endsWith("/GetServerInfo") ? { version: versions.shift() } : {}));
  const names = () => sent.mock.calls.map(([rpc]) => rpc.split("/")[1]);
  return { call: checkingVersion(sent as unknown as CallRpc), names };
}

it("sends an operator's change only after the sidecar's upgrade, and then stops looking up the version", async () => {
  const { call, names } = sidecarOf(behind(1), behind(0));
  const rejected = { reason: "SIDECAR_TOO_OLD", outcomeUnknown: false };
  await expect(call("AdminService/Resolve", {})).rejects.toMatchObject(rejected);
  await call("AdminService/Resolve", {});
  await call("InboxService/Discard", {});
  expect(names()).toEqual(["GetServerInfo", "GetServerInfo", "Resolve", "Discard"]);
});

it("lists records on the previous release, but not on an older one, which could ignore a filter", async () => {
  const { call, names } = sidecarOf(behind(2), behind(1));
  await expect(call("AdminService/ListRecords", {})).rejects.toMatchObject({ reason: "SIDECAR_TOO_OLD" });
  await call("AdminService/ListRecords", {});
  expect(names()).toEqual(["GetServerInfo", "GetServerInfo", "ListRecords"]);
});
