/** A target's `headers`, `dead_letter_on` and TLS files, as they are read and read again. */
import { randomUUID } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { readInbox } from "../../src/config/inbox.ts";
import { loadSettings } from "../../src/config/load.ts";
import { readWebhooks } from "../../src/config/webhooks.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { SecretFiles } from "../../src/proxy/webhooks/secrets.ts";
import { openLogger } from "../../src/telemetry/logger.ts";
import { authority } from "../support/certificates.ts";
import { freshFolder } from "../support/sidecar.ts";

const folder = freshFolder();
afterAll(folder.remove);

function file(contents: string | Buffer): string {
  const path = join(folder.path, `${randomUUID()}.pem`);
  writeFileSync(path, contents);
  return path;
}

const CA = authority("CA");
const FIRST = CA.issue("first");
const SECOND = CA.issue("second");
const pair = () => ({ certificate: file(FIRST.certificate), private_key: file(FIRST.privateKey) });
const ENVIRONMENT = { SECRET: "a value of some length", TOKEN: "t0ken", WHOLE: "Bearer t0ken" };

function read(fields: object, name = "audit") {
  const problems: string[] = [];
  const webhook = { path: "/hooks", scheme: "github", secrets: "env:SECRET", targets: [name] };
  const targets = { [name]: { ...(name === "audit" && { url: "https://localhost/", sign: "none" }), ...fields } };
  const inbox = readInbox({ targets }, readWebhooks([webhook], ENVIRONMENT, problems), ENVIRONMENT, problems);
  return { problems: problems.map((text) => text.replace(`targets.${name}.`, "")), target: inbox.targets.get(name) };
}

