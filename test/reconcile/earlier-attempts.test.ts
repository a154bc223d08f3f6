import { expect, it } from "vitest";
import { listAll, type Seen } from "../../src/reconcile/bulk.ts";
import { errorHidesOutcome, previewOf } from "../../src/reconcile/preview.ts";

const BY_ERROR = { operation: undefined, queues: [], error: "refused" };
const RECORDS = ["RETRYABLE", "DEAD_LETTERED", "UNKNOWN"].map((state) => ({
  address: { key: state },
  state,
  maybeExecuted: true,
}));

it("skips retryable and dead-lettered records only for an error filter, and not at the cost of the limit", async () => {
  const page = { records: RECORDS };
  const isSkipped = (record: Seen): boolean => errorHidesOutcome(record, BY_ERROR);
  const listed = await listAll(async () => page, { limit: 1, isSkipped });
  expect(previewOf(listed, BY_ERROR)).toMatchObject({
    targets: [{ state: "UNKNOWN" }],
    skippedMaybeExecuted: 2,
    live: 0,
  });
  expect(previewOf(listed, { ...BY_ERROR, error: undefined }).targets).toHaveLength(3);
});
