import { readFileSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../../../clients/typescript/src/index.ts";
import { TOKENS } from "../../../support/secured.ts";
import type { InboxLab, OpenLab } from "../lab.ts";
import { enqueueInTurn, metric, warningOf } from "./steps.ts";

function clientWith(lab: InboxLab, token: string) {
  const client = openOnceward({ address: lab.sidecar().listen, token, timeoutMs: 60_000 });
  onTestFinished(() => void client.close());
  return client;
}

/** These need access control. */
export function warningCases(open: OpenLab): void {
  it("hides dropped events from the callers of other namespaces", async () => {
    const lab = await open({ topic: { order: "next" } });
    await enqueueInTurn(lab, "old-1", "new-1");
    expect(await warningOf(lab.client(), "EVENTS_DROPPED")).toContain("orders");
    expect(await warningOf(clientWith(lab, TOKENS.observer), "EVENTS_DROPPED")).toBeUndefined();
  });

  it("reports a rejected settings file, in detail only to an operator of all namespaces", async () => {
    const lab = await open();
    const root = clientWith(lab, TOKENS.root);
    const failed = () => metric(lab, 'access_reload_failed.*"config"');
    const valid = readFileSync(lab.file, "utf8");
    expect(await failed()).toBe(0);
    writeFileSync(lab.file, valid.replace("http://", "http://user:hidden@"));
    await expect.poll(() => warningOf(root, "RELOAD_FAILED")).toMatch(/targets.a.url: must not contain a user name/);
    expect(await warningOf(lab.client(), "RELOAD_FAILED")).toMatch(
      /^ONCEWARD_CONFIG is invalid: see the sidecar's log/,
    );
    expect(JSON.stringify([await warningOf(root, "RELOAD_FAILED"), lab.logged])).not.toContain("hidden");
    expect([await failed(), (await fetch(`http://${lab.sidecar().ops}/readyz`)).status]).toEqual([1, 200]);
    writeFileSync(lab.file, valid);
    await expect.poll(failed).toBe(0);
    expect(await warningOf(root, "RELOAD_FAILED")).toBeUndefined();
  });

  it("reports a rejected first topic, and asks for a restart for a valid one", async () => {
    const lab = await open({ topic: null });
    const settings = JSON.parse(readFileSync(lab.file, "utf8"));
    const addTopic = (target: string) => {
      const topics = [{ name: "orders", namespace: lab.namespace, targets: [target] }];
      writeFileSync(lab.file, JSON.stringify({ ...settings, topics }));
    };
    const failed = () => metric(lab, 'access_reload_failed.*"config"');
    expect(await failed()).toBe(0);
    addTopic("unknown");
    await expect.poll(failed).toBe(1);
    addTopic("a");
    await expect.poll(failed).toBe(0);
    expect(lab.logged.map(({ msg }) => msg)).toContain("restart the sidecar to apply changes to: topics");
    await expect(lab.enqueue("first")).rejects.toThrow("is not configured");
  });
}
