import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { type Environment, loadSettings } from "../../src/config/load.ts";
import { readWebhooks } from "../../src/config/webhooks.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { freshFolder } from "../support/sidecar.ts";
import { KeyedSender, SENDER_SECRETS } from "../support/webhook-senders.ts";

const folder = freshFolder();
afterAll(() => folder.remove());
const SECRETS: Environment = { GITHUB_SECRET: SENDER_SECRETS.github, STRIPE_SECRET: SENDER_SECRETS.stripe };

function read(text: string, environment: Environment = SECRETS) {
  const problems: string[] = [];
  const { webhooks } = parseYaml(text) as { readonly webhooks?: unknown };
  return { webhooks: readWebhooks(webhooks, environment, problems), problems };
}

function load(text: string, environment?: Environment) {
  const { webhooks, problems } = read(text, environment);
  expect(problems).toEqual([]);
  return webhooks;
}

function problemsOf(text: string, environment?: Environment): readonly string[] {
  return read(text, environment).problems;
}

/** A list with one webhook of GitHub, and further lines for it. */
function github(...lines: readonly string[]): string {
  const all = ["path: /hooks/github", "scheme: github", "secrets: [env:GITHUB_SECRET]", ...lines];
  return `webhooks:\n  - ${all.join("\n    ")}\n`;
}

function hmac(fields: object): string {
  const entry = { path: "/a", scheme: "hmac", secrets: "env:GITHUB_SECRET", signature: "header:x-sig", id: "body" };
  return JSON.stringify({ webhooks: [{ ...entry, ...fields }] });
}

function token(fields: object): string {
  const entry = { path: "/a", scheme: "token", secrets: "env:GITHUB_SECRET", token: "header:x-token", id: "body" };
  return JSON.stringify({ webhooks: [{ ...entry, ...fields }] });
}

const ORDERED = ["stream: json:/issue/id", "sequence: json:/issue/updated_at"];

