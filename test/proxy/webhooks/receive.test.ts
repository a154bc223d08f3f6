import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { openWebhookLab, sendNow, type WebhookLab } from "../../support/webhook-lab.ts";
import { HMAC_SENDER, SIGNED_SCHEMES } from "../../support/webhook-senders.ts";

/** Longest that something is waited for, ms. */
const BOUND = { timeout: 20_000 };

let lab: WebhookLab;
beforeAll(async () => {
  lab = await openWebhookLab([
    ...SIGNED_SCHEMES.map((scheme) => ({
      path: `/hooks/${scheme}`,
      scheme,
      upstream: "/webhooks",
      ...(scheme === "hmac" && HMAC_SENDER),
    })),
    { path: "/impatient", scheme: "stripe", wait: "0s" },
  ]);
});
afterAll(() => lab.stop());
beforeEach(() => {
  lab.answer = (_received, response) => void response.end("done");
});

let last = 0;
/** An id that no other test has. */
const fresh = () => `evt_${++last}`;
/** How often the service got an event. */
const times = (id: string) =>
  lab.received.filter(({ body, headers }) => `${body}${JSON.stringify(headers)}`.includes(`"${id}"`)).length;

describe.each(SIGNED_SCHEMES)("an event of %s", (scheme) => {
  const path = `/hooks/${scheme}`;

  it("reaches the service once, as it was sent, and each repetition is answered 200", async () => {
    const id = fresh();
    const sent = sendNow(scheme, `{ "id":"${id}", "event_id":"${id}", "amount":10.00 }\n`, id);
    const first = await lab.deliver(`${path}?tenant=7`, sent);
    expect([first.status, await first.text()]).toEqual([200, "done"]);
    const second = await lab.deliver(path, sent);
    expect([second.status, second.headers.get("idempotent-replayed")]).toEqual([200, "true"]);
    expect(times(id)).toBe(1);
    const received = lab.received.at(-1);
    expect(received).toMatchObject({ method: "POST", url: "/webhooks?tenant=7", headers: sent.headers });
    expect(received?.body).toEqual(sent.body);
    expect(received?.headers).toMatchObject({ "onceward-attempt": "1", "onceward-fencing-token": expect.any(String) });
  });

  it("does not reach the service with another signature, and the answer says what mends it", async () => {
    const id = fresh();
    const sent = sendNow(scheme, { id, event_id: id }, id);
    const response = await lab.deliver(path, {
      ...sent,
      body: Buffer.from(`{"id":"${id}","event_id":"${id}","more":1}`),
    });
    expect([response.status, response.headers.get("content-type")]).toEqual([
      scheme === "shopify" ? 401 : 403,
      "application/problem+json",
    ]);
    expect(await response.json()).toMatchObject({
      type: expect.stringMatching(/docs\/webhooks\.md#webhook-wrong-signature$/),
      detail: expect.stringMatching(/^The signature is invalid\. Check that the secret/),
    });
    expect(times(id)).toBe(0);
    expect(await lab.counts(path)).toMatchObject({ taken: 1, duplicate: 1, wrong_signature: 1 });
  });
});

describe("an event that the service does not take", () => {
  it.each([500, 404, 302])("comes again after %s, until it does", async (status) => {
    const id = fresh();
    const sent = sendNow("stripe", { id });
    lab.answer = (_received, response) => void response.writeHead(status, { "x-why": "busy" }).end("not now");
    const failed = await lab.deliver("/hooks/stripe", sent, { redirect: "manual" });
    expect([failed.status, failed.headers.get("x-why"), await failed.text()]).toEqual([status, "busy", "not now"]);
    lab.answer = (_received, response) => void response.writeHead(204).end();
    expect((await lab.deliver("/hooks/stripe", sent)).status).toBe(204);
    expect((await lab.deliver("/hooks/stripe", sent)).status).toBe(200);
    expect(lab.received.slice(-2).map(({ headers }) => headers["onceward-attempt"])).toEqual(["1", "2"]);
    expect(times(id)).toBe(2);
  });

  it("comes again after the connection broke", async () => {
    const id = fresh();
    const sent = sendNow("stripe", { id });
    lab.answer = (_received, response) => void response.destroy();
    const failed = await lab.deliver("/hooks/stripe", sent);
    expect([failed.status, await failed.json()]).toEqual([503, expect.objectContaining({ retryable: true })]);
    lab.answer = (_received, response) => void response.end();
    expect((await lab.deliver("/hooks/stripe", sent)).status).toBe(200);
    expect(times(id)).toBe(2);
  });
});

describe("an event that the service still works on", () => {
  /** Lets the service work until it is told to end. */
  function holdService() {
    const release = Promise.withResolvers<void>();
    lab.answer = async (_received, response) => {
      await release.promise;
      response.end("done");
    };
    return release.resolve;
  }

  it("is not handed over again: the sender is told to come back", async () => {
    const id = fresh();
    const sent = sendNow("stripe", { id });
    const end = holdService();
    const first = lab.deliver("/impatient", sent);
    await eventually(() => expect(times(id)).toBe(1), BOUND);
    const second = await lab.deliver("/impatient", sent);
    expect([second.status, Number(second.headers.get("retry-after"))]).toEqual([503, expect.any(Number)]);
    expect(Number(second.headers.get("retry-after"))).toBeGreaterThanOrEqual(1);
    end();
    expect((await first).status).toBe(200);
    expect((await lab.deliver("/impatient", sent)).status).toBe(200);
    expect(times(id)).toBe(1);
  });

  it("is answered 200 once it has taken it, where the sender waits as long", async () => {
    const id = fresh();
    const sent = sendNow("stripe", { id });
    const end = holdService();
    const all = [lab.deliver("/hooks/stripe", sent), lab.deliver("/hooks/stripe", sent)];
    await eventually(() => expect(times(id)).toBe(1), BOUND);
    end();
    expect((await Promise.all(all)).map(({ status }) => status)).toEqual([200, 200]);
    expect(times(id)).toBe(1);
  });

  it("is taken though its sender hangs up, and not handed over when it comes again", async () => {
    const id = fresh();
    const sent = sendNow("stripe", { id });
    const end = holdService();
    const gone = new AbortController();
    const first = lab.deliver("/hooks/stripe", sent, { signal: gone.signal });
    await eventually(() => expect(times(id)).toBe(1), BOUND);
    gone.abort();
    await expect(first).rejects.toMatchObject({ name: "AbortError" });
    end();
    const again = await lab.deliver("/hooks/stripe", sent);
    expect([again.status, again.headers.get("idempotent-replayed")]).toEqual([200, "true"]);
    expect(times(id)).toBe(1);
  });
});

describe("what is no event", () => {
  it("is verified, passed on each time, and answered by the service", async () => {
    lab.answer = ({ body }, response) => void response.end(JSON.parse(String(body)).challenge);
    const sent = sendNow("slack", { type: "url_verification", challenge: "c-1" });
    for (const _ of [1, 2]) expect(await (await lab.deliver("/hooks/slack", sent)).text()).toBe("c-1");
    const unsigned = await lab.deliver("/hooks/slack", { ...sent, headers: {} });
    expect([unsigned.status, await unsigned.json()]).toEqual([
      400,
      expect.objectContaining({
        detail: expect.stringMatching(/^X-Slack-Request-Timestamp is missing\. Configure the sender to sign/),
      }),
    ]);
    expect(await lab.counts("/hooks/slack")).toMatchObject({ unrecorded: 2, unsigned: 1 });
  });

  it("is not taken for one where a proxy has taken the id away", async () => {
    const { headers, body } = sendNow("github", { action: "opened" }, fresh());
    const { "x-github-delivery": _id, ...others } = headers;
    const response = await lab.deliver("/hooks/github", { headers: others, body });
    expect([response.status, await response.json()]).toEqual([
      400,
      expect.objectContaining({
        detail: expect.stringMatching(/^X-GitHub-Delivery is missing.*every proxy must forward it/),
      }),
    ]);
  });
});

describe("an id that comes with another payload", () => {
  it("is refused for Standard Webhooks, whose ids are of one event", async () => {
    const id = fresh();
    expect((await lab.deliver("/hooks/standard", sendNow("standard", { a: 1 }, id))).status).toBe(200);
    const other = await lab.deliver("/hooks/standard", sendNow("standard", { a: 2 }, id));
    expect([other.status, await other.json()]).toEqual([
      422,
      expect.objectContaining({
        detail: expect.stringMatching(/^A different payload was already received with this id/),
      }),
    ]);
  });

  it("is the same event for senders who write a payload anew each time", async () => {
    const id = fresh();
    expect((await lab.deliver("/hooks/stripe", sendNow("stripe", { id, pending_webhooks: 2 }))).status).toBe(200);
    expect((await lab.deliver("/hooks/stripe", sendNow("stripe", { id, pending_webhooks: 1 }))).status).toBe(200);
    expect(times(id)).toBe(1);
  });
});

describe("the service's own path", () => {
  it.each([
    "/webhooks",
    "/webhooks/",
    "//webhooks",
    "/Webhooks;a=1",
    "/x/../webhooks",
    "/%77ebhooks?x=1",
    "/webhooks.json",
  ])("takes nothing past the check at %s", async (path) => {
    const response = await lab.deliver(path, sendNow("stripe", { id: fresh() }));
    expect([response.status, await response.json()]).toEqual([
      404,
      expect.objectContaining({ detail: expect.stringMatching(/send them to \/hooks\/\w+\.$/) }),
    ]);
  });

  it.each([
    ["GET", {}],
    ["POST", { connection: "upgrade", upgrade: "anything" }],
    ["POST", { expect: "100-continue" }],
  ])("takes nothing past the check by %s with %j", async (method, headers) => {
    const before = lab.received.length;
    const body = method === "GET" ? Buffer.from("{}") : Buffer.alloc(0);
    expect(
      await lab.request("/webhooks", { method, headers: { ...headers, "content-length": body.length } }, body),
    ).toBe(404);
    expect(lab.received.length).toBe(before);
  });

  it("answers those who only read, and other paths are as they were", async () => {
    const before = lab.received.length;
    expect(
      (await lab.deliver("/webhooks", { headers: {}, body: Buffer.alloc(0) }, { method: "GET", body: null })).status,
    ).toBe(200);
    expect((await lab.deliver("/orders", { headers: {}, body: Buffer.from("{}") })).status).toBe(200);
    expect(lab.received.slice(before).map(({ url }) => url)).toEqual(["/webhooks", "/orders"]);
  });
});
