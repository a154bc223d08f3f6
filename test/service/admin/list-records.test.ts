import { describe, expect, it } from "vitest";
import { listRecords } from "../../../src/service/admin/list-records.ts";
import { address, beginCommand, checkpointCommand } from "../../support/commands.ts";
import { interposed } from "../../support/interposed.ts";
import { openReference } from "../../support/reference-store.ts";
import { caller, received, serviceOver } from "../../support/service.ts";

const RECORDS = 1000;

/** A service over that many unfinished records, and what its store has been asked for since, page by page. */
async function filled(data: Buffer) {
  const asked: number[] = [];
  const { store } = await openReference();
  for (let n = 0; n < RECORDS; n++) {
    const at = address({ key: `order-${n}` });
    const begun = await store.begin(at, beginCommand());
    if (begun.kind !== "started") throw new Error(begun.kind);
    if (data.length > 0) await store.checkpoint(at, checkpointCommand(begun.record.token, { data }));
  }
  const watched = interposed(store, async (call, [query]) => {
    if (call === "list") asked.push((query as { readonly limit: number }).limit);
  });
  return { deps: serviceOver(watched), asked };
}

function pageOf(deps: Awaited<ReturnType<typeof filled>>["deps"], cursor = "") {
  const asked = { namespace: address().namespace, pageSize: RECORDS, pageToken: cursor };
  return listRecords(deps, received("AdminService", "ListRecords", asked), caller());
}

describe("a page of unfinished records", () => {
  it("is read once from the store, in a few steps", async () => {
    const { deps, asked } = await filled(Buffer.alloc(0));
    const { records = [], nextPageToken: next = "" } = await pageOf(deps);
    expect(records).toHaveLength(RECORDS);
    expect(next).toBe("");
    expect(asked).toEqual(Array(10).fill(100));
  });

  it("holds what fits into a message where checkpoints are long, and the others follow", async () => {
    const { deps } = await filled(Buffer.alloc(60 * 1024));
    const sizes: number[] = [];
    let cursor = "";
    do {
      const { records = [], nextPageToken: next = "" } = await pageOf(deps, cursor);
      sizes.push(records.length);
      cursor = next;
    } while (cursor !== "");
    expect(Math.max(...sizes)).toBeLessThan(70);
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBe(RECORDS);
  });
});
