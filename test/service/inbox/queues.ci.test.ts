/** Queues whose events are not moving: how they show, and how an operator holds them or gets them going. */
import { expect, it } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { HOOK, type InboxLab, keys, ORDERS, onBothStores, openLab, POLL } from "./lab.ts";

/** A failed delivery is not retried during the test. */
const SLOW = { max_attempts: 0, backoff_base: "1d", backoff_cap: "1d" };

const queuesOf = async (lab: InboxLab) => (await lab.call("ListQueues", {})).queues;

async function warningsOf(lab: InboxLab): Promise<string[]> {
  const { warnings } = await lab.client().call("AdminService/GetServerInfo", {});
  return warnings.flatMap(({ code, message }) => (code.startsWith("INBOX_QUEUE") ? `${code}: ${message}` : []));
}

async function failed(lab: InboxLab, count: number) {
  const read = async () => (await lab.call("ListDeliveries", ORDERS)).deliveries.filter((one) => one.lastError !== "");
  await expect.poll(read, POLL).toHaveLength(count);
  return read();
}

it.each([
  ["removed", null],
  ["moved to another namespace", { namespace: "other" }],
])("the embedded store reports the events of a topic that was %s", async (_how, topic) => {
  const lab = await openLab({ target: SLOW });
  lab.respond = () => 503;
  await lab.enqueue("e1");
  await failed(lab, 1);
  await lab.restart({ topic });
  await expect
    .poll(() => warningsOf(lab), POLL)
    .toEqual([expect.stringMatching(/orders to a .*not in the settings.*503/)]);
  const metrics = await (await fetch(`http://${lab.sidecar().ops}/metrics`)).text();
  expect(metrics).toMatch(/^onceward_inbox_\w+\{.*not in the settings/m);
});

onBothStores("a queue", (open) => {
  it("shows a connection error everywhere, also after its target is renamed, until the name is restored", async () => {
    const lab = await open({ topic: null });
    // The port stays reserved, and a TLS handshake with it cannot succeed.
    await lab.restart({ target: { url: `https://${lab.address}/`, breaker_failures: 1, breaker_pause: "30s" } });
    const { eventId } = await lab.enqueue("e1", "s");
    const lastError = expect.stringMatching(/^cannot connect to the target: ./);
    expect(await failed(lab, 1)).toMatchObject([{ attempts: 0, lastError }]);
    const { targets } = await lab.call("GetEvent", { source: "orders", eventId });
    expect(targets).toMatchObject([{ record: { lastError } }]);
    await expect
      .poll(() => warningsOf(lab), POLL)
      .toEqual([
        expect.stringMatching(
          new RegExp(
            "^INBOX_QUEUE_STUCK: the queue orders to a in (namespace \\S+) .*last error: cannot connect" +
              ".*list orders --target a --\\1$",
          ),
        ),
      ]);

    await lab.restart({ topic: { targets: ["b"] } });
    await expect
      .poll(() => warningsOf(lab), POLL)
      .toEqual([expect.stringMatching(/^INBOX_QUEUE_NOT_CONFIGURED: the queue orders to a .*error: cannot connect/)]);
    expect(lab.logged).toContainEqual(expect.objectContaining({ code: "INBOX_QUEUE_NOT_CONFIGURED", ...ORDERS }));
    expect(await queuesOf(lab)).toMatchObject([{ configured: false, lastError }, { lastError: "" }]);

    await lab.restart({});
    await lab.settle();
    expect(lab.accepted.map(({ body, headers }) => `${body}@${headers["onceward-attempt"]}`)).toEqual(["e1@1"]);
    await expect.poll(() => warningsOf(lab), POLL).toEqual([]);
  });

  it("of a renamed topic is delivered once the old name is listed beside the new one", async () => {
    const lab = await open({ target: SLOW });
    lab.respond = () => 503;
    await lab.enqueue("e1");
    await failed(lab, 1);
    lab.respond = () => 200;
    await lab.restart({ topic: { name: "sales" } });
    await expect
      .poll(() => warningsOf(lab), POLL)
      .toEqual([expect.stringMatching(/orders to a .*not in the settings/)]);
    await lab.restart({ topic: { name: "sales" }, otherTopics: ["orders"] });
    await lab.call("Redrive", { ...ORDERS, state: "WAITING" });
    await lab.settle();
    expect(lab.bodies()).toEqual(["e1"]);
  });

  it("is held by a pause across a restart while its events keep arriving", async () => {
    const lab = await open({ topic: { targets: ["a", "b"] } });
    const request = { ...ORDERS, reason: "migration", actor: "operator" };
    expect(await lab.call("PauseQueue", request)).toEqual({ changed: true });
    await expect(lab.call("PauseQueue", { ...ORDERS, target: "c" })).rejects.toThrow("must be one of");
    await lab.restart();
    for (const key of keys(3)) await lab.enqueue(key, "s");
    await lab.settle({ waiting: 3 });
    await expect
      .poll(() => warningsOf(lab), POLL)
      .toEqual([
        expect.stringMatching(
          new RegExp(
            "^INBOX_QUEUE_PAUSED: the queue orders to a in (namespace \\S+) .*3 waiting" +
              ".*resume orders --target a --\\1 --reason resumed$",
          ),
        ),
      ]);
    expect([lab.bodies("a"), lab.bodies("b")]).toEqual([[], keys(3)]);
    expect(await queuesOf(lab)).toMatchObject([{ paused: true }, { paused: false }]);
    expect(await lab.call("ResumeQueue", request)).toEqual({ changed: true });
    await lab.settle();
    expect(lab.bodies("a")).toEqual(keys(3));
    const { entries } = await lab.client().call("AdminService/ListAudit", { namespace: lab.namespace });
    const done = entries.filter(({ outcome }) => outcome === "done").map(({ action, reason }) => `${action} ${reason}`);
    expect(done.sort()).toEqual(["pause migration", "resume migration"]);
  });

  it("sends waiting retries now: one event's, or all, even with an open breaker", async () => {
    const lab = await open({ target: { ...SLOW, breaker_failures: 3, breaker_pause: "1h", breaker_pause_max: "1h" } });
    lab.respond = () => 503;
    for (const stream of ["s", "t", "u"]) await lab.enqueue("same key", stream);
    await lab.enqueue("behind", "s");
    const [one] = await failed(lab, 3);
    await expect.poll(() => queuesOf(lab), POLL).toMatchObject([{ breakerOpen: true }]);
    lab.respond = () => 200;
    const request = { ...ORDERS, state: "WAITING" } as const;
    expect(await lab.call("Redrive", ORDERS)).toMatchObject({ count: 0 });
    expect(await lab.call("Redrive", { ...request, dryRun: true })).toMatchObject({ count: 3 });
    await expect(lab.call("Redrive", { ...ORDERS, state: "PARKED" })).rejects.toThrow("state");
    expect(await lab.call("Redrive", { ...request, eventId: one?.eventId })).toMatchObject({ count: 1 });
    await lab.settle({ waiting: one?.stream === "s" ? 2 : 3 });
    expect(await lab.call("Redrive", request)).toMatchObject({ count: 2 });
    await lab.settle();
    expect(lab.bodies().sort()).toEqual(["behind", "same key", "same key", "same key"]);
  });

  it("follows resolve --retry of a delivery that is backing off", async () => {
    const lab = await open({ target: SLOW });
    lab.respond = () => 503;
    await lab.enqueue("e1");
    const [delivery] = await failed(lab, 1);
    lab.respond = () => 200;
    await lab.client().call("AdminService/Resolve", { address: delivery?.address, resolution: "RETRY", reason: "up" });
    await lab.settle();
    expect(lab.bodies()).toEqual(["e1"]);
  });

  it("drops a failed event under order: newer once a newer one is queued, but not for a tie", async () => {
    const lab = await open({ topic: { order: "newer" }, target: SLOW });
    lab.respond = ({ body }) => (String(body).startsWith("poison") ? 500 : 200);
    await lab.enqueue("poison 1", "s", 1);
    const [first] = await failed(lab, 1);
    await lab.enqueue("tie", "s", 1);
    await sleep(100);
    await lab.settle({ waiting: 2 });
    await lab.call("PauseQueue", ORDERS);
    await lab.enqueue("poison 2", "s", 2);
    await lab.enqueue("v3", "s", 3);
    await lab.call("ResumeQueue", ORDERS);
    await lab.settle();
    expect(lab.bodies()).toEqual(["tie", "v3"]);
    expect(lab.logged.filter(({ msg }) => String(msg).startsWith("dropped a stale event"))).toHaveLength(2);
    const { record } = await lab.client().call("IdempotencyService/Get", { address: first?.address });
    expect(record).toMatchObject({ state: "FAILED", lastError: "the target returned 500" });
  });

  it("drops a failed webhook under order: newer", async () => {
    const lab = await open({
      webhook: { scheme: "github", stream: "json:/s", sequence: "json:/n", order: "newer" },
      target: SLOW,
    });
    lab.respond = ({ body }) => (JSON.parse(String(body)).n === 1 ? 500 : 200);
    await lab.post(sendNow("github", { s: "s", n: 1 }, "v1"));
    await expect.poll(() => lab.call("ListDeliveries", HOOK), POLL).toMatchObject({ deliveries: [{ attempts: 1 }] });
    for (const n of [2, 3]) await lab.post(sendNow("github", { s: "s", n }, `v${n}`));
    await lab.settle();
    expect(lab.bodies("hook").map((body) => JSON.parse(body).n)).toEqual([2, 3]);
  });
});
