/** Events that a released sidecar recorded, redelivered to this build on the same store. */
import { beforeAll, describe, expect, it } from "vitest";
import { RELEASES } from "../../contract/releases.ts";
import { treeOf } from "../../contract/tree.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { deliverAll, openWebhookLab, sendNow, type WebhookLab } from "../../support/webhook-lab.ts";
import { HMAC_SENDER, type Sent } from "../../support/webhook-senders.ts";
import { eventually } from "../inbox/lab.ts";
import { DEEP, FORM, fromGitHub, fromStandard, fromStripe, gitHubTarget, issueAt } from "./libraries.ts";

const release = RELEASES.find(({ commit }) => commit.startsWith("b3cb2b8"));
const tree = release && treeOf(release);

const ORDERED = { scheme: "stripe", stream: "json:/order", sequence: "json:/n", wait: "0s" };
const ISSUES = { scheme: "github", stream: "json:/issue/id", sequence: "json:/issue/updated_at" };
const NAMESPACES = { inherited: {}, default: { namespace: "default" }, explicit: { namespace: "hooks" } };

/** Every webhook once for each way to get its namespace. */
function webhooks(added: object = {}) {
  const entries = {
    stripe: { scheme: "stripe" },
    slack: { scheme: "slack" },
    standard: { scheme: "standard" },
    newer: ORDERED,
    next: { ...ORDERED, order: "next" },
    github: ISSUES,
    events: { ...ISSUES, ...added },
  };
  return Object.entries(NAMESPACES).flatMap(([prefix, namespace]) =>
    Object.entries(entries).map(([name, entry]) => ({ path: `/${prefix}/${name}`, ...entry, ...namespace })),
  );
}

const numbered = (n: number, id = `evt_${n}`) => fromStripe({ id, api_version: "2024-06-20", order: 1, n });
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

describe.skipIf(tree === undefined).each(["embedded", "Redis"])("after an upgrade on the %s store", (kind) => {
  let lab: WebhookLab;
  beforeAll(async () => {
    const place = kind === "Redis" ? await RedisServer.start() : freshFolder();
    const settings = { store: "url" in place ? place.url() : `embedded:${place.path}`, http_namespace: "shop" };
    const old = await openWebhookLab(webhooks(), { settings, tree: tree?.path ?? "" });
    old.answer = ({ body }, response) => void response.writeHead(body.includes("evt_failed") ? 500 : 200).end();
    for (const prefix of Object.keys(NAMESPACES)) {
      for (const [, path, send] of RECORDED) {
        expect(await deliverAll(old, `/${prefix}/${path}`, send())).toEqual(["attempt 1"]);
      }
      await deliverAll(old, `/${prefix}/stripe`, numbered(1, "evt_failed"));
    }
    await old.stop();
    lab = await openWebhookLab(webhooks({ events: ["issues"] }), { settings });
    return async () => {
      await lab.stop();
      await place.remove();
    };
  });

  describe.each(Object.keys(NAMESPACES))("with the %s namespace", (prefix) => {
    it.each(RECORDED)("%s is still a duplicate", async (_, path, send) => {
      const response = await lab.deliver(`/${prefix}/${path}`, await send());
      expect([response.status, await response.text()]).toEqual([200, "This event was already delivered.\n"]);
    });

    it("a failed event is delivered as its second attempt", async () => {
      const failed = numbered(1, "evt_failed");
      expect(await deliverAll(lab, `/${prefix}/stripe`, failed, failed)).toEqual(["attempt 2", 200]);
    });

    it("a reused id is still rejected", async () => {
      expect(await deliverAll(lab, `/${prefix}/standard`, fromStandard("msg_1", { a: 2 }))).toEqual([422]);
    });

    it("streams continue at their position", async () => {
      const newer = await deliverAll(lab, `/${prefix}/newer`, numbered(4), numbered(5, "evt_tie"), numbered(9));
      expect(newer).toEqual([200, "attempt 1", "attempt 1"]);
      const next = await deliverAll(lab, `/${prefix}/next`, numbered(3), numbered(2), numbered(3));
      expect(next).toEqual([503, "attempt 1", "attempt 1"]);
    });
  });
});

it("deduplicates the hmac events that 0.2.0 recorded without their type", async ({ skip, onTestFinished }) => {
  const recorded = RELEASES.find(({ commit }) => commit.startsWith("cbf7019"));
  const source = recorded && treeOf(recorded);
  skip(source === undefined, "needs the git history");
  const folder = freshFolder();
  onTestFinished(() => {
    folder.remove();
  });
  const entry = { scheme: "hmac", ...HMAC_SENDER };
  const entries = [
    { ...entry, path: "/direct" },
    { ...entry, path: "/inbox", targets: ["upstream"] },
  ];
  const settings = { store: `embedded:${folder.path}` };
  const sent = sendNow("hmac", { id: 1, type: "paid" });
  const old = await openWebhookLab(entries, { settings, tree: source?.path ?? "" });
  for (const { path } of entries) await old.deliver(path, sent);
  await eventually(() => expect(old.received).toHaveLength(2));
  await old.stop();
  const lab = await openWebhookLab(entries, { settings });
  for (const { path } of entries) await lab.deliver(path, sent);
  const counts = [await lab.counts("/direct"), await lab.counts("/inbox")];
  await lab.stop();
  expect(counts).toEqual([{ duplicate: 1 }, { duplicate: 1 }]);
  expect(lab.received).toEqual([]);
});
