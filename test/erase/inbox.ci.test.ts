import { describe, expect, it } from "vitest";
import { eraseAllPages } from "../../src/reconcile/erase.ts";
import { onceward } from "../cli/process.ts";
import { HOOK, type InboxLab, keys, ORDERS, onBothStores, openLab } from "../service/inbox/lab.ts";
import { WHO } from "../support/operator.ts";
import { sendNow } from "../support/webhook-lab.ts";

function erase(lab: InboxLab, place: object) {
  const address = { namespace: lab.namespace, ...place };
  return eraseAllPages((pageToken) => lab.client().call("AdminService/Erase", { address, ...WHO, pageToken }));
}

onBothStores("Erase", (open) => {
  it("removes the target's response bodies, and keeps the times of the attempts", async () => {
    const lab = await open({ target: { max_attempts: 3 } });
    const statuses = [422, 500, 200];
    lab.respond = () => statuses.shift() ?? 200;
    lab.responseBody = () => "private";
    await lab.enqueue("e1");
    await lab.settle();
    const show = () => lab.call("GetEvent", { source: "orders", key: "e1" });
    const before = (await show()).targets[0]?.lastAttempts ?? [];
    expect(before.map(({ response }) => response)).toEqual(["private", "private", "private"]);
    expect((await erase(lab, { operation: "orders", key: "e1" })).outcome).toBe("ERASED");
    const [after] = (await show()).targets;
    expect(after?.lastAttempts).toEqual(before.map((one) => ({ ...one, status: 0, response: "", error: "" })));
    const record = await lab.client().call("IdempotencyService/Get", { address: after?.record?.address });
    expect(JSON.stringify(record)).not.toContain("private");
  });
});

describe("Erase of an inbox event", () => {
  it("waits for every target, and then erases the errors of all deliveries and replay runs", async () => {
    const lab = await openLab({ topic: { targets: ["a", "b"] } });
    const address = { operation: "orders#b", stream: "#b orders s", key: "e1" };
    lab.respond = ({ target }) => (target === "a" ? 500 : 200);
    await Promise.all([lab.enqueue("e1", "s"), lab.enqueue("e1", "other")]);
    await lab.settle({ dead: 2 });
    expect(await erase(lab, address)).toMatchObject({ outcome: "UNDELIVERED", records: [], eventIds: [] });
    await lab.call("Discard", ORDERS);
    await lab.call("Replay", { ...ORDERS, target: "b", stream: "s", run: "again" });
    await lab.settle();
    const { records } = await erase(lab, address);
    expect(records.map(({ operation }) => operation).sort()).toEqual(["orders#a", "orders#b", "orders#b#again"]);
    const show = (stream: string) => lab.call("GetEvent", { source: "orders", key: "e1", stream });
    expect(await show("s")).toMatchObject({
      event: { erased: true, headers: [], payloadError: "" },
      targets: [{ record: { state: "FAILED", lastError: "" } }, { record: { state: "SUCCEEDED" } }],
      body: "",
    });
    expect(await show("other")).toMatchObject({ event: { erased: false }, body: "e1" });
    expect((await lab.call("Replay", { ...ORDERS, run: "third", dryRun: true })).count).toBe(1);
    const { entries } = await lab
      .client()
      .call("AdminService/ListAudit", { namespace: lab.namespace, action: "erase" });
    const done = { ...WHO, ...address, outcome: "done", details: { events: "1", records: "3" } };
    expect(entries).toMatchObject([done, { outcome: "requested" }]);
  });

  it("finds every subscription's copy of a webhook among several pages of events", async () => {
    const lab = await openLab({ topic: null, webhook: { scheme: "stripe" } });
    const event = (version: string) => sendNow("stripe", { id: "evt_1", api_version: version });
    for (const version of ["2024", "2025"]) {
      await lab.post(event(version));
      await lab.settle();
      for (let n = 0; n < (version === "2024" ? 20 : 0); n++) {
        await Promise.all(keys(50, `other-${n}-`).map((id) => lab.post(sendNow("stripe", { id }))));
      }
    }
    const erased = await erase(lab, { operation: "/hook", key: "evt_1" });
    expect([erased.outcome, erased.eventIds.length, erased.records.length]).toEqual(["ERASED", 2, 2]);
    expect((await erase(lab, { operation: "/hook", key: "evt_2" })).outcome).toBe("NOT_FOUND");
  }, 120_000);

  it("works after discard and forget, and a redelivered webhook is neither stored nor delivered", async () => {
    const lab = await openLab({ topic: null, webhook: { scheme: "stripe" } });
    const post = () => lab.post(sendNow("stripe", { id: "evt_1", email: "secret" }));
    const run = (...args: string[]) => onceward([...args, "-n", lab.namespace, "--address", lab.sidecar().listen]);
    const command = ["erase", "evt_1", "-o", "/hook", "--reason", "request 7"];
    lab.respond = () => 500;
    await post();
    await lab.settle({ dead: 1 });
    expect(await run(...command)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("inbox discard --key KEY --state"),
    });
    await lab.call("Discard", { ...HOOK, key: "evt_1" });
    const address = { namespace: lab.namespace, operation: "/hook", key: "evt_1" };
    await lab.client().call("AdminService/Forget", { address });
    expect(await run(...command)).toMatchObject({ code: 0, stdout: expect.stringMatching(/^ERASED/) });
    lab.respond = () => 200;
    expect(await post()).toBe(200);
    await lab.settle();
    expect(lab.accepted).toEqual([]);
    const [shown, found] = await Promise.all([run("inbox", "show", "/hook", "evt_1"), run("find", "evt_1")]);
    for (const { stdout } of [shown, found]) expect(stdout).toMatch(/^body +erased/m);
    expect(shown.stdout + JSON.stringify(lab.logged)).not.toContain("secret");
  }, 120_000);
});
