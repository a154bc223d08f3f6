/** Both limits of the row cache: in the cache itself, and with a second sidecar that makes cached rows outdated. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { RowCache } from "../../../src/store/postgres/row-cache.ts";
import { openPostgres, type PostgresHarness } from "../../support/postgres-harness.ts";
import { subjectOf } from "../../support/subject.ts";

const GENERATION_ROWS = 4096;
const rowOf = (rev: number, bytes = 1) => ({ rev, data: Buffer.alloc(bytes, rev) });

describe("the row cache", () => {
  it("keeps a row of 2,048 bytes, and drops it while it is longer", () => {
    const cache = new RowCache();
    for (const [rev, bytes] of [2048, 2049, 2048].entries()) {
      cache.update("id", rowOf(rev, bytes));
      expect(cache.get("id")).toEqual(bytes === 2048 ? rowOf(rev, bytes) : undefined);
    }
  });

  it("keeps two generations of 4,096 rows, and never returns a replaced row from the older one", () => {
    const cache = new RowCache();
    const fill = (prefix: string, count: number) => {
      for (let n = 0; n < count; n++) cache.update(prefix + n, rowOf(1));
    };
    fill("old", GENERATION_ROWS);
    cache.update("old0", rowOf(2)); // starts the second generation
    cache.update("old1", rowOf(2, 2049));
    cache.refresh("old2", undefined);
    fill("young", GENERATION_ROWS - 1);
    const revisions = () => ["old0", "old1", "old2", "old3"].map((id) => cache.get(id)?.rev);
    expect(revisions()).toEqual([2, undefined, undefined, 1]);
    fill("third", 1);
    expect(revisions()).toEqual([2, undefined, undefined, undefined]);
  });
});

describe("two sidecars", () => {
  let harness: PostgresHarness;
  let other: IdempotencyStore;
  beforeAll(async () => {
    harness = await openPostgres();
    other = await harness.another();
  });
  afterAll(() => harness.close());

  const onBoth = () => {
    const here = subjectOf(harness);
    return { here, there: subjectOf({ ...harness, store: other }, here.at) };
  };

  it("keep each other's writes to a row that grows beyond the cache's limit and shrinks", async () => {
    const { here, there } = onBoth();
    const { token } = (await here.start()).record;
    for (const [index, bytes] of [100, 3000, 3000, 100, 100, 3000, 100, 100].entries()) {
      const [writer, reader] = index % 3 === 0 ? [there, here] : [here, there];
      const data = Buffer.alloc(bytes, index);
      await writer.checkpoint(token, { data });
      await reader.renew(token);
      await writer.renew(token);
      expect(await reader.read()).toMatchObject({ token, checkpoint: { data } });
    }
  });

  it("replay each other's results, whichever generation has the outdated row", async () => {
    const records = Array.from({ length: 2 * GENERATION_ROWS + 100 }, onBoth);
    const started = await Promise.all(
      records.map(async (record) => ({ ...record, token: (await record.here.start()).record.token })),
    );
    // Rows that have left the cache, and the first and last rows of both generations.
    const sample = started.filter((_, index) => [0, 99, GENERATION_ROWS - 1].includes(index % GENERATION_ROWS));
    expect(sample).toHaveLength(8);
    for (const { here, there, token } of sample) {
      await there.finish(token);
      expect([(await here.renew(token)).kind, (await here.begin()).kind]).toEqual(["finished", "replay"]);
    }
  });
});
