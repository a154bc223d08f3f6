import { expect, it } from "vitest";
import type { RedisServer } from "../support/redis-server.ts";
import { awkward, finish, flaws } from "./lab.ts";
import type { Office } from "./office.ts";
import type { User } from "./user.ts";

const namespace = "payments";
const POLL = { timeout: 60_000 };
const WARNING = "This list may be incomplete.";

const keysOf = (user: User) => () => user.page.locator("tbody td.main").allInnerTexts();

export function finishedCases({ lab, signIn, run }: Office): void {
  it("an observer filters the finished records, and follows one that was forgotten since", async () => {
    const at = (key: string, operation = "listed") => ({ namespace, operation, key });
    await finish(lab().call, [at("paid-1"), at("paid-2"), at("paid-3", "listed-other")]);
    await finish(lab().call, [at("returned-1")], { kind: "FAILED" });
    await lab().call("IdempotencyService/Begin", { address: at("running") });
    await lab().call("AdminService/Forget", { address: at("paid-2") });
    await lab().call("AdminService/ListNamespaces", { recount: true });
    const user = await signIn("observer", "records", { operation: "listed" });
    const keys = async () => (await keysOf(user)()).toSorted();
    await user.follow(/^Finished$/);
    await expect.poll(keys, POLL).toEqual(["paid-1", "paid-2", "returned-1"]);
    await user.sees(/The journal begins at .*UTC\+5:45/);
    expect(await user.page.getByRole("alert").count()).toBe(0);
    await user.choose("State", "Failed");
    await expect.poll(keys, POLL).toEqual(["returned-1"]);
    await user.choose("State", "Succeeded");
    await expect.poll(keys, POLL).toEqual(["paid-1", "paid-2"]);
    await user.type("Key contains", "ID-2");
    await user.press("Filter");
    await expect.poll(keys, POLL).toEqual(["paid-2"]);
    await user.follow("paid-2");
    await user.sees("It has expired, was forgotten, or never existed.");
  });

  it("an export has the CLI's bytes, and hostile keys stay text", async () => {
    const keys = [awkward("listed", 512), "=1+1", 'a,"b"\nc'];
    await finish(
      lab().call,
      keys.map((key) => ({ namespace, operation: "hostile", key })),
    );
    const user = await signIn("observer", "finished", { operation: "hostile" });
    await user.sees("<img src=x");
    expect(await user.page.getByRole("main").innerText()).not.toContain("\u202e");
    expect(await user.page.locator('main img, a:not([href^="#/"])').count()).toBe(0);
    expect(await flaws(user.page)).toEqual([]);
    const { stdout } = await run("onceward list -n payments -o hostile --state succeeded --state failed --csv");
    expect(stdout).toContain(",'=1+1,SUCCEEDED,COMPLETED,1,");
    expect(await user.download("Export CSV")).toEqual({ name: "finished-payments.csv", text: stdout });
    await user.follow("<img src=x");
    await user.sees("Timeline");
  });

  it("a period is applied in local time, and one with a hole is marked on the page and in the export", async () => {
    await finish(lab().call, [{ namespace, operation: "period", key: "today" }]);
    const user = await signIn("observer", "finished", { operation: "period" });
    const filter = async (label: string, time: string) => {
      await user.typeTime(`${label} (Asia/Katmandu)`, time);
      await user.press("Filter");
    };
    await filter("Finished after", "2020-01-01T05:45");
    await user.sees(WARNING);
    await user.sees(/The journal may lack outcomes until .*UTC\+5:45: /);
    expect(user.page.url()).toContain(`from=${encodeURIComponent("2020-01-01T00:00:00Z")}`);
    const { name, text } = await user.download("Export CSV");
    expect([name, text]).toEqual(["finished-payments-incomplete.csv", expect.stringContaining(",today,")]);
    await user.sees("The exported file may be incomplete");
    await filter("Finished before", "2021-01-01T00:00");
    await user.sees("Nothing in the journal matches");
    await user.sees(WARNING);
    await filter("Finished after", "2100-01-01T00:00");
    await user.sees("The period must end after it starts.");
    await filter("Finished before", "2101-01-01T00:00");
    await user.sees("Nothing in the journal matches");
    expect(await user.page.getByRole("alert").count()).toBe(0);
  });

  it("a namespace without a journal says how to start one", async () => {
    await finish(lab().call, [{ namespace: "plain", key: "unlisted" }]);
    const user = await signIn("observer", "finished", { ns: "plain" });
    await user.sees("This namespace has no journal: start one with ONCEWARD_JOURNAL=90d.");
    expect(await flaws(user.page)).toEqual([]);
  });

  it("a match behind an empty page of the API is found, and pages and the export have every row once", async () => {
    const at = (key: string) => ({ namespace: "large", operation: "payout", key });
    await finish(lab().call, [at("oldest")]);
    const keys = Array.from({ length: 10_600 }, (_, n) => `n-${n}`);
    await finish(lab().call, keys.map(at));
    const first = await lab().call("AdminService/ListOutcomes", { namespace: "large", keyContains: "oldest" });
    expect(first.outcomes).toEqual([]);
    const user = await signIn("observer", "finished", { ns: "large", key: "oldest" });
    await expect.poll(keysOf(user), POLL).toEqual(["oldest"]);
    await user.type("Key contains", "n-105");
    await user.press("Filter");
    const listed: string[] = [];
    for (const [rows, next] of [
      [50, "Next page"],
      [50, "Next page"],
      [11, "First page"],
    ] as const) {
      const unseen = async () => (await keysOf(user)()).filter((key) => !listed.includes(key));
      await expect.poll(unseen, POLL).toHaveLength(rows);
      listed.push(...(await unseen()));
      await user.follow(next);
    }
    expect(listed.toSorted()).toEqual(keys.filter((key) => key.includes("n-105")).toSorted());
    await user.type("Key contains", "");
    await user.press("Filter");
    await expect.poll(async () => (await keysOf(user)()).length, POLL).toBe(50);
    await expect.poll(() => user.page.url(), POLL).not.toContain("key=");
    const rows = (await user.download("Export CSV")).text.trim().split("\r\n").slice(1);
    expect(rows.map((row) => row.split(",")[3]).toSorted()).toEqual([...keys, "oldest"].toSorted());
  });
}

/** These empty a shard, so they run last. */
export function lossCases({ lab, signIn }: Office, shards: () => readonly RedisServer[]): void {
  it("a list without a period is marked after a shard has lost its data", async () => {
    await shards()[1]?.restartEmpty();
    await expect.poll(async () => (await lab().call("AdminService/AcceptLoss", {})).shards, POLL).toHaveLength(1);
    const reasons = async () =>
      (await lab().call("AdminService/ListOutcomes", { namespace })).holes.map(({ reason }) => reason);
    await expect.poll(reasons, POLL).toContain("LOST");
    const user = await signIn("observer", "finished");
    await user.sees(WARNING);
    await user.sees("the store may have lost writes");
    expect((await user.download("Export CSV")).name).toBe("finished-payments-incomplete.csv");
  });
}
