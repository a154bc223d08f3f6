import * as grpc from "@grpc/grpc-js";
import { describe, expect, it } from "vitest";
import { errorOfCall } from "../../clients/typescript/src/details.ts";
import { ERRORS, type ErrorCode, invalidArgument, OncewardError } from "../../src/base/errors.ts";
import { durationMs } from "../../src/base/units.ts";
import { failureOf } from "../../src/cli/failure.ts";
import { toServiceError } from "../../src/server/grpc/status.ts";
import { statusOfFault } from "../support/grpc.ts";

const CALL = { address: "127.0.0.1:7600", timeout: durationMs(5000), deadlineMs: 5000, repeatWith: "--attempt-id a" };

/** The error that a client receives when a sidecar throws `thrown`. */
function received(thrown: OncewardError) {
  const { code, details, metadata } = toServiceError(statusOfFault(thrown));
  return errorOfCall({
    code: code ?? grpc.status.UNKNOWN,
    details: details ?? "",
    metadata: metadata ?? new grpc.Metadata(),
  });
}

function failure(thrown: OncewardError) {
  const { exitCode, lines } = failureOf(received(thrown), CALL);
  return { exitCode, lines };
}

describe("the CLI's message for a failed call", () => {
  it("lists every bad field", () => {
    const violations = [
      { field: "address.key", problem: "must not be empty" },
      { field: "lease_ms", problem: "must be 100 to 3600000 milliseconds" },
    ];
    expect(failure(invalidArgument(violations))).toEqual({
      exitCode: 2,
      lines: [
        "the sidecar rejected <key>: it must not be empty",
        "the sidecar rejected --lease: it must be 100 to 3600000 milliseconds",
      ],
    });
  });

  it.each([
    ["address.namespace", "--namespace"],
    ["address.stream", "--stream"],
    ["stream", "<stream>"],
    ["attempt_id", "--attempt-id"],
    ["fencing_token", "--token"],
    ["ordering", "--sequence"],
    ["ordering.mode", "--mode"],
    ["fingerprint.json", "--json-file"],
    ["result.metadata", "--metadata"],
    ["tombstone_retention_ms", "--tombstone-retention"],
    ["every_ms", "every_ms"],
  ])("refers to the request field %s as %s", (field, typed) => {
    expect(failure(invalidArgument([{ field, problem: "is wrong" }])).lines).toEqual([
      `the sidecar rejected ${typed}: it is wrong`,
    ]);
  });

  it("names the unavailable shard, and when and how to retry", () => {
    const thrown = new OncewardError("STORE_UNAVAILABLE", "the store does not answer", {
      shard: "b",
      retryAfterMs: 2500,
    });
    const { exitCode, lines } = failure(thrown);
    expect(exitCode).toBe(69);
    expect(lines).toEqual([
      "the sidecar at 127.0.0.1:7600 cannot serve the request (the store does not answer, shard b): " +
        "retry with the same arguments and --attempt-id a in 2.5s",
    ]);
  });

  it("includes the retry delay of an overloaded sidecar", () => {
    const { exitCode, lines } = failure(new OncewardError("OVERLOADED", "too many calls", { retryAfterMs: 100 }));
    expect({ exitCode, lines }).toMatchObject({
      exitCode: 69,
      lines: [expect.stringMatching(/is overloaded.* in 100ms$/)],
    });
  });

  it("includes an internal error's request id, but not its message", () => {
    const { exitCode, lines } = failure(new OncewardError("INTERNAL", "secret"));
    expect(exitCode).toBe(70);
    expect(lines).toEqual([expect.stringMatching(/Request id [\w-]{22}$/)]);
    expect(lines[0]).not.toContain("secret");
  });

  it.each(Object.keys(ERRORS) as ErrorCode[])("is one line, with exit code 2, 69 or 70, for the error %s", (code) => {
    const { exitCode, lines } = failure(new OncewardError(code, "it went wrong"));
    expect([2, 69, 70]).toContain(exitCode);
    expect(lines).toHaveLength(1);
    expect(lines[0]).not.toMatch(/\n|undefined/);
  });

  it("ignores missing or corrupt error details", () => {
    const none = { violations: [], retryAfterMs: undefined, reason: undefined, shard: undefined };
    const damaged = new grpc.Metadata();
    damaged.set("grpc-status-details-bin", Buffer.from([0xff, 0xff, 0xff]));
    for (const metadata of [new grpc.Metadata(), damaged]) {
      expect(errorOfCall({ code: grpc.status.UNKNOWN, details: "", metadata })).toMatchObject(none);
    }
  });
});
