import { Metadata } from "@grpc/grpc-js";
import { expect, it } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { toServiceError } from "../../../src/server/grpc/status.ts";
import { statusOfFault, trailerBytesOf } from "../../support/grpc.ts";
import { protos } from "../../support/protos.ts";

const WORDS = ["订", "🎉", " ", "x", "\ud83c"];

it.each(WORDS)("trailers stay well-formed and under 8 KiB for an error message that repeats %j", (word) => {
  const words = word.repeat(20_000);
  const details = { shard: words, attemptId: words, refusal: words, retryAfterMs: 1 };
  const error = new OncewardError("STORE_UNAVAILABLE", words, details);
  const { details: message = "", metadata = new Metadata(), code = 0 } = toServiceError(statusOfFault(error));
  expect(message.isWellFormed()).toBe(true);
  expect(message.length).toBeGreaterThan(300);
  expect(trailerBytesOf(Object.assign(new Error(), { details: message, metadata, code }))).toBeLessThan(8 * 1024 - 256);
});

it.each([
  [new OncewardError("OVERLOADED", "busy", { retryAfterMs: 250.5 }), ["251"]],
  [new OncewardError("STORE_UNAVAILABLE", "away"), ["100"]],
  [new OncewardError("INVALID_ARGUMENT", "wrong"), []],
  [new Error("a defect"), []],
])("grpc-retry-pushback-ms is set only for retryable errors: %s", (error, pushback) => {
  const { metadata } = toServiceError(statusOfFault(error));
  expect(metadata?.get("grpc-retry-pushback-ms")).toEqual(pushback);
});

it("ErrorInfo includes the error code that the database returned, such as Redis's OOM", () => {
  const error = new OncewardError("STORE_UNAVAILABLE", "shard main refuses", { shard: "main", refusal: "OOM" });
  const { details = [] } = statusOfFault(error);
  const { ErrorInfo } = protos().google.rpc;
  const [info] = (details ?? []) as { readonly value: Buffer }[]; // packed as google.protobuf.Any
  expect(ErrorInfo.deserialize(info?.value ?? Buffer.alloc(0)).metadata).toEqual({ shard: "main", refusal: "OOM" });
});
