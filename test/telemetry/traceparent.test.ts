import { Metadata } from "@grpc/grpc-js";
import { describe, expect, it } from "vitest";
import { callerOf, type GrpcDeps } from "../../src/server/grpc/caller.ts";
import { readTraceparent } from "../../src/telemetry/traceparent.ts";

const IDS = "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331";

describe("the trace context of a caller", () => {
  it.each([`00-${IDS}-01`, `00-${IDS}-00`, `00-${IDS}-03`])("is taken as it is: %s", (header) => {
    expect(readTraceparent(header)).toBe(header);
  });

  it.each([
    [`01-${IDS}-01`, "01"],
    [`01-${IDS}-00`, "00"],
    [`fe-${IDS}-ff`, "01"],
    [`cc-${IDS}-01-what-a-later-version-adds-00`, "01"],
    [`cc-${IDS}-00-01`, "00"],
    [`01-${IDS}-01-`, "01"],
  ])("of a later version is read as this one: %s", (header, flags) => {
    expect(readTraceparent(header)).toBe(`00-${IDS}-${flags}`);
  });

  it.each([
    undefined,
    "",
    `ff-${IDS}-01`,
    `00-${IDS}-01-more`,
    `01-${IDS}-01more`,
    `01-${IDS}`,
    `01-${IDS.toUpperCase()}-01`,
    `01-${"0".repeat(32)}-b7ad6b7169203331-01`,
    `01-0af7651916cd43dd8448eb211c80319c-${"0".repeat(16)}-01`,
  ])("that is not well formed is none: %s", (header) => {
    expect(readTraceparent(header)).toBe("");
  });

  it("comes with the metadata of a call", () => {
    const metadata = new Metadata();
    metadata.set("traceparent", `01-${IDS}-01`);
    const call = {
      metadata,
      getDeadline: () => Number.POSITIVE_INFINITY,
      on: () => {},
      cancelled: false,
      getPeer: () => "",
    };
    const deps = { access: { isEnforced: false } } as GrpcDeps; // nothing else is read
    expect(callerOf(call, deps).traceparent).toBe(`00-${IDS}-01`);
  });
});
