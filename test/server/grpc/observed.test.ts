import { describe, expect, it } from "vitest";
import { metricsReader } from "../../../src/app/read-metrics.ts";
import { ERRORS, type ErrorCode } from "../../../src/base/errors.ts";
import { startCallSpan } from "../../../src/service/call-span.ts";
import { LabelledHistogram } from "../../../src/telemetry/labelled-histogram.ts";
import { METRICS } from "../../../src/telemetry/metrics.ts";
import { prometheusText } from "../../../src/telemetry/prometheus.ts";
import { recordedSpans } from "../../support/recorded-spans.ts";
import { openReference } from "../../support/reference-store.ts";
import { caller } from "../../support/service.ts";
import { serveStore } from "../../support/sidecar.ts";

const PATH = "/onceward.v1.IdempotencyService/Begin";

/** Returns the span of a call that ended with the given error code, or successfully. */
function spanOf(reason?: ErrorCode) {
  const { tracing, spans } = recordedSpans();
  startCallSpan({ tracing, rpcs: new LabelledHistogram(METRICS.rpcDuration) }, PATH, caller()).ended(reason);
  return spans[0];
}

describe("the span of a call", () => {
  it.each(["INVALID_ARGUMENT", "OVERLOADED", "RESPONSE_TOO_LARGE"] as const)("has no error set after %s", (reason) => {
    const status = ERRORS[reason].status;
    const attributes = { "rpc.status_code": status, "rpc.response.status_code": status, "error.type": reason };
    expect(spanOf(reason)).toMatchObject({ ended: true, error: undefined, attributes });
  });

  it.each(["INTERNAL", "STORE_DAMAGED", "STORE_UNAVAILABLE", "SHUTTING_DOWN"] as const)(
    "has its error set after the server failure %s",
    (reason) => {
      const attributes = { "rpc.status_code": ERRORS[reason].status, "error.type": reason };
      expect(spanOf(reason)).toMatchObject({ ended: true, error: reason, attributes });
    },
  );

  it("has status OK and no error after a successful call", () => {
    const span = spanOf();
    expect(span).toMatchObject({ ended: true, error: undefined, attributes: { "rpc.status_code": "OK" } });
    expect(span?.attributes).not.toHaveProperty("error.type");
  });
});

it("the call duration metric labels failed calls with their error type", async () => {
  const { client, deps, stop } = await serveStore((await openReference()).store);
  await client.begin({ address: { key: "order-1" } });
  await expect(client.begin({})).rejects.toThrow("address");
  const text = prometheusText(metricsReader(deps)());
  const counts = text.split("\n").filter((line) => line.startsWith("rpc_server_call_duration_seconds_count"));
  expect(counts.filter((line) => line.includes('rpc_status_code="OK"') && !line.includes("error_type"))).toHaveLength(
    1,
  );
  const failed = 'rpc_response_status_code="INVALID_ARGUMENT",error_type="INVALID_ARGUMENT"} 1';
  expect(counts.filter((line) => line.endsWith(failed))).toHaveLength(1);
  expect(counts).toHaveLength(2);
  await stop();
});
