import { expect, it, type TestContext } from "vitest";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER } from "../../support/webhook-senders.ts";
import {
  event,
  eventually,
  type Lab,
  type LabOptions,
  onBothStores,
  openLab,
  openReceiver,
  PATH,
  QUICK,
  withClient,
} from "./lab.ts";

const ORDERED = { stream: "json:/s", sequence: "json:/n", order: "newer" };
const typed = (id: string, type: string, fields: object = {}) => event(id, fields, { "x-github-event": type });

/** A target `audit` that wants the types that start with `paid`. */
async function openFiltered(context: TestContext, store: string | undefined, options: LabOptions = {}) {
  const audit = await openReceiver(context);
  const settings = (events: readonly string[] | undefined, more: LabOptions = {}): LabOptions => ({
    ...options,
    ...more,
    webhook: { targets: ["audit"], ...options.webhook },
    targets: { audit: { ...QUICK, url: audit.url, sign: "none", events } },
  });
  const lab = await openLab(context, store, settings(["paid*"]));
  return { audit, settings, lab };
}

async function filteredAt(lab: Lab, key: string) {
  const { targets } = await withClient(lab, (call) =>
    call("InboxService/GetEvent", { namespace: lab.namespace, source: PATH, key }),
  );
  return Object.fromEntries(targets.map(({ target, filtered }) => [target, filtered]));
}

const replay = (lab: Lab) =>
  withClient(lab, (call) =>
    call("InboxService/Replay", { namespace: lab.namespace, source: PATH, target: "audit", reason: "test" }),
  );

onBothStores("a target's events filter", (store) => {
  it("leaves other types out of its queue, and shows them as filtered", async (context) => {
    const { lab, audit } = await openFiltered(context, store(), { webhook: { targets: ["upstream", "audit"] } });
    await lab.accept(typed("a", "paid.late"), typed("b", "unpaid"));
    await lab.settled();
    expect([audit.ids(), lab.upstream.ids().length]).toEqual([["a"], 2]);
    expect(await filteredAt(lab, "b")).toEqual({ audit: true, upstream: false });
    expect(lab.metrics("audit").deliveries).toMatchObject({ filtered: 1, delivered: 1 });
  });

  it("makes dead letters of events without a type, and filters them once type is corrected", async (context) => {
    const webhook = { scheme: "hmac", ...HMAC_SENDER };
    const { lab, audit, settings } = await openFiltered(context, store(), { webhook });
    await lab.accept(...["paid", "other"].map((kind) => sendNow("hmac", { id: kind, kind })));
    await lab.settled({ dead: 2 });
    const queue = { namespace: lab.namespace, source: PATH, target: "audit" };
    const { deliveries } = await withClient(lab, (call) => call("InboxService/ListDeliveries", queue));
    expect(deliveries).toMatchObject(Array(2).fill({ lastError: expect.stringMatching(/no type.*correct a webhook/) }));
    const redrive = () => withClient(lab, (call) => call("InboxService/Redrive", { ...queue, reason: "test" }));
    await redrive();
    await lab.settled({ dead: 2 });
    expect([audit.ids(), lab.metrics("audit").deliveries.dead]).toEqual([[], 4]);
    await lab.restart({ ...settings(["paid"]), webhook: { ...webhook, targets: ["audit"], type: "json:/kind" } });
    await redrive();
    await lab.settled();
    expect(audit.ids()).toEqual(["paid"]);
  });

  it.for([
    ["newer", { dead: 1 }, ["a1", "a3"]],
    ["next", { dead: 1, parked: 1 }, ["a1"]],
  ] as const)("drops no event beside one without a type under order: %s", async ([order, left, sent], context) => {
    const { lab, audit } = await openFiltered(context, store(), { webhook: { ...ORDERED, order } });
    await lab.accept(event("a2", { s: "a", n: 2 }));
    await lab.settled(order === "next" ? { parked: 1 } : { dead: 1 });
    await lab.accept(...[1, 3].map((n) => typed(`a${n}`, "paid", { s: "a", n })));
    await eventually(() => expect(audit.ids()).toEqual(sent));
    await lab.settled(left);
  });

  it("counts a filtered event once, however often it is sent", async (context) => {
    const { lab } = await openFiltered(context, store());
    await lab.accept(typed("a", "other"), typed("a", "other"));
    expect(lab.deps.inboxCounters.source(PATH).events).toMatchObject({ accepted: 1, duplicate: 1 });
    expect(lab.metrics("audit").deliveries.filtered).toBe(1);
  });

  it("keeps an event that no target wants outside the backlog, for a later replay", async (context) => {
    const webhook = { inbox: { backlog_bytes: "4KiB" } };
    const { lab, audit, settings } = await openFiltered(context, store(), { webhook });
    const large = typed("large", "other", { text: "x".repeat(300_000) });
    await lab.accept(large, large, typed("a", "other"));
    expect(lab.deps.inboxCounters.source(PATH).events).toMatchObject({ accepted: 2, duplicate: 1 });
    expect(await lab.status()).toMatchObject({ backlogBytes: 0, backlogEntries: 0 });
    expect([await filteredAt(lab, "a"), (await replay(lab)).count]).toEqual([{ audit: true }, 0]);
    await lab.reload(settings(undefined));
    await withClient(lab, (call) =>
      call("InboxService/Replay", {
        namespace: lab.namespace,
        source: PATH,
        target: "audit",
        key: "a",
        reason: "test",
      }),
    );
    await lab.settled();
    expect(audit.ids()).toEqual(["a"]);
    await lab.reload({ ...settings(undefined), webhook: { targets: ["audit"], inbox: { keep: "0s" } } });
    await eventually(async () => expect((await lab.status())?.keptBytes ?? 0).toBe(0));
    expect(
      await withClient(lab, (call) =>
        call("InboxService/GetEvent", { namespace: lab.namespace, source: PATH, key: "large" }),
      ),
    ).toMatchObject({ event: undefined });
  });

  it("leaves no gap under order: next", async (context) => {
    const { lab, audit } = await openFiltered(context, store(), { webhook: { ...ORDERED, order: "next" } });
    await lab.accept(...[4, 3, 2, 1].map((n) => typed(`a${n}`, n % 2 === 0 ? "paid" : "other", { s: "a", n })));
    await lab.settled();
    expect(audit.attempts()).toEqual(["a2@1", "a4@1"]);
    expect(await filteredAt(lab, "a3")).toEqual({ audit: true });
    const selection = { source: PATH, target: "audit", state: "DELIVERED" } as const;
    const { deliveries } = await withClient(lab, (call) =>
      call("InboxService/ListDeliveries", { namespace: lab.namespace, ...selection }),
    );
    expect(deliveries.map(({ key }) => key)).toEqual(["a2", "a4"]);
  });

  it("applies to waiting events without a stored type, and makes no older event stale", async (context) => {
    const webhook = { scheme: "hmac", ...HMAC_SENDER, id: "body" };
    const plain = await openFiltered(context, store(), { webhook });
    await plain.lab.restart(plain.settings(undefined, { isPaused: true }));
    await plain.lab.accept(...["paid", "other"].map((type) => sendNow("hmac", { id: type, type })));
    await plain.lab.restart(plain.settings(["paid"]));
    await plain.lab.settled();
    expect(plain.audit.ids()).toEqual(["paid"]);

    const { lab, audit, settings } = await openFiltered(context, store(), { webhook: ORDERED });
    await lab.restart(settings(undefined, { isPaused: true }));
    await lab.accept(typed("a0", "paid", { s: "a", n: 0 }), typed("a3", "other", { s: "a", n: 3 }));
    audit.respond = () => (audit.received.length === 1 ? 500 : 200);
    await lab.restart(settings(["paid"]));
    await lab.settled();
    await lab.accept(typed("a2", "other", { s: "a", n: 2 }), typed("a1", "paid", { s: "a", n: 1 }));
    await lab.settled();
    expect(audit.attempts()).toEqual(["a0@1", "a0@2", "a1@1"]);
  });
});

