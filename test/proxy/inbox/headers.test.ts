import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { readInbox } from "../../../src/config/inbox.ts";
import { readWebhooks } from "../../../src/config/webhooks.ts";
import { SecretFiles } from "../../../src/proxy/webhooks/secrets.ts";
import { openLogger } from "../../../src/telemetry/logger.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER } from "../../support/webhook-senders.ts";
import { event, eventually, openLab, openReceiver, PATH, QUICK } from "./lab.ts";

const CREDENTIALS = {
  ...{ "x-api-key": "1", "cf-access-client-secret": "1", "x-original-uri": "/hook?token=q", authorization: "1" },
  ...{ "x-github-token": "1", "x-shopify-access-token": "1", referer: "/hook?token=q" },
};
const UNKNOWN = { "x-gateway-proof": "1", "x-origin-verify": "1", "x-forwarded-for": "192.0.2.1" };
const COMMON = [
  ...["content-language", "content-length", "content-type", "host", "user-agent"],
  ...["onceward-attempt", "onceward-fencing-token"],
];

it.concurrent.for([
  ["github", { "x-github-event": "push" }],
  ["shopify", { "x-shopify-topic": "orders/paid", "shopify-shop-domain": "shop.example" }],
  ["slack", { "x-slack-retry-num": "1" }],
  ["stripe", {}],
  ["paddle", {}],
  ["standard", {}],
  ["hmac", { "x-event-key": "a" }],
] as const)("a url target gets only the headers of %s, and upstream gets all", async ([scheme, own], context) => {
  const audit = await openReceiver(context);
  const hmac = scheme === "hmac" && { ...HMAC_SENDER, id: "header:x-event-key" };
  const webhook = { scheme, targets: ["upstream", "audit"], ...hmac };
  const lab = await openLab(context, undefined, { webhook, targets: { audit: { url: audit.url, sign: "sender" } } });
  const { body, headers } = sendNow(scheme, { id: "a", event_id: "a" }, "a");
  await lab.accept({ body, headers: { ...headers, ...own, ...CREDENTIALS, ...UNKNOWN, "content-language": "en" } });
  await lab.settled();
  const received = audit.received[0]?.headers ?? {};
  const expected = [...new Set([...COMMON, ...Object.keys({ ...headers, ...own })])].sort();
  expect(Object.keys(received).sort()).toEqual(expected);
  expect(Object.keys(CREDENTIALS).filter((name) => name in received)).toEqual([]);
  expect(received).toMatchObject({ host: audit.address, "user-agent": "node" });
  expect(lab.upstream.received).toMatchObject([{ headers: { ...CREDENTIALS, ...UNKNOWN } }]);
});

it.concurrent.for([
  ["X-Square-HmacSha256-Signature", ["square-environment", "x-square-retry"]],
  ["Square-Signature", ["square-environment", "x-square-retry"]],
  ["X-Signature", []],
  ["Signature", []],
] as const)("a url target gets the headers that it names, and those like %s", async ([name, alike], context) => {
  const audit = await openReceiver(context);
  const webhook = { scheme: "hmac", ...HMAC_SENDER, signature: `header:${name}`, targets: ["audit"] };
  const named = { "X-Event-Name": "sender", "X-Absent": "sender" };
  const targets = { audit: { url: audit.url, sign: "none", headers: named } };
  const lab = await openLab(context, undefined, { webhook, targets });
  const { body, headers } = sendNow("hmac", { id: "a" });
  const others = ["square-environment", "x-square-retry", "x-square-token", "squared", "x-origin-verify", "x-other"];
  const further = { ...Object.fromEntries(others.map((other) => [other, "1"])), "x-event-name": "paid" };
  const signature = { [name.toLowerCase()]: headers["x-signature"] ?? "" };
  await lab.accept({ body, headers: { ...headers, ...signature, ...further } });
  await lab.settled();
  const received = audit.received[0]?.headers ?? {};
  expect([...others, "x-absent"].filter((other) => other in received)).toEqual(alike);
  expect(received["x-event-name"]).toBe("paid");
});