it.each<readonly [object, RegExp]>([
  [{ "X-Id": "event:name" }, /^headers: X-Id must be one of event:id, event:delivery, .*event:sequence$/],
  [{ "ce-specversion": 1 }, /^headers: ce-specversion must be .* use text:VALUE, event:FIELD or sender$/],
  [{ Authorization: "Basic env:TOKEN" }, /Only Bearer may precede it/],
  [{ Authorization: "Bearer text:t0ken" }, /^headers: Authorization must be one env:NAME or file:PATH/],
  [{ Authorization: "Bearer env:WHOLE" }, /^headers.Authorization: env:WHOLE contains a space: .* without Bearer$/],
  [{ Authorization: "Bearer env:UNSET" }, /env:UNSET is not set: set it to the token$/],
  [{ Authorization: "text:t0ken" }, /Authorization may be a credential.*: use env:NAME or file:PATH$/],
  [{ "X-API-KEY": "text:t0ken" }, /X-API-KEY may be a credential/],
  [{ "Idempotency-Key": "text:1" }, /Idempotency-Key must differ for each event: use event:delivery$/],
  ...["", "a\r\nb: c", "Zürich", "x".repeat(8193)].map((text): [object, RegExp] => [
    { "X-City": `text:${text}` },
    /^headers: X-City must have one line of at most 8192 printable ASCII characters after text:$/,
  ]),
  [{ "Content-Type": "text:text/plain" }, /^headers: Content-Type describes the event's body/],
  [{ "webhook-id": "event:id" }, /^headers: webhook-id is set for each delivery/],
  [{ "X-GitHub-Delivery": "event:id" }, /X-GitHub-Delivery signs or identifies the events of \/hooks. Remove it$/],
  [{ X_GitHub_Delivery: "text:1" }, /X_GitHub_Delivery signs or identifies/],
])("rejects the headers %j, and names the fix", (headers, expected) => {
  const { problems } = read({ headers });
  expect(problems).toEqual([expect.stringMatching(expected)]);
  expect(problems[0]).not.toContain("t0ken");
});

it("accepts text: for upstream, but not event:", () => {
  expect(read({ headers: { "X-Region": "text:eu" } }, "upstream").problems).toEqual([]);
  expect(read({ headers: { "X-Id": "event:id" } }, "upstream").problems).toEqual([
    "headers: event: is not allowed, because any client of the proxy could forge it. Use a target with a url",
  ]);
});

it("ignores letter case and spaces in a source, but not in a text", () => {
  const headers = { A: " Event: Key ", B: 'TEXT: W/"a, B" ', Authorization: "bearer  env:TOKEN" };
  expect(read({ headers }).target).toMatchObject({
    headers: [{ field: "key" }, { text: 'W/"a, B"' }, { kind: "secret" }],
    header_values: ["Bearer t0ken"],
  });
});

it.each([
  ["event:delivery", 0],
  ["event:id", 0],
  ["event:key", 1],
  ["env:TOKEN", 1],
])("an idempotency key from %s gets %i warnings", (source, count) => {
  const headers = { "X-Idempotency-Key": source, "X-Other-Key": "event:key" };
  const targets = { audit: { url: "http://localhost/", sign: "none", headers } };
  const path = file(JSON.stringify({ topics: [{ name: "orders", targets: ["audit"] }], targets }));
  const { hints } = loadSettings({ ...ENVIRONMENT, ONCEWARD_CONFIG: path }, parseYaml);
  const text = expect.stringMatching(/^targets.audit.headers.X-Idempotency-Key .* Use event:delivery$/);
  expect(hints).toMatchObject(Array(count).fill({ text }));
});

it("accepts only the 4xx statuses after which a retry is pointless", () => {
  const statuses = [200, 399, 400, 401, 403, 404, 408, 409, 410, 425, 429, 499, 500, 4220];
  const accepted = statuses.filter((status) => read({ dead_letter_on: [status] }).problems.length === 0);
  expect(accepted).toEqual([400, 403, 404, 409, 410, 499]);
  expect(read({ dead_letter_on: "409, 422" }).target?.dead_letter_on).toEqual([409, 422]);
});

it.each([
  ["a temporary status", { dead_letter_on: [422, 429] }, /^dead_letter_on: must not list 429, .* Remove it$/],
  ["a class of statuses", { dead_letter_on: ["4xx"] }, /^dead_letter_on: must list statuses .* such as \[409, 422\]$/],
  ["no key", { certificate: pair().certificate }, /^certificate: set both certificate and private_key/],
  ["no certificate", { private_key: pair().private_key }, /^certificate: set both/],
  ["a plain url", { ...pair(), url: "http://localhost/" }, /^certificate: applies only to an https url/],
  ["a missing key file", { ...pair(), private_key: "/missing/tls.key" }, /cannot read \/missing\/tls.key/],
  ["another key", { ...pair(), private_key: file(SECOND.privateKey) }, /must point to a matching pair/],
  ["a key as the certificate", { ...pair(), certificate: pair().private_key }, /a PEM file with a certificate/],
  [
    "a truncated chain",
    { ...pair(), certificate: file(FIRST.certificate + CA.certificate.slice(0, 200)) },
    /cannot be used for TLS \(bad end line\): copy the complete file/,
  ],
])("rejects %s, and names the fix", (_mistake, fields, expected) => {
  expect(read(fields).problems).toEqual([expect.stringMatching(expected)]);
});

it.each([
  [
    "2021-01-01",
    [{ text: "targets.audit.certificate expired at 2021-01-01T00:00:00.000Z: renew it", failsCheck: true }],
  ],
  ["2049-01-01", []],
])("a certificate that ends on %s fails the check if it has expired, but not the startup", (day, expected) => {
  const { certificate, privateKey } = CA.issue("sidecar", { notAfter: new Date(day) });
  const audit = {
    url: "https://localhost/",
    sign: "none",
    certificate: file(certificate),
    private_key: file(privateKey),
  };
  const path = file(JSON.stringify({ topics: [{ name: "orders", targets: ["audit"] }], targets: { audit } }));
  expect(loadSettings({ ONCEWARD_CONFIG: path }, parseYaml).hints).toMatchObject(expected);
});

it("reads one file with certificate and key, as Windows saves it", () => {
  const both = file(Buffer.from(`\ufeff${FIRST.privateKey}${FIRST.certificate}`.replaceAll("\n", "\r\n"), "utf16le"));
  expect(read({ ca: both, certificate: both, private_key: both }).problems).toEqual([]);
});

it("reads the TLS files again after 10 s, and keeps the CA or the pair while its files are invalid", () => {
  const paths = { ca: file(CA.certificate), ...pair() };
  const target = read(paths).target ?? expect.unreachable();
  const logged: string[] = [];
  const files = new SecretFiles(openLogger({ level: "warn", out: { write: (line) => void logged.push(line) } }));
  const now = vi.spyOn(performance, "now");
  onTestFinished(() => now.mockRestore());
  const at = (ms: number) => now.mockReturnValue(ms) && files.tlsOf(target);
  const first = { ca: CA.certificate, allowPartialTrustChain: false, cert: FIRST.certificate, key: FIRST.privateKey };
  const { certificate: ca } = authority("new CA");
  expect(at(0)).toEqual(first);

  writeFileSync(paths.ca, ca);
  writeFileSync(paths.private_key, SECOND.privateKey);
  expect(at(9999)).toEqual(first);
  expect(at(10_000)).toEqual({ ...first, ca });

  writeFileSync(paths.certificate, SECOND.certificate);
  rmSync(paths.ca);
  expect(at(20_000)).toEqual({ ...first, ca, cert: SECOND.certificate, key: SECOND.privateKey });
  expect(logged).toEqual([expect.stringContaining("matching pair"), expect.stringContaining("cannot read")]);
  expect(logged.join()).not.toContain(SECOND.privateKey.split("\n")[2]);
});