describe("webhooks in the settings file", () => {
  it("need a path, a scheme and a secret, and have a default for the rest", () => {
    const [webhook] = load(github());
    expect(webhook).toMatchObject({
      ...{ path: "/hooks/github", scheme: "github", upstream: "/hooks/github", namespace: "default", wait: 8000 },
      ...{ stream: undefined, sequence: undefined, order: "newer", tolerance: 300_000, remember: 30 * 86_400_000 },
      secrets: [{ kind: "shared", key: Buffer.from(SENDER_SECRETS.github) }],
    });
    expect(load("lease: 30s")).toEqual([]);
    expect(load("webhooks:")).toEqual([]);
  });

  it("take several secrets while they change, from variables and files", () => {
    const next = join(folder.path, "next");
    writeFileSync(next, "another text that nobody can guess\n");
    const [webhook] = load(github().replace("[env:GITHUB_SECRET]", `[env:GITHUB_SECRET, "file:${next}"]`));
    expect(webhook?.secrets.map(({ key }) => String(key))).toEqual([
      SENDER_SECRETS.github,
      "another text that nobody can guess",
    ]);
  });

  it.each(["utf8", "utf16le"] as const)("read a secret file with CRLF and the byte order mark of %s", (encoding) => {
    const path = join(folder.path, encoding);
    writeFileSync(path, `\ufeff${SENDER_SECRETS.github}\r\n`, encoding);
    const [webhook] = load(github().replace("env:GITHUB_SECRET", `file:${path}`));
    expect(webhook?.secrets).toEqual([{ kind: "shared", key: Buffer.from(SENDER_SECRETS.github) }]);
  });

  it("read whsec_ as base64 for the scheme standard, and as it stands for Stripe", () => {
    const text = "webhooks: [{path: /a, scheme: standard, secrets: env:A}, {path: /b, scheme: stripe, secrets: env:B}]";
    const [standard, stripe] = load(text, { A: SENDER_SECRETS.standard, B: SENDER_SECRETS.stripe });
    expect(standard?.secrets).toEqual([
      { kind: "shared", key: Buffer.alloc(24, "standard"), textKey: Buffer.from(SENDER_SECRETS.standard) },
    ]);
    expect(stripe?.secrets).toEqual([{ kind: "shared", key: Buffer.from(SENDER_SECRETS.stripe) }]);
    expect(load(text, { A: new KeyedSender().publicKey, B: SENDER_SECRETS.stripe })[0]?.secrets[0]?.kind).toBe(
      "public",
    );
  });

  it.each([
    ["webhooks: /hooks/github", /^webhooks: must be a list/],
    ["webhooks: [{scheme: slack, secrets: env:A}]", /^webhooks\[0\]\.path: must be a path /],
    ["webhooks: [{path: /a, secrets: env:A}]", /^webhooks\[0\]\.scheme: must be standard, stripe, github, /],
    ["webhooks: [{path: /a, scheme: slack}]", /^webhooks\[0\]\.secrets: must name a secret, such as env:/],
    [github("secret: x"), /^webhooks\[0\]\.secret: is not known here: did you mean secrets\?$/],
    [github().replace("/hooks/github", "hooks?x=1"), /path: must be a path .* such as \/hooks\/github$/],
    [github().replace("scheme: github", "scheme: svix"), /scheme: .*: write standard, not svix$/],
    [
      github("stream: json:/issue/id", "order: newer"),
      /stream: needs sequence, the field with an increasing number or timestamp$/,
    ],
    [github("sequence: json:/issue/id"), /sequence: needs stream/],
    [github("events: [issues]"), /events: needs stream/],
    [github(...ORDERED), /events: is required with stream.* or write order: newer/],
    [github(...ORDERED, "events: []"), /events: must list at least one event type/],
    [github(...ORDERED, "events: [orders/*]"), /events: must list exact event types/],
    [github("id: body"), /id: applies only to scheme: hmac/],
    [
      github().replace("scheme: github", "scheme: paypal"),
      /or token\. For PayPal, .* see docs\/reference\/senders.md#other-senders$/,
    ],
    [hmac({ token: "bearer" }), /token: applies only to scheme: token\. Remove it$/],
    [token({ token: undefined }), /token: must be header:NAME, bearer, basic or query:NAME/],
    [token({ prefix: "Token " }), /prefix: applies only to scheme: hmac\. Remove it$/],
    [token({ tolerance: "1m" }), /tolerance: token does not sign a timestamp/],
    [token({ id: "header:X-Token" }), /token: is also the header of id or type/],
    [token({ token: "basic" }), /secrets: env:GITHUB_SECRET must be USER:PASSWORD/],
    [token({ ack: ["accepted"] }), /ack: must be in quotes/],
    [hmac({ id: undefined }), /id: must be header:NAME, json:\/POINTER, body/],
    [hmac({ signature: undefined }), /signature: must be header: followed by a header name/],
    [hmac({ signed: "v0" }), /signed: must contain \{body\}/],
    [hmac({ signed: "{url}{body}" }), /signed: \{url\} is unknown/],
    [hmac({ signed: "{timestamp}{body}" }), /signed: .* needs timestamp/],
    [hmac({ tolerance: "1m" }), /tolerance: needs timestamp/],
    [hmac({ algoritm: "sha1" }), /algoritm: .* algorithm\?/],
    [
      hmac({ id: "none", stream: "json:/a", sequence: "json:/b", order: "newer" }),
      /stream: cannot order events with id: none/,
    ],
    [github("order: next"), /order: needs stream/],
    [
      github("stream: issue.id", "sequence: json:/at"),
      /stream: must be json: followed by a JSON pointer: use json:\/issue\/id$/,
    ],
    [github("tolerance: 1m"), /tolerance: github does not sign a timestamp\. Remove it$/],
    [github("endpoint_id: ep_1"), /endpoint_id: applies only to scheme: standard\. Remove it$/],
    [github() + github().replace("webhooks:\n", ""), /^webhooks: \/hooks\/github appears 2 times: keep one/],
  ])("say what mends %j", (text, problem) => {
    expect(problemsOf(text)).toEqual([expect.stringMatching(problem)]);
  });
});

it.each([
  [github(...ORDERED, "order: newer"), []],
  [github(...ORDERED, "events: [issues]"), []],
  [github(...ORDERED, "order: next"), []],
  [hmac({ timestamp: "header:x-time" }), ["webhooks[0].timestamp"]],
  [hmac({ id: "body", type: "header:x-topic" }), ["webhooks[0].id"]],
  [hmac({ id: "body" }), []],
])("%j causes warnings about %j", (text, names) => {
  const file = join(folder.path, "warnings.yaml");
  writeFileSync(file, text);
  const environment = {
    ...SECRETS,
    ONCEWARD_CONFIG: file,
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:3000",
  };
  expect(loadSettings(environment, parseYaml).hints.map(({ name }) => name)).toEqual(names);
});