it.concurrent("sends fixed headers, and keeps them when new settings are invalid", async (context) => {
  const audit = await openReceiver(context);
  const lab = await openLab(context, undefined, { env: { GATEWAY: "Bearer 0123456789/abcdefghij" } });
  const file = join(lab.folder, "key");
  writeFileSync(file, "first key\n");
  const settings = (headers: object) => ({
    webhook: { targets: ["audit"] },
    targets: { audit: { ...QUICK, url: audit.url, sign: "none", max_attempts: 1, headers } },
  });
  const headers = { Authorization: "env:GATEWAY", "User-Agent": `file:${file}` };
  await lab.reload(settings(headers));
  audit.respond = (_, response) => void response.writeHead(401).end("token 0123456789/abcdefg... is revoked");
  await lab.accept(event("a", {}, { authorization: "of the sender" }));
  await lab.settled({ dead: 1 });
  const expected = { authorization: "Bearer 0123456789/abcdefghij", "user-agent": "first key" };
  expect(audit.received).toMatchObject([{ headers: expected }]);
  const lastError = "the target returned 401\nbody: token***... is revoked";
  const address = { ...lab.address("a"), operation: `${PATH}#audit` };
  expect(await lab.deps.store.get(address)).toMatchObject({ record: { lastError } });

  lab.write(settings({ ...headers, "Content-Length": "env:GATEWAY" }));
  await eventually(() => expect(JSON.stringify(lab.logged)).toContain("targets.audit.headers: Content-Length"));
  await lab.accept(event("b"));
  await lab.settled({ dead: 2 });
  expect(audit.received[1]).toMatchObject({ headers: expected });
  expect(JSON.stringify(lab.logged)).not.toMatch(/0123456789\/|first key/);
});

it("reads a header's file again after 10 s, and keeps the value if the file is invalid", ({ onTestFinished }) => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "key");
  writeFileSync(file, "first");
  const targets = { audit: { url: "http://localhost/", sign: "none", headers: { "X-Api-Key": `file:${file}` } } };
  const target = readInbox({ targets }, [], {}, []).targets.get("audit") ?? expect.unreachable();
  const files = new SecretFiles(openLogger({ level: "error", out: { write: () => {} } }));
  const now = vi.spyOn(performance, "now");
  onTestFinished(() => now.mockRestore());
  const values = ["second", "third", "two\nlines"].map((text, n) => {
    writeFileSync(file, text);
    now.mockReturnValue(n * 10_000);
    return files.headerValuesOf(target);
  });
  expect(values).toEqual([["second"], ["third"], ["third"]]);
});

it.each<readonly [object, RegExp]>([
  [{ headers: { "X Key": "env:KEY" } }, /headers: "X \*\*\*" is not a header name/],
  [{ headers: { "X-Key": "abc" } }, /headers: X-Key must be one env:NAME or file:PATH/],
  [{ headers: { "X-Key": "env:UNSET" } }, /headers\.X-Key: env:UNSET is not set/],
  [{ headers: { "X-Key": "env:LINES" } }, /headers\.X-Key: env:LINES must be one line/],
  [{ headers: { "X-Key": "env:KEY", "x-key": "env:KEY" } }, /headers: x-key appears twice/],
  [{ headers: { "X-Key": "sender" } }, /headers: X-Key may be a credential.*Remove it/],
  [{ headers: ["X-Key"] }, /headers: must map header names/],
  ...["Host", "Transfer-Encoding", "content-type", "Webhook-Signature", "Onceward-Attempt", "X-Hub-Signature-256"].map(
    (name) => [{ headers: { [name]: "env:KEY" } }, RegExp(`headers: ${name} .*Remove it`)] as const,
  ),
  [{ events: [] }, /events: must list event types/],
  [{ events: ["*.paid"] }, /events: must list event types/],
])("rejects the target setting %j by name", (fields, expected) => {
  const [environment, problems] = [{ KEY: "a value of some length", LINES: "a\r\nb: c" }, [] as string[]];
  const webhook = { path: PATH, scheme: "github", secrets: "env:KEY", targets: ["audit"] };
  const targets = { audit: { url: "http://localhost/", sign: "none", ...fields } };
  readInbox({ targets }, readWebhooks([webhook], environment, problems), environment, problems);
  expect(problems).toEqual([expect.stringMatching(RegExp(`^targets\\.audit\\.${expected.source}`))]);
});
