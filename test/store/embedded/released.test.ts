import { cpSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { addressOf } from "../../contract/lives.ts";
import { RELEASES } from "../../contract/releases.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { plain } from "../../support/plain.ts";
import { freshFolder } from "../../support/sidecar.ts";

// Each release has a data directory, and `stored.answers` has that release's own responses for the records in it.
describe.each(RELEASES)("a directory written by $version", ({ folder, stored }) => {
  const { path: directory, remove } = freshFolder();
  let harness: EmbeddedHarness | undefined;
  beforeAll(async () => {
    cpSync(join(folder, "embedded"), directory, { recursive: true });
    harness = await openEmbedded({ directory, fromUs: stored.nowUs });
  });
  afterAll(async () => {
    await harness?.close();
    remove();
  });

  it.each(Object.keys(stored.tokens))("returns the stored record unchanged: %s", async (name) => {
    const seen = await harness?.store.get(addressOf(name));
    if (seen?.kind !== "found") return expect(stored.answers).toMatchObject({ records: { [name]: { found: false } } });
    const { address, attempts, owner, lastError, traceparent, duplicates, token, ...rest } = seen.record;
    const fields = { address, attempts, owner, lastError, traceparent, duplicates: String(duplicates) };
    const result = "result" in rest ? { body: plain(rest.result?.body ?? Buffer.alloc(0)) } : null;
    expect(stored.answers).toMatchObject({ records: { [name]: { record: { ...fields, result } } } });
    expect(String(token)).toBe(stored.tokens[name]);
  });
});
