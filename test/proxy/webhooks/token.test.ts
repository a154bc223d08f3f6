import { globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { brotliCompressSync, gzipSync, zstdCompressSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readWebhooks } from "../../../src/config/webhooks.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import { readPayload } from "../../../src/store/inbox/payload.ts";
import { page } from "../../docs/followed.ts";
import { leaksIn, PASSWORD } from "../../secrets/markers.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { deliverAll, openWebhookLab, type WebhookLab } from "../../support/webhook-lab.ts";
import type { Sent } from "../../support/webhook-senders.ts";
import { eventually, openLab, openReceiver, PATH, QUICK } from "../inbox/lab.ts";

/** It has the characters of base64 that a URL or JSON may escape. */
const TOKEN = `${PASSWORD}+/=`;
const OTHER = "another-token-of-enough-length";
const FIRST = "attempt 1";

interface Place {
  readonly secret: (token: string) => string;
  readonly present: (token: string) => { readonly headers?: Sent["headers"]; readonly query?: string };
  readonly challenge?: string;
}

const PLACES: Readonly<Record<string, Place>> = {
  "header:X-Origin": { secret: String, present: (token) => ({ headers: { "x-origin": token } }) },
  "header:Authorization": {
    secret: (token) => `Token ${token}`,
    present: (token) => ({ headers: { authorization: `Token ${token}` } }),
  },
  bearer: {
    secret: String,
    present: (token) => ({ headers: { authorization: `Bearer ${token}` } }),
    challenge: 'Bearer realm="onceward"',
  },
  basic: {
    secret: (token) => `sender:${token}`,
    present: (token) => ({ headers: { authorization: `Basic ${btoa(`sender:${token}`)}` } }),
    challenge: 'Basic realm="onceward"',
  },
  "query:token": { secret: String, present: (token) => ({ query: `&token=${encodeURIComponent(token)}` }) },
};

const json = (payload: object, headers: Sent["headers"] = {}): Sent => ({
  headers,
  body: Buffer.from(JSON.stringify(payload)),
});

describe.concurrent.each(Object.entries(PLACES))("a token in %s", (place, { secret, present, challenge }) => {
  const webhook = { scheme: "token", token: place, id: "json:/id", secrets: ["env:OLD", "env:NEW"] };
  const env = { OLD: secret(TOKEN), NEW: secret(OTHER) };
  const request = (token: string, id: string): [Sent, string] => {
    const { headers, query = "" } = present(token);
    return [json({ id, type: "paid" }, headers), `${PATH}?a=1${query}`];
  };

  it("is required, and the upstream receives each event once with the original token", async (context) => {
    const lab = await openLab(context, undefined, { webhook: { ...webhook, targets: undefined }, env });
    const rejected = [await lab.post(json({ id: "x" }))];
    for (const wrong of [TOKEN.slice(0, -1), `${TOKEN}=`, TOKEN.toUpperCase()]) {
      rejected.push(await lab.post(...request(wrong, "x")));
    }
    for (const { status, headers } of rejected) {
      expect([status, headers.get("www-authenticate")]).toEqual([401, challenge ?? null]);
    }
    expect(leaksIn(JSON.stringify([rejected, lab.logged]))).toEqual([]);

    await lab.post(...request(TOKEN, "a"));
    await lab.post(...request(OTHER, "b"));
    expect(await lab.post(...request(OTHER, "a"))).toMatchObject({ status: 200, text: "" });
    expect(lab.upstream.ids()).toEqual(["a", "b"]);
    const [{ headers }, url] = request(OTHER, "b");
    expect(lab.upstream.received[1]).toMatchObject({ headers, url });
  });

  it("reaches neither the store nor a url target, and is restored for the upstream", async (context) => {
    const audit = await openReceiver(context);
    const targets = {
      upstream: QUICK,
      audit: { url: audit.url, secrets: "env:FIRST", headers: { Authorization: "env:SECOND" } },
    };
    const settings = { webhook: { ...webhook, targets: ["upstream", "audit"] }, targets, env };
    const lab = await openLab(context, undefined, { ...settings, isPaused: true });
    lab.upstream.respond = ({ url, headers }, response) => {
      const status = lab.upstream.received.length === 1 ? 500 : 200;
      response.writeHead(status).end(`${url} ${headers.authorization} ${headers["x-origin"]} ${TOKEN}`);
      return undefined;
    };
    const [sent, url] = request(TOKEN, "a");
    const copies = { "content-location": `/hooks?t=${encodeURIComponent(TOKEN)}`, "x-copy": TOKEN, "x-kept": "1" };
    const body = Buffer.from(`{"id":"a","url":"${TOKEN.replace("/", "\\/")}"}`);
    const response = await lab.post({ headers: { ...sent.headers, ...copies }, body }, `${url}&again=${TOKEN}`);
    expect(response).toMatchObject({ status: 200, text: "" });

    const inbox = await lab.inbox();
    const [item] = (await inbox.list(lab.queue(), "line", { cursor: "", limit: 1 })).items;
    const stored = item?.head && (await readPayload({ inbox, source: lab.queue(), head: item.head }));
    expect(stored?.request.query).toBe("?a=1");
    expect(stored?.request.headers).toContain("x-kept");

    await lab.dispatch();
    await lab.settled();
    expect(lab.upstream.received[1]).toMatchObject({ headers: sent.headers, url });
    expect(audit.received.map((one) => JSON.parse(String(one.body)))).toEqual([
      { id: "a", url: "*".repeat(TOKEN.length + 1) },
    ]);
    const record = inspect(await lab.deps.store.get(lab.address("a")), { depth: null });
    expect(record).toContain("***");
    await lab.stop();
    const files = globSync(join(lab.folder, "store/**")).filter((file) => statSync(file).isFile());
    const contents = files.map((file) => readFileSync(file, "latin1")).join("\n");
    expect(contents).toContain("x-kept");
    expect(leaksIn(contents + JSON.stringify([audit.received, record, lab.logged]))).toEqual([]);
  });
});

describe.concurrent("a token that is repeated in a queued body", () => {
  const token = `/${TOKEN}`;
  const settings = { webhook: { scheme: "token", token: "bearer", id: "body" }, env: { token } };
  const authorization = `Bearer ${token}`;
  const payload = (copy: string, padding = 0) => `{"padding":"${" ".repeat(padding)}","copy":"${copy}","cents":100}`;

  it.for([
    ["PHP's JSON", token.replaceAll("/", "\\/"), 0],
    ["JSON that escapes only the first slash", `\\${token}`, 0],
    [".NET's JSON", token.replace("+", "\\u002B"), 0],
    ["JSON inside JSON", token.replaceAll("/", "\\\\\\/"), 0],
    ["lowercase percent-encoding", token.replaceAll("/", "%2f").replace("=", "%3d"), 0],
    ["a URL inside a URL", encodeURIComponent(encodeURIComponent(token)), 0],
    ["a body, across the 64 KiB boundary", token, 65_500],
    ["a body, after the first piece", token, 200_000],
  ] as const)("is overwritten whole in %s, with a warning", async ([, copy, padding], context) => {
    const lab = await openLab(context, undefined, settings);
    await lab.accept({ headers: { authorization }, body: Buffer.from(payload(copy, padding)) });
    await lab.settled();
    expect(lab.upstream.received.map(({ body }) => String(body))).toEqual([payload("*".repeat(copy.length), padding)]);
    expect(lab.logged.map(({ msg }) => msg)).toContainEqual(expect.stringContaining("body contains its token"));
  });

  it.for([
    ["gzip", gzipSync],
    ["gzip", (text: string) => gzipSync(text, { level: 0 })],
    ["br", brotliCompressSync],
    ["zstd", zstdCompressSync],
  ] as const)("is overwritten under %s, and any other body stays compressed", async ([coding, compress], context) => {
    const lab = await openLab(context, undefined, settings);
    const headers = { authorization, "content-encoding": coding };
    for (const copy of [token, "none"]) {
      await lab.accept({ headers, body: compress(payload(copy)) });
      await lab.settled();
    }
    expect(lab.upstream.received.map(({ headers, body }) => [headers["content-encoding"], body])).toEqual([
      [undefined, Buffer.from(payload("*".repeat(token.length)))],
      [coding, compress(payload("none"))],
    ]);
  });

  it("is not stored unseen in a body that decompresses beyond the limit", async (context) => {
    const lab = await openLab(context, undefined, settings);
    const body = gzipSync(payload(token, 10 * 2 ** 20));
    expect((await lab.post({ headers: { authorization, "content-encoding": "gzip" }, body })).status).toBe(413);
  });
});

it("gives the upstream the new token for the events that were queued before a rotation", async (context) => {
  const folder = freshFolder();
  context.onTestFinished(() => folder.remove());
  const file = join(folder.path, "token");
  writeFileSync(file, `${TOKEN}\r\n`);
  const webhook = { scheme: "token", token: "bearer", id: "json:/id", secrets: `file:${file}` };
  const lab = await openLab(context, undefined, { webhook, isPaused: true });
  const post = async (id: string, token: string) =>
    (await lab.post(json({ id }, { authorization: `bearer ${token}` }))).status;
  expect(await post("a", TOKEN)).toBe(200);
  writeFileSync(file, OTHER);
  await eventually(async () => expect(await post("b", OTHER)).toBe(200));
  expect(await post("c", TOKEN)).toBe(401);
  await lab.dispatch();
  await lab.settled();
  expect(lab.upstream.received.map(({ headers }) => headers.authorization)).toEqual(Array(2).fill(`Bearer ${OTHER}`));
});

it.for([
  ["sign: none", { sign: "none" }, undefined],
  ["a fixed header", { headers: { Authorization: "env:OWN" } }, "own"],
] as const)("gives no token to an upstream with %s", async ([, upstream, expected], context) => {
  const webhook = { scheme: "token", token: "bearer", id: "none" };
  const lab = await openLab(context, undefined, { webhook, targets: { upstream }, env: { token: TOKEN, OWN: "own" } });
  const seen: unknown[] = [];
  lab.upstream.server.on("request", ({ headersDistinct }) => seen.push(headersDistinct.authorization?.join()));
  await lab.accept(json({}, { authorization: `Bearer ${TOKEN}` }));
  await lab.settled();
  expect(seen).toEqual([expected]);
});

it("does not start with a url target that would get the token", async (context) => {
  const webhook = { scheme: "token", token: "bearer", id: "body", targets: ["audit"] };
  const targets = { audit: { url: "http://127.0.0.1:1", sign: "sender" } };
  await expect(openLab(context, undefined, { webhook, targets, env: { token: TOKEN } })).rejects.toThrow(
    "targets.audit.sign: the token of /hooks is never sent to a url",
  );
});

it.each([
  ["basic", "a-long-enough-user-name:short", /has a password shorter than 16 bytes/],
  ["basic", `${OTHER}:`, undefined],
  ["bearer", `Bearer ${OTHER}`, /contains a space: set it to the token alone/],
  ["query:token", `${OTHER}\n${OTHER}`, /must be one line of printable ASCII/],
  ["query:token", "short", /is shorter than 16 bytes/],
])("checks the secret of token: %s, %j", (token, secret, problem) => {
  const problems: string[] = [];
  readWebhooks([{ path: "/in", scheme: "token", token, id: "body", secrets: "env:A" }], { A: secret }, problems);
  expect(problems).toEqual(problem ? [expect.stringMatching(problem)] : []);
});

describe("the senders in the manual", () => {
  const rows = page("docs/reference/senders.md").matchAll(/^\| ([\w /]+) (\| `token: .*)$/gm);
  const entries = [...rows].map(([, name = "", rest = ""]) => {
    const lines = [...rest.matchAll(/`(\w+: [^`]+)`/g)].map(([, line]) => line);
    const fields = parseYaml(lines.join("\n")) as { readonly token: string };
    const secrets = fields.token === "basic" ? "env:BASIC" : "env:TOKEN";
    return { path: `/${name.replace(/.*[ /]/, "")}`, scheme: "token", secrets, ...fields };
  });
  const basic = { authorization: `Basic ${btoa(`sender:${TOKEN}`)}` };
  const sns = (id: string) =>
    json({}, { ...basic, "x-amz-sns-message-id": id, "x-amz-sns-message-type": "Notification" });
  const twilio = (id: string): Sent => ({
    headers: { ...basic, "i-twilio-idempotency-token": id },
    body: Buffer.from("Body=hi"),
  });
  const pubSub = (messageId: string, deliveryAttempt: number) =>
    json({ message: { messageId }, subscription: "s", deliveryAttempt });
  const adyen = (eventCode: string) =>
    json({ notificationItems: [{ NotificationRequestItem: { pspReference: "1", eventCode } }] }, basic);
  const alert = (status: string) => json({ groupKey: "g", status }, { authorization: `Bearer ${TOKEN}` });
  /** An event, its retry and another event. */
  const REQUESTS: Readonly<Record<string, readonly Sent[]>> = {
    "/Adyen": [adyen("CAPTURE"), adyen("CAPTURE"), adyen("CAPTURE_FAILED")],
    "/Alertmanager": [alert("firing"), alert("firing"), alert("resolved")],
    "/SNS": [sns("1"), sns("1"), sns("2")],
    "/Sub": [pubSub("1", 1), pubSub("1", 2), pubSub("2", 1)],
    "/Twilio": [twilio("1"), twilio("1"), twilio("2")],
  };

  let lab: WebhookLab;
  beforeAll(async () => {
    const inQuery = { scheme: "token", token: "query:token", id: "body" };
    const more = [
      { ...inQuery, path: "/query", upstream: "/handler" },
      { ...inQuery, path: "/queued", targets: ["upstream"], ack: '{"ok":true}' },
    ];
    lab = await openWebhookLab([...entries, ...more], { env: { TOKEN, BASIC: `sender:${TOKEN}` } });
  });
  afterAll(() => lab.stop());

  it("are all tested", () => {
    expect(entries.map(({ path }) => path)).toEqual(Object.keys(REQUESTS));
  });

  it.each(Object.entries(REQUESTS))("deliver each event at %s once", async (path, requests) => {
    expect(await deliverAll(lab, `${path}?token=${TOKEN}`, ...requests)).toEqual([FIRST, 200, FIRST]);
    expect(lab.logged.filter(({ webhook }) => webhook === path)).toEqual([]);
  });

  it("count a Basic challenge apart from the rejections", async () => {
    await deliverAll(lab, "/SNS", json({}), json({}, { authorization: `Basic ${btoa(`other:${TOKEN}`)}` }));
    expect(await lab.counts("/SNS")).toMatchObject({ challenged: 1, wrong_signature: 1 });
  });

  it("get the acknowledgement that they need", async () => {
    const responses = [];
    for (const [path, sent] of [
      ["/Adyen", adyen("REFUND")],
      ["/Twilio", twilio("3")],
      ["/queued", json({})],
    ] as const) {
      const first = await (await lab.deliver(`${path}?token=${TOKEN}`, sent)).text();
      const repeat = await lab.deliver(`${path}?token=${TOKEN}`, sent);
      responses.push([first, await repeat.text(), repeat.headers.get("content-type")]);
    }
    expect(responses).toEqual([
      ["done", "[accepted]", "text/plain; charset=utf-8"],
      ["done", "<Response/>", "text/xml; charset=utf-8"],
      ['{"ok":true}', '{"ok":true}', "application/json"],
    ]);
  });

  it("may put the event in the query", async () => {
    const received = () => lab.received.filter(({ url }) => url.startsWith("/handler?order"));
    for (const order of [1, 1, 2])
      await lab.request(`/query?order=${order}&token=${TOKEN}`, { method: "POST" }, Buffer.alloc(0));
    expect(received()).toHaveLength(2);
  });

  it("need the token for a GET, which is forwarded every time with a warning", async () => {
    const statuses = [];
    for (const path of ["/query", "/handler", `/query?token=${TOKEN}`, `/query?token=${TOKEN}`]) {
      statuses.push(await lab.request(path, { method: "GET" }, Buffer.alloc(0)));
    }
    expect(statuses).toEqual([401, 404, 200, 200]);
    expect(lab.received.filter(({ method }) => method === "GET")).toHaveLength(2);
    expect(lab.logged.map(({ msg }) => msg)).toContainEqual(expect.stringContaining("reports events with GET"));
  });
});
