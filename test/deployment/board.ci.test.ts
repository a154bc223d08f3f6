/** How sidecars write, renew and remove their notes, and what that costs. */
import { describe, expect, it, vi } from "vitest";
import { ANYONE } from "../../src/service/access/identity.ts";
import { digest } from "../../src/service/deployment/board.ts";
import { SIDECAR_INDEX } from "../../src/store/indexes/port.ts";
import { GUARD, joinFleet, settingsFile, topicWith } from "./fleet.ts";
import { indexes, MINUTE, named, nodes, pass, rows, SHORT, serving, simulateFleet } from "./simulation.ts";

simulateFleet();

describe("the notes", () => {
  async function callsOf({ link }: { link: { calls: number } }, work: () => Promise<unknown>) {
    const before = link.calls;
    await work();
    return link.calls - before;
  }
  const leave = (row: string) => indexes.add(SIDECAR_INDEX, 0, { row, replaces: row, same: row, rowsMax: 100_000 });

  it("cost one read per subject and one write while they are fresh, also for concurrent requests", async () => {
    const one = await serving(named("shop"));
    expect(await callsOf(one, () => Promise.all([one.checks.sidecars(ANYONE), one.checks.sidecars(ANYONE)]))).toBe(
      3 + 2,
    );
  });

  it("cost a fourth equal sidecar one write a minute, and no sweep", async () => {
    for (let n = 0; n < 3; n++) await serving();
    const fourth = await serving();
    expect(await callsOf(fourth, () => pass(MINUTE))).toBe(3);
    const fifth = await serving({}, "shop"); // it also renews the note of its own namespace
    expect(await callsOf(fifth, () => pass(MINUTE))).toBe(3 + 1);
  });

  it("are withdrawn only once from a namespace that is no longer in use", async () => {
    const one = await serving();
    vi.setSystemTime(Date.now() + 25 * 60 * MINUTE);
    await one.findings();
    expect(await callsOf(one, one.findings)).toBe(2 + 1);
  });

  it("are not exchanged again for news that the minute's comparison has covered", async () => {
    const one = await serving();
    await pass(MINUTE - 1500);
    one.begin("shop");
    await pass(500);
    expect(await callsOf(one, () => pass(1000))).toBe(0);
  });

  it("are not exchanged for a call that brings no news", async () => {
    const one = await serving();
    const call = () => {
      one.begin();
      one.checks.usage.noteBegin("default", false);
      one.checks.usage.noteAcquire();
      return pass(1000);
    };
    one.begin();
    expect(await callsOf(one, () => pass(1000))).toBe(0);
    expect(await callsOf(one, call)).toBeGreaterThan(0);
    expect(await callsOf(one, call)).toBe(0);
  });

  it("cover at most 100 namespaces, of which the first stay in use", async () => {
    const one = await serving(GUARD, "n0");
    for (let n = 1; n < 200; n++) one.begin(`n${n}`);
    await pass(1000);
    expect(await rows()).toHaveLength(100 + 2);
    one.checks.usage.noteBegin("n0", false);
    expect(one.checks.usage.omitsLapsePolicy("n0")).toBe(true);
  });

  it("are taken over before those of three killed authors expire", async () => {
    const authors = [await serving(SHORT), await serving(SHORT), await serving(SHORT)];
    await pass(40_000);
    const [one] = [await serving(), await serving(SHORT)];
    for (const author of authors) author.kill();
    for (let step = 0; step < 60; step++) expect(await pass(5000).then(one.findings)).toHaveLength(1);
  });

  it("are swept beyond a page of live ones", async () => {
    const note = { id: "", name: "", at: Date.now(), copy: 0, values: {}, unused: [] };
    for (let n = 0; n < 200; n++) await leave(`${"!".repeat(22)}${100 + n}${JSON.stringify(note)}`);
    await leave("#");
    await serving();
    await pass(MINUTE);
    expect(await rows()).not.toContain("#");
  });

  it("are swept even if the index is full", async () => {
    await leave("#");
    vi.spyOn(indexes, "add").mockResolvedValue(false);
    await serving();
    expect(await rows()).toEqual([]);
  });

  it("are removed by a stop during a comparison, which leaves no timer", async () => {
    const one = await serving();
    one.begin("shop");
    const comparing = expect(one.findings()).rejects.toThrow("stopping");
    await one.checks.close();
    await comparing;
    expect(await rows()).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });

  it("are removed after a write that is in flight at the stop", async () => {
    const one = await joinFleet(indexes);
    await pass(0);
    const add = indexes.add.bind(indexes);
    vi.spyOn(indexes, "add").mockImplementation((...args) =>
      new Promise((go) => setTimeout(go, 100)).then(() => add(...args)),
    );
    const comparing = one.findings();
    await pass(50);
    await Promise.all([one.checks.close(), comparing, pass(100)]);
    one.begin();
    expect(await rows()).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });
});

it("stores no password and no target's URL", async () => {
  await serving({
    ...nodes("user:hunter2@a"),
    ...settingsFile(topicWith({ mail: { url: "https://b.example/hunter2" } })),
  });
  expect((await rows()).join()).toContain("the target list of orders");
  expect((await rows()).join()).not.toMatch(/hunter2|b\.example/);
});

it.each(["{", "null", '{"at":1,"values":7}'])("ignores and deletes the malformed note %s", async (text) => {
  const row = `${digest("namespace default")}${digest("")}0${text}`;
  await indexes.add(SIDECAR_INDEX, 0, { row, replaces: row, same: row, rowsMax: 1 });
  expect(await (await serving()).findings()).toEqual([]);
  expect(await rows()).not.toContain(row);
});
