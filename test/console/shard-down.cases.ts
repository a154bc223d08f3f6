import { expect, it, onTestFinished } from "vitest";
import type { RedisServer } from "../support/redis-server.ts";
import { hold, resolveWithText, type Scene, visit } from "./misleading.cases.ts";

const POLL = { timeout: 60_000 };

export function shardDownCases(scene: Scene, shard: () => RedisServer): void {
  it("gets no partial sheet or comparison while a shard is down, and can resolve a record of another", async () => {
    const { user, lab } = scene();
    const keys = Array.from({ length: 20 }, (_, n) => `down-${n}`);
    await hold(lab, "result", keys);
    await visit(user, "records", { operation: "result" });
    await user.sees("down-0");
    const states = async () =>
      (await lab.call("AdminService/GetServerInfo", {})).topology?.shards.map(({ state }) => state);
    await shard().stop();
    onTestFinished(async () => {
      await shard().restart();
      await expect.poll(states, POLL).toEqual(Array(3).fill("SERVING"));
    });
    await expect.poll(states, POLL).toContain("UNAVAILABLE");
    await user.press("Export CSV");
    await user.sees("The export failed");

    await user.open("Health");
    await user.sees("Unavailable", user.page.getByRole("table", { name: "Shards" }));
    expect(await user.page.getByRole("main").innerText()).not.toContain("The store is serving");

    await visit(user, "reconcile", { operation: "result" });
    await user.chooseFiles({ "down.csv": Buffer.from(`Reference,Status\n${keys.join(",Paid\n")},Paid\n`) });
    await user.sees(/shard s1/i, user.page.locator(".card + [role=alert]"));
    expect(await user.page.getByRole("button", { name: /^Apply to/ }).count()).toBe(0);

    // The client library would retry until its timeout.
    const read = (key: string) =>
      user.page.request.post(`${lab.url}onceward.v1.IdempotencyService/Get`, {
        data: { address: { namespace: "payments", operation: "result", key } },
      });
    const reads = await Promise.all(keys.map(read));
    const keyWith = (status: number) => keys[reads.findIndex((one) => one.status() === status)] ?? "";
    await resolveWithText(user, lab, keyWith(200));
    await visit(user, "record", { operation: "result", key: keyWith(503) });
    await user.sees(/shard s1/i, user.page.locator("h1 ~ * [role=alert], .page-head ~ [role=alert]"));
    expect(await user.page.getByText("There is no such record").count()).toBe(0);
  });
}
