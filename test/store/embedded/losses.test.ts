import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { LOSSES_KEY } from "../../../src/store/embedded/keys.ts";
import { HOUR, MINUTE } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { type Subject, subjectOf } from "../../support/subject.ts";

// The store lists the periods in which it may have lost data. A Complete whose token was issued in such a period
// "restores" the missing record: its result is stored although the attempt is unknown.

describe("the embedded store's list of data losses", () => {
  let directory: string;
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "onceward-losses-"));
    harness = await openEmbedded({ directory, retentionMax: HOUR });
  });
  afterEach(async () => {
    await harness.close();
    await rm(directory, { recursive: true, force: true });
  });

  async function restart(): Promise<void> {
    const fromUs = harness.nowUs();
    await harness.close();
    harness = await openEmbedded({ directory, fromUs, retentionMax: HOUR });
  }

  /** The same address on the store that is open now. */
  const again = (subject: Subject) => subjectOf(harness, subject.at);

  it("is empty for a new store", () => {
    expect(harness.store.status()).toMatchObject({ gaps: [], warnings: [] });
  });

  it("survives a restart, and completions still restore lost records", async () => {
    await harness.advance(MINUTE);
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    await harness.lose(subject.at);
    await harness.noticeLoss(record.createdAt);
    const status = harness.store.status();
    expect(status.gaps).toEqual([{ shard: "main", from: record.createdAt, to: record.createdAt }]);
    expect(status.warnings).toEqual([
      { code: "DATA_LOST", message: "shard main: a test took it", since: record.createdAt },
    ]);
    await restart();
    expect(harness.store.status()).toEqual(status);
    expect(await again(subject).finish(record.token)).toMatchObject({ restored: true });
  });

  it("does not let a token that was issued after a restart restore a record", async () => {
    await harness.noticeLoss(0);
    await restart(); // at the same clock time
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    expect(await subjectOf(harness).complete(record.token)).toEqual({ kind: "not_found" });
  });

  it("keeps each loss for the longest configured retention, and then drops it", async () => {
    await harness.noticeLoss(0);
    await harness.advance(HOUR);
    expect(harness.store.status().gaps).toHaveLength(1);
    await harness.advance(1);
    expect(harness.store.status()).toMatchObject({ gaps: [], warnings: [] });
    await harness.noticeLoss(harness.nowUs() / 1000);
    expect(JSON.parse(String(harness.database().read(LOSSES_KEY)))).toHaveLength(1);
  });

  it("lets a new, empty store restore a record whose attempt began in a deleted store", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    await harness.close();
    await rm(directory, { recursive: true });
    harness = await openEmbedded({ directory, fromUs: harness.nowUs() + 1000 });
    expect(await again(subject).finish(record.token)).toMatchObject({ restored: true });
    expect(harness.store.status()).toMatchObject({ gaps: [], warnings: [] });
  });

  it("counts as empty if it is corrupt, and the store still serves", async () => {
    await harness.tamper([{ key: LOSSES_KEY, value: Buffer.from('{"from":1') }]);
    await restart();
    expect(harness.store.status()).toMatchObject({ serving: true, gaps: [] });
    await harness.noticeLoss(0);
    expect(harness.store.status().gaps).toHaveLength(1);
  });
});