it.concurrent.for([
  ["standard", (type: string) => ({ type })],
  ["stripe", (type: string) => ({ type })],
  ["slack", (type: string) => ({ event: { type } })],
  ["paddle", (type: string) => ({ event_type: type })],
  ["shopify", () => ({})],
] as const)("finds the event type of %s", async ([scheme, fields], context) => {
  const { lab, audit } = await openFiltered(context, undefined, { webhook: { scheme } });
  for (const id of ["paid", "other"]) {
    const { body, headers } = sendNow(scheme, { id, event_id: id, ...fields(id) }, id);
    await lab.accept({ body, headers: { ...headers, ...(scheme === "shopify" && { "x-shopify-topic": id }) } });
  }
  await lab.settled();
  expect(audit.ids()).toEqual(["paid"]);
});

it.concurrent("sends an event without a type to upstream, and to a url that wants every type", async (context) => {
  const receiver = await openReceiver(context);
  const url = (name: string, events?: string[]) => ({ url: `${receiver.url}/${name}`, sign: "none", events });
  const targets = { upstream: { events: ["paid"] }, all: url("all"), star: url("star", ["*"]), few: url("few", ["a"]) };
  const lab = await openLab(context, undefined, { webhook: { targets: Object.keys(targets) }, targets });
  await lab.accept(event("untyped"));
  await lab.settled({ dead: 1 });
  expect(receiver.received.map(({ url }) => url).sort()).toEqual(["/in/all", "/in/star"]);
  expect(lab.upstream.ids()).toEqual(["untyped"]);
});

it.concurrent("filters a topic by its body's type, and sends it with a User-Agent", async (context) => {
  const { lab, audit, settings } = await openFiltered(context, undefined);
  const topics = [{ name: "orders", namespace: lab.namespace, targets: ["audit"] }];
  await lab.reload(settings(["paid"], { file: { topics } }));
  const bodies = { other: '{"id":"other","type":"other"}', text: '"id":"text"', paid: '{"id":"paid","type":"paid"}' };
  for (const [key, body] of Object.entries(bodies)) {
    const request = { topic: "orders", key, stream: "a", body };
    expect(
      await withClient(lab, (call) => call("InboxService/Enqueue", { namespace: lab.namespace, ...request })),
    ).toMatchObject({ outcome: "ACCEPTED" });
  }
  await eventually(() => expect(audit.ids()).toEqual(["paid"]));
  expect(lab.deps.inboxCounters.source("orders").queue("audit").deliveries).toMatchObject({ filtered: 1, dead: 1 });
  expect(audit.received[0]?.headers["user-agent"]).toMatch(/^onceward\/\d/);
});
