/** A target's `event:` and `text:` headers. */
import { readFileSync } from "node:fs";
import type { IncomingHttpHeaders } from "node:http";
import { type CloudEvent, HTTP } from "cloudevents";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { openLab as openTopic } from "../../service/inbox/lab.ts";
import { WHO } from "../../support/operator.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { event, openLab, openReceiver, PATH } from "./lab.ts";

const FIELDS = ["id", "delivery", "source", "key", "type", "stream", "sequence"];
const ALL = Object.fromEntries(FIELDS.map((field) => [`Event-${field}`, `event:${field}`]));
/** An event of a GitHub App is stored under its id and the app's. */
const FROM_APP = {
  "x-github-event": "push",
  "x-github-hook-installation-target-type": "integration",
  "x-github-hook-installation-target-id": "7",
};
const LARGE = "x".repeat(300_000);

function fieldsOf(request: { headers: IncomingHttpHeaders } | undefined) {
  const own = Object.entries(request?.headers ?? {}).filter(([name]) => /^event[-_]/.test(name));
  return Object.fromEntries(own.map(([name, value]) => [name.slice("event-".length), decodeURIComponent(`${value}`)]));
}

it("a CloudEvents SDK reads a delivery that has the manual's headers", async () => {
  const page = readFileSync(new URL("../../../docs/reference/targets.md", import.meta.url), "utf8");
  const lab = await openTopic({ target: parse(/### CloudEvents.*?```yaml([^`]*)/s.exec(page)?.[1] ?? "") });
  const data = { type: "order.paid", city: "Zürich" };
  await lab.client().enqueue("orders", "e1", data, { namespace: lab.namespace, stream: "order 17" });
  await lab.settle();
  const received = lab.accepted[0] ?? expect.unreachable();
  const read = HTTP.toEvent({ headers: received.headers, body: received.body.toString() }) as CloudEvent;
  expect(read.validate()).toBe(true);
  const id = received.headers["webhook-id"];
  expect(read).toMatchObject({ specversion: "1.0", id, source: "orders", type: "order.paid", data });
  expect(decodeURIComponent(read.subject ?? "")).toBe("order 17");
});

it("users' text arrives whole and adds no header, at the longest that a topic allows", async () => {
  const lab = await openTopic({ topic: { order: "newer" }, target: { headers: ALL } });
  const start = ' a\r\nX-Injected: "1"+%41\t😀';
  const [key = "", stream, type] = [512, 256, 256].map((bytes) => start + "é".repeat((bytes - 28) / 2));
  const sequence = 2n ** 63n - 1n;
  await lab.client().enqueue("orders", key, { type }, { namespace: lab.namespace, stream, sequence });
  await lab.settle();
  expect(fieldsOf(lab.accepted[0])).toMatchObject({ source: "orders", key, stream, type, sequence: String(sequence) });
  expect(lab.accepted[0]?.headers).not.toHaveProperty("x-injected");
});

it("a value that the event lacks is omitted, but a sequence number of 0 is sent", async () => {
  const lab = await openTopic({ target: { headers: ALL } });
  await lab.enqueue("plain");
  await lab.settle();
  await lab.enqueue("by arrival", "s");
  await lab.settle();
  await lab.restart({ topic: { order: "newer" }, target: { headers: ALL } });
  await lab.enqueue("first", "t", 0);
  await lab.settle();
  const [plain = {}, byArrival = {}, first] = lab.accepted.map(fieldsOf);
  expect(Object.keys(plain)).toEqual(["id", "delivery", "source", "key"]);
  expect(Object.keys(byArrival)).toEqual(["id", "delivery", "source", "key", "stream"]);
  expect(first?.sequence).toBe("0");
});

it("the delivery key survives a retry and a redrive, and differs by event, target and replay run", async () => {
  const lab = await openTopic({ topic: { targets: ["a", "b"] }, target: { headers: ALL } });
  lab.respond = ({ target }) => (target === "a" ? 500 : 200);
  await lab.enqueue("e1");
  await lab.settle({ dead: 1 });
  lab.respond = () => 200;
  await lab.call("Redrive", { source: "orders", target: "a", ...WHO });
  await lab.settle();
  const toA = lab.receiver.received.filter(({ url }) => url === "/a").map(fieldsOf);
  expect(toA).toEqual([toA[0], toA[0], toA[0]]);

  await lab.call("Replay", { source: "orders", target: "a", run: "again", ...WHO });
  await lab.settle();
  await lab.enqueue("e1", "another stream");
  await lab.settle();
  const all = lab.accepted.map(fieldsOf);
  expect(all.map(({ id }) => id)).toEqual(lab.accepted.map(({ headers }) => headers["webhook-id"]));
  expect([all.length, new Set(all.map(({ id }) => id)).size]).toEqual([5, 2]);
  expect(new Set(all.map(({ delivery }) => delivery)).size).toBe(5);
});

it("a large event of a topic gets its type", async () => {
  const lab = await openTopic({ target: { headers: ALL } });
  const type = `a${"é".repeat(200)}`;
  await lab.client().enqueue("orders", "e1", { LARGE, type }, { namespace: lab.namespace });
  await lab.settle();
  expect(fieldsOf(lab.accepted[0]).type).toBe(type.slice(0, 128));
});

it("a large webhook gets its type, which is stored if the header was set before it arrived", async (context) => {
  const audit = await openReceiver(context);
  const settings = (headers = {}) => ({
    webhook: { scheme: "standard", targets: ["audit"] },
    targets: { audit: { url: audit.url, sign: "none", headers } },
  });
  const lab = await openLab(context, undefined, { ...settings(), isPaused: true });
  await lab.accept(sendNow("standard", { type: "invoice.paid", LARGE }, "before"));
  await lab.restart({ ...settings(ALL), isPaused: true });
  await lab.accept(sendNow("standard", { type: "invoice.paid", LARGE }, "after"));
  const { items } = await (await lab.inbox()).events(lab.queue(), { limit: 10, cursor: "" });
  const stored = Object.fromEntries(items.map(({ details }) => [details.key, details.type]));
  expect(stored).toEqual({ before: undefined, after: "invoice.paid" });
  await lab.dispatch();
  await lab.settled();
  expect(audit.received.map((one) => fieldsOf(one).type)).toEqual(["invoice.paid", "invoice.paid"]);
});

it("a webhook has the sender's id and stream, and a long stream's digest", async (context) => {
  const audit = await openReceiver(context);
  const webhook = { targets: ["audit"], stream: "json:/stream", sequence: "json:/at", events: ["push"] };
  const targets = { audit: { url: audit.url, sign: "none", headers: ALL } };
  const lab = await openLab(context, undefined, { webhook, targets });
  for (const [id, stream] of Object.entries({ a: "short", b: `${"s".repeat(300)}1`, c: `${"s".repeat(300)}2` })) {
    await lab.accept(event(id, { stream, at: "2026-07-28T15:09:25.000000001Z" }, FROM_APP));
    await lab.settled();
  }
  const [short, ...long] = audit.received.map(fieldsOf);
  expect(short).toMatchObject({ source: PATH, key: "a", type: "push", stream: "short" });
  expect(short?.sequence).toBe("1785251365000000001");
  expect([...new Set(long.map(({ stream }) => stream))]).toEqual(Array(2).fill(expect.stringMatching(/^sha256:/)));
});

it("a sender cannot supply such a header, in any spelling, even if the event lacks the value", async (context) => {
  const audit = await openReceiver(context);
  const headers = { "X-GitHub-Line": "event:stream", "X-GitHub-Own_Zone": "text:eu" };
  const lab = await openLab(context, undefined, {
    webhook: { targets: ["audit", "upstream"] },
    targets: { audit: { url: audit.url, sign: "none", headers }, upstream: { headers: { "X-Region": "text:eu" } } },
  });
  const forged = ["x-github-line", "x-github-own-zone", "x-github-own_zone", "x-region", "x_region"];
  await lab.accept(event("a", {}, Object.fromEntries(forged.map((name) => [name, "forged"]))));
  await lab.settled();
  const matching = ({ received }: typeof audit, names: RegExp) =>
    Object.entries(received[0]?.headers ?? {}).filter(([name]) => names.test(name));
  expect(matching(audit, /line|zone/)).toEqual([["x-github-own_zone", "eu"]]);
  expect(matching(lab.upstream, /region/)).toEqual([["x-region", "eu"]]);
});
