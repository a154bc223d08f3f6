import assert from "node:assert/strict";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { eventually } from "./eventually.ts";

/**
 * Waits until every shard serves, of the sidecar with this ops address or of a store in this process. The status of
 * /readyz is not enough: it is 200 with the first shard, and with `fail_open` even before that.
 */
export function untilReady(target: string | IdempotencyStore): Promise<void> {
  return eventually(async () => {
    if (typeof target === "string") assert.equal(await (await fetch(`http://${target}/readyz`)).text(), "ok\n");
    else
      assert.deepEqual(
        target.status().shards.filter(({ state }) => state !== "serving"),
        [],
      );
  });
}
