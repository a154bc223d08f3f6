/** A target with a token, a client certificate, event headers and `dead_letter_on`, on every store. */
import { writeFileSync } from "node:fs";
import type { Server } from "node:https";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { expect, it, onTestFinished, vi } from "vitest";
import { folder } from "../../copy/lab.ts";
import { keySettings } from "../../encryption/keys.ts";
import { embeddedStore, postgresStore, shardedStore } from "../../erase/dumps.ts";
import { authority } from "../../support/certificates.ts";
import { event, eventually, openLab, openReceiver, QUICK } from "./lab.ts";

const STORES = { embedded: embeddedStore, Redis: () => shardedStore(0), PostgreSQL: postgresStore };
const REJECTED = "the target: TLS alert: certificate required. Check the client certificate";
const TOKENS = { first: "Zq7tokenOfTheFirst", second: "Vx3secondsOwnToken" };

/** A target that requires a client certificate, and the files that a sidecar needs for it. */
async function openTarget() {
  const receiver = await openReceiver({ onTestFinished }, authority("unused").issue("localhost"));
  const server = Object.assign(receiver.server as Server, { requestCert: true, rejectUnauthorized: true });
  const path = folder();
  const files = { ca: join(path, "ca.crt"), certificate: join(path, "tls.crt"), private_key: join(path, "tls.key") };
  const secrets = Object.values(TOKENS).map((token) => token.slice(0, 10));
  const trusted: string[] = [];
  /** Both sides get a new CA. Open connections stay. */
  const rotate = (name: keyof typeof TOKENS) => {
    const ca = authority(`CA of ${name}`);
    const own = ca.issue("localhost");
    const client = ca.issue(name);
    trusted.push(ca.certificate);
    server.setSecureContext({ cert: own.certificate, key: own.privateKey, ca: trusted });
    writeFileSync(files.ca, ca.certificate);
    writeFileSync(files.certificate, client.certificate);
    writeFileSync(files.private_key, client.privateKey);
    writeFileSync(join(path, "token"), `${TOKENS[name]}\n`);
    secrets.push(client.privateKey.split("\n")[2] ?? "");
  };
  rotate("first");
  const headers = { Authorization: `Bearer file:${path}/token`, "Event-Key": "event:key", "X-Region": "text:eu" };
  const seen: string[] = [];
  receiver.respond = ({ id, headers: got }, response) => {
    const { CN } = (response.socket as TLSSocket).getPeerCertificate().subject;
    seen.push([got["event-key"], got["x-region"], CN, got.authorization].join(" "));
    response.writeHead(id === "invalid" ? 422 : 200).end(`eu: ${got.authorization}`);
  };
  const plain = { ...QUICK, url: receiver.url, sign: "none", max_attempts: 0, ca: files.ca };
  return { receiver, seen, secrets, rotate, plain, whole: { ...plain, ...files, headers, dead_letter_on: [422] } };
}

const settings = (audit: object) => ({ webhook: { targets: ["audit"] }, targets: { audit } });

it.each(Object.entries(STORES).flatMap(([kind, open]) => ["plain", "encrypted"].map((mode) => ({ kind, mode, open }))))(
  "the settings apply after a reload, and no credential is logged or stored: $kind, $mode",
  async ({ mode, open }) => {
    const store = await open();
    const { seen, secrets, plain, whole } = await openTarget();
    const env = mode === "encrypted" ? keySettings(folder()) : {};
    const lab = await openLab({ onTestFinished }, store.url, { ...settings(plain), env });
    await lab.accept(event("waiting"));
    await eventually(() => expect(JSON.stringify(lab.logged)).toContain(REJECTED));
    await lab.reload(settings(whole));
    await lab.settled();
    await lab.accept(event("invalid"));
    await lab.settled({ dead: 1 });
    expect(seen).toEqual(["waiting", "invalid"].map((key) => `${key} eu first Bearer ${TOKENS.first}`));
    await lab.stop();
    const kept = Buffer.concat([...(await store.dump()), Buffer.from(JSON.stringify(lab.logged))]);
    expect(kept.includes("body: eu")).toBe(mode === "plain");
    expect(secrets.filter((secret) => kept.includes(secret))).toEqual([]);
  },
);

it("a new token, certificate and CA apply without a reload, although the old connection stays open", async () => {
  const { receiver, seen, rotate, whole } = await openTarget();
  const lab = await openLab({ onTestFinished }, undefined, settings({ ...whole, concurrency: 1 }));
  const { respond } = receiver;
  const queued = Promise.withResolvers<void>();
  receiver.respond = (request, response) => queued.promise.then(() => respond(request, response));
  await lab.accept(event("a"));
  await eventually(() => receiver.received.length > 0);
  await lab.accept(event("b"));
  rotate("second");
  const realNow = performance.now.bind(performance);
  const now = vi.spyOn(performance, "now").mockImplementation(() => realNow() + 10_000);
  onTestFinished(() => now.mockRestore());
  queued.resolve();
  await lab.settled();
  expect(seen).toEqual([`a eu first Bearer ${TOKENS.first}`, `b eu second Bearer ${TOKENS.second}`]);
});
