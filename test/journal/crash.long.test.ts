/** Holes after a sidecar is killed. The cases wait for its watch to expire. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { WATCH_LIFE_MS } from "../../src/service/journal/old-sidecars.ts";
import { POLL, readySidecar } from "../copy/lab.ts";
import { killAll, startReadyProcess } from "../support/sidecar.ts";
import { ALL_STORES, covers, JOURNAL, pay, reasonsIn, SHARED_STORES, STORES, started } from "./lab.ts";
import { readJournal } from "./read.ts";
import { released } from "./released.ts";

const SLOW = { timeout: 240_000 };

afterEach(killAll);

async function paying(store: string) {
  const process = await startReadyProcess({ ONCEWARD_STORE: store, ...JOURNAL });
  const client = openOnceward({ address: process.ready.listen, timeoutMs: POLL.timeout });
  onTestFinished(() => client.close());
  const caller = { call: client.call.bind(client) };
  const finishedAfterMs = await started(caller);
  await pay(caller, `paid at ${Date.now()}`);
  return { process, caller, finishedAfterMs };
}

describe.each(ALL_STORES)("after a crash on the store %s", SLOW, (name) => {
  it("a restart leaves no hole, and a short rollback to the latest release does", async () => {
    const store = await STORES[name]();
    const { process, finishedAfterMs } = await paying(store);
    process.signal("SIGKILL");
    await process.exited;
    const restarted = await paying(store);
    expect(await reasonsIn(restarted.caller, { finishedAfterMs })).toEqual([]);
    restarted.process.signal("SIGKILL");
    await restarted.process.exited;
    const old = await released(store);
    await pay(old, "without a row");
    const paidAt = Date.now();
    await sleep(WATCH_LIFE_MS);
    await pay(old, "later");
    await old.stop();
    const sidecar = await readySidecar(store, JOURNAL);
    await pay(sidecar, "retried at once");
    if (name !== "embedded") await readySidecar(store, JOURNAL);
    expect(await reasonsIn(sidecar, { finishedAfterMs })).toEqual(["NOT_WRITTEN"]);
    expect(covers((await readJournal(sidecar)).holes, "NOT_WRITTEN", paidAt)).toBe(true);
  });
});

it.each(SHARED_STORES)(
  "the hole of a sidecar that was only stalled is withdrawn on the store %s",
  SLOW,
  async (name) => {
    const store = await STORES[name]();
    const { process, finishedAfterMs } = await paying(store);
    process.signal("SIGSTOP");
    await sleep(WATCH_LIFE_MS);
    // It stands for a call that the stalled sidecar serves before it renews its watch.
    const old = await released(store);
    await pay(old, "after the stall", { namespace: "other" });
    await old.stop();
    const sidecar = await readySidecar(store, JOURNAL);
    await pay(sidecar, "second");
    expect(await reasonsIn(sidecar, { finishedAfterMs })).toEqual(["NOT_WRITTEN"]);
    process.signal("SIGCONT");
    await expect.poll(() => reasonsIn(sidecar, { finishedAfterMs }), POLL).toEqual([]);
  },
);