describe("a secret of a webhook that cannot be used", () => {
  const bad = (scheme: string, secret: string | undefined) =>
    problemsOf(github().replace("scheme: github", `scheme: ${scheme}`), { GITHUB_SECRET: secret });

  it.each([
    ["github", undefined, /env:GITHUB_SECRET is not set: set it to the value of the webhook's Secret field$/],
    ["github", "easy-12345", /is shorter than 16 bytes and can be guessed: generate a longer secret$/],
    [
      "stripe",
      "sk_live_0123456789abcdef",
      /contains a Stripe API key: set it to the endpoint's signing secret, whsec_…/,
    ],
    ["slack", "xoxb-0123456789-abcdef", /contains a Slack token: set it to the app's Signing Secret$/],
    ["standard", "whsec_not base64 at all", /is not base64 after whsec_/],
    ["standard", `whsk_${Buffer.alloc(32).toString("base64")}`, /contains the sender's private key/],
    ["standard", `whpk_${Buffer.alloc(31).toString("base64")}`, /is not 32 bytes of base64 after whpk_/],
  ])("of %s, %j, is refused with what to write, and not shown", (scheme, secret, problem) => {
    const [said = "", ...more] = bad(scheme, secret);
    expect(said).toMatch(problem);
    expect(more).toEqual([]);
    if (secret !== undefined) expect(said).not.toContain(secret.slice(6));
  });

  it("is refused when it stands in the settings themselves, and not shown", () => {
    const said = problemsOf(github().replace("env:GITHUB_SECRET", "ein-geheimnis-von-gestern"));
    expect(said).toEqual([
      expect.stringMatching(/^webhooks\[0\]\.secrets: must be env:NAME or file:PATH, not the secret itself$/),
    ]);
    expect(said.join()).not.toContain("geheimnis");
  });

  it("is refused when its file is not there", () => {
    const said = problemsOf(github().replace("env:GITHUB_SECRET", "file:/nowhere/secret"));
    expect(said).toEqual([expect.stringMatching(/cannot read file:\/nowhere\/secret: there is no such file$/)]);
  });
});

describe("lists of fields and sequences", () => {
  const ordered = { stream: "json:/id", sequence: "json:/at", order: "newer" };

  it.each([
    [hmac({ id: ["json:/id", "header:Authorization"] }), "id: header:authorization may authenticate"],
    [hmac({ signature: "header:X-Mac", ...ordered, stream: ["json:/id", "header:x-MAC"] }), "stream: header:x-mac may"],
    [token({ token: "header:X-Door", ...ordered, sequence: "header:X-Door" }), "sequence: header:x-door may"],
    [hmac({ id: [] }), "id: must start with a field"],
    [hmac({ ...ordered, stream: ["", "json:/shop"] }), "stream: must start with a field"],
    [hmac({ id: ["json:/id", "X-Shop"] }), "id[1]: must be json:/POINTER or header:NAME"],
    [hmac({ id: ["json:/id", { header: "X-Shop" }] }), "without a space after the colon"],
    [hmac({ id: ["json:/id header:X-Shop"] }), "with commas"],
    [hmac({ ...ordered, stream: "json:/s, /livemode" }), "write a list in brackets"],
    [hmac({ id: ["none", "header:X-Shop"] }), "id: none cannot have further fields"],
    [hmac({ id: "json:/id, header:X-Shop" }), "write a list in brackets"],
    [github("id: [json:/id, header:X-Shop]"), "id: must start with the sender's own id, header:X-GitHub-Delivery"],
    [hmac({ sequence_format: "utc" }), "sequence_format: needs stream"],
    [hmac({ ...ordered, sequence_format: "ms" }), "seconds"],
    [hmac({ ...ordered, sequence_format: "seconds", order: "next" }), "need order: newer"],
  ])("reject %s", (text, problem) => {
    expect(problemsOf(text)[0]).toContain(problem);
  });

  it("read a list of one field like that field", () => {
    expect(load(hmac({ ...ordered, id: ["json:/id"], stream: ["json:/id"] }))).toEqual(
      load(hmac({ ...ordered, id: "json:/id" })),
    );
  });
});
