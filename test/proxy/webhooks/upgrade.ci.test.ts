/** Events that a released sidecar recorded, redelivered to this build on the same store. */
import { describe, expect, it, type TestContext } from "vitest";
import { openSnapshot, unpackSnapshot } from "../../contract/snapshots.ts";
import { shiftWallClock } from "../../support/wall-clock.ts";
import { openWebhookLab, sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER, type Sent } from "../../support/webhook-senders.ts";
import { openLab } from "../inbox/lab.ts";
import { DEEP, FORM, fromGitHub, fromStandard, fromStripe, gitHubTarget, issueAt } from "./libraries.ts";

const ORDERED = { scheme: "stripe", stream: "json:/order", sequence: "json:/n", order: "newer", wait: "0s" };
const ISSUES = { scheme: "github", stream: "json:/issue/id", sequence: "json:/issue/updated_at", order: "newer" };
const NAMESPACES = { inherited: {}, default: { namespace: "default" }, explicit: { namespace: "hooks" } };

/** Every webhook once for each way to get its namespace. The recorded sidecar had the same ones, without `events`. */
function webhooks() {
  const entries = {
    stripe: { scheme: "stripe" },
    slack: { scheme: "slack" },
    standard: { scheme: "standard" },
    newer: ORDERED,
    next: { ...ORDERED, order: "next" },
    github: ISSUES,
    events: { ...ISSUES, events: ["issues"] },
  };
  return Object.entries(NAMESPACES).flatMap(([prefix, namespace]) =>
    Object.entries(entries).map(([name, entry]) => ({
      path: `/${prefix}/${name}`,
      secrets: `env:${entry.scheme}`,
      ...entry,
      ...namespace,
    })),
  );
}

const numbered = (n: number, id = `evt_${n}`) => fromStripe({ id, api_version: "2024-06-20", order: 1, n });
/** The recorded sidecar delivered each of these, and failed to deliver `evt_failed`. */
const RECORDED: readonly (readonly [what: string, path: string, send: () => Sent | Promise<Sent>])[] = [
  ["a Stripe event with an API version", "stripe", () => numbered(1)],
  ["a Slack app's event", "slack", () => sendNow("slack", { event_id: "Ev1", api_app_id: "A1" })],
  ["a standard event", "standard", () => fromStandard("msg_1", { a: 1 })],
  ["an event under order: newer", "newer", () => numbered(5)],
  ["an event under order: next", "next", () => numbered(1)],
  ["a GitHub App's event", "github", () => fromGitHub("app", issueAt(1, 1), gitHubTarget("integration", "1"))],
  ["a form", "github", () => fromGitHub("form", issueAt(2, 1), FORM)],
  ["a body with a byte order mark", "github", () => fromGitHub("bom", `\ufeff${JSON.stringify(issueAt(3, 1))}`)],
  ["a deeply nested body", "github", () => fromGitHub("deep", `{"issue":{"id":4,"updated_at":1},"data":${DEEP}}`)],
  ["a type that events now lists", "events", () => fromGitHub("issue", issueAt(1, 1))],
  [
    "a type that events now omits",
    "events",
    () => fromGitHub("comment", issueAt(1, 2), { "x-github-event": "issue_comment" }),
  ],
];

const CASES = (["embedded", "redis"] as const).flatMap((kind) =>
  Object.keys(NAMESPACES).map((prefix) => ({ kind, prefix })),
);

async function openUpgraded(context: TestContext, { kind, prefix }: (typeof CASES)[number], isMerged = false) {
  const { openStore } = await openSnapshot(context, { version: "0.1.0-b3cb2b8", name: "webhooks", kind, isMerged });
  const lab = await openLab(context, undefined, { openStore, file: { webhooks: webhooks(), http_namespace: "shop" } });
  const post = async (path: string, sent: Sent | Promise<Sent>) => lab.post(await sent, `/${prefix}/${path}`);
  /** Each result is `attempt N` if the service received the delivery, otherwise the status. */
  async function deliverAll(path: string, ...deliveries: readonly (Sent | Promise<Sent>)[]) {
    const results = [];
    for (const sent of deliveries) {
      const { status } = await post(path, sent);
      const received = lab.upstream.received.pop();
      results.push(received ? `attempt ${received.headers["onceward-attempt"]}` : status);
    }
    return results;
  }
  return { post, deliverAll };
}

describe.for(CASES)("after an upgrade from b3cb2b8 on the $kind store, with the $prefix namespace", (one) => {
  it("each delivered event is still a duplicate, and a reused id is still rejected", async (context) => {
    const { post, deliverAll } = await openUpgraded(context, one);
    for (const [what, path, send] of RECORDED) {
      expect(await post(path, send()), what).toMatchObject({
        status: 200,
        text: "This event was already delivered.\n",
      });
    }
    expect(await deliverAll("standard", fromStandard("msg_1", { a: 2 }))).toEqual([422]);
  });

  it("a failed event is delivered as its second attempt, and streams continue at their position", async (context) => {
    const { deliverAll } = await openUpgraded(context, one);
    const failed = numbered(1, "evt_failed");
    expect(await deliverAll("stripe", failed, failed)).toEqual(["attempt 2", 200]);
    const newer = await deliverAll("newer", numbered(4), numbered(5, "evt_tie"), numbered(9));
    expect(newer).toEqual([200, "attempt 1", "attempt 1"]);
    expect(await deliverAll("next", numbered(3), numbered(2), numbered(3))).toEqual([503, "attempt 1", "attempt 1"]);
  });
});

it("an event of b3cb2b8 is a duplicate directly after a merge into a new store that is served", async (context) => {
  const { post } = await openUpgraded(context, { ...CASES[0]!, kind: "redis" }, true);
  const [, path, send] = RECORDED[0]!;
  expect(await post(path, send())).toMatchObject({ status: 200, text: "This event was already delivered.\n" });
});

it("deduplicates the hmac events that 0.2.0 recorded without their type", async ({ onTestFinished }) => {
  const { settings, aheadMs, remove } = unpackSnapshot("0.2.0-cbf7019", "webhooks");
  onTestFinished(remove);
  shiftWallClock()(aheadMs);
  const entry = { scheme: "hmac", ...HMAC_SENDER };
  const entries = [
    { ...entry, path: "/direct" },
    { ...entry, path: "/inbox", targets: ["upstream"] },
  ];
  const lab = await openWebhookLab(entries, { settings: { store: settings.ONCEWARD_STORE } });
  for (const { path } of entries) await lab.deliver(path, sendNow("hmac", { id: 1, type: "paid" }));
  const counts = [await lab.counts("/direct"), await lab.counts("/inbox")];
  await lab.stop();
  expect(counts).toEqual([{ duplicate: 1 }, { duplicate: 1 }]);
  expect(lab.received).toEqual([]);
});
