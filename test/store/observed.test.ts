import { expect, it } from "vitest";
import { observedStore } from "../../src/store/observed.ts";
import { LabelledHistogram } from "../../src/telemetry/labelled-histogram.ts";
import { METRICS } from "../../src/telemetry/metrics.ts";
import { address, beginCommand } from "../support/commands.ts";
import { recordedSpans } from "../support/recorded-spans.ts";
import { openReference } from "../support/reference-store.ts";

it.each([
  [1, undefined],
  [2, 2],
])("the trace span of a store call with %i Begins has the batch size attribute %s", async (count, size) => {
  const { store, close } = await openReference();
  const { tracing, spans } = recordedSpans();
  const observed = observedStore(store, { tracing, durations: new LabelledHistogram(METRICS.storeDuration) });
  const call = tracing.start({ name: "call", traceparent: "", tracestate: "", attributes: {} });
  const asks = Array.from({ length: count }, () => ({ at: address(), command: beginCommand() }));
  if (call === undefined) throw new Error("everything is sampled");
  await tracing.within(call, { batch: true }, () => observed.beginMany(asks));
  expect(spans[1]).toMatchObject({ name: "onceward.store begin_many", ended: true });
  expect(spans[1]?.attributes["db.operation.batch.size"]).toBe(size);
  await close();
});
