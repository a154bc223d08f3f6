/** Whose setting the store has while replicas differ. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { systemClock } from "../../src/base/clock.ts";
import { epochMs } from "../../src/base/units.ts";
import { RENEW_MS } from "../../src/service/deployment/board.ts";
import { POLL, readySidecar } from "../copy/lab.ts";
import { JOURNAL, keysIn, pay, published, reasonsIn, STORES, type StoreName } from "./lab.ts";

/** Every sidecar has read the store's setting after this time, ms. */
const READ_MS = 3500;

export function settingCases(...names: readonly StoreName[]): void {
  describe.each(names)("two replicas with different settings on the store %s", { timeout: 180_000 }, (name) => {
    it("follow the one that started last until it stops, and then the other publishes its own again", async () => {
      const store = await STORES[name]();
      const withJournal = (journal: string) => readySidecar(store, {}, { namespaces: { default: { journal } } });
      const first = await withJournal("90d");
      await published(first);
      const last = await withJournal("off");
      await expect.poll(() => reasonsIn(first), POLL).toEqual(["NOT_STARTED", "OFF"]);
      const warnings = async () => (await last.call("AdminService/GetServerInfo", { listSidecars: true })).warnings;
      await expect.poll(async () => JSON.stringify(await warnings()), POLL).toMatch(/journal.*90d/);
      // A younger setting is never replaced, because the note of its sidecar may still be missing.
      const clock = vi.spyOn(systemClock, "now").mockImplementation(() => epochMs(Date.now() + RENEW_MS));
      onTestFinished(() => clock.mockRestore());
      await expect.poll(Date.now, POLL).toBeGreaterThan(Date.now() + READ_MS);
      await pay(first, "while off");
      await last.stop();
      await published(first);
      await pay(first, "afterwards");
      expect(await keysIn(first)).toEqual(["afterwards"]);
      expect(await reasonsIn(first)).toEqual(["NOT_STARTED", "OFF"]);
    });

    it.each([
      ["its namespace", {}, { namespaces: { payouts: { journal: "90d" } } }],
      ["all namespaces", JOURNAL, {}],
    ])(
      "keep the rows of an idle sidecar with a setting for %s, against a shorter one for all",
      async (_, env, file) => {
        const store = await STORES[name]();
        const payouts = { namespace: "payouts" };
        const before = await readySidecar(store, env, file);
        await pay(before, "ours", payouts);
        await published(before, "payouts");
        await before.stop();
        const owner = await readySidecar(store, env, file);
        await owner.call("AdminService/GetServerInfo", { listSidecars: true });
        const clock = vi.spyOn(systemClock, "now").mockImplementation(() => epochMs(Date.now() + RENEW_MS));
        onTestFinished(() => clock.mockRestore());
        const stray = await readySidecar(store, { ONCEWARD_JOURNAL: "off" });
        await pay(stray, "theirs", payouts);
        await expect.poll(Date.now, POLL).toBeGreaterThan(Date.now() + READ_MS);
        await pay(stray, "later", payouts);
        expect(await keysIn(owner, payouts)).toEqual(["later", "theirs", "ours"]);
        // The last old replica of a rollout stops.
        await owner.stop();
        await expect.poll(() => reasonsIn(stray, payouts), POLL).toContain("OFF");
      },
    );
  });
}
