/** A target's CA file, and the expiry of the client certificate for a target. */
import { writeFileSync } from "node:fs";
import type { Server } from "node:https";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { onceward } from "../../cli/process.ts";
import { folder } from "../../copy/lab.ts";
import { settingsFile } from "../../deployment/fleet.ts";
import { start } from "../../deployment/processes.ts";
import { type Authority, authority, type Identity } from "../../support/certificates.ts";
import { redisLab } from "../../support/redis-lab.ts";
import { AOF_ALWAYS } from "../../support/redis-server.ts";
import { killAll } from "../../support/sidecar.ts";
import { event, eventually, openLab, openReceiver, QUICK } from "./lab.ts";

const PAST = { notAfter: new Date("2021-01-01") };
const root = authority("Root");

const redis = redisLab();
afterEach(killAll);

function saved(content: string, path = join(folder(), "file.pem")): string {
  writeFileSync(path, content);
  return path;
}

describe("a target whose certificate comes from an intermediate CA", () => {
  const issuer = root.intermediate("Issuer");
  const expired = root.intermediate("Expired", PAST);
  async function deliver(by: Authority, host: string, ...trusted: Identity[]) {
    const { certificate, privateKey } = by.issue(host);
    const receiver = await openReceiver({ onTestFinished }, { certificate: certificate + by.certificate, privateKey });
    const ca = saved(trusted.map((one) => one.certificate).join(""));
    const targets = { audit: { ...QUICK, url: receiver.url, sign: "none", ca } };
    const lab = await openLab({ onTestFinished }, undefined, { webhook: { targets: ["audit"] }, targets });
    await lab.accept(event("a"));
    return { lab, receiver };
  }

  it.each([
    ["only that CA", [issuer]],
    ["only the root", [root]],
    ["both, after an expired one", [expired, issuer, root]],
  ])("gets its events if ca has %s", async (_, trusted) => {
    const { lab, receiver } = await deliver(issuer, "localhost", ...trusted);
    await lab.settled();
    expect(receiver.ids()).toEqual(["a"]);
  });

  it.each([
    ["ca has a sibling", issuer, "localhost", root.intermediate("Sibling"), /Check this target's ca/],
    ["ca has a namesake", issuer, "localhost", root.intermediate("Issuer"), /signature/],
    ["it is for another host", issuer, "other.example", issuer, /altnames/],
    ["that CA has expired", expired, "localhost", expired, /expired/],
  ])("gets nothing if %s", async (_, by, host, trusted, error) => {
    const { lab, receiver } = await deliver(by, host, trusted);
    await eventually(() => expect(JSON.stringify(lab.logged)).toMatch(error));
    expect(receiver.ids()).toEqual([]);
  });

  it("gets nothing if ca also has the root, which has expired", async () => {
    const oldRoot = authority("Old root", PAST);
    const orphan = oldRoot.intermediate("Orphan");
    const { lab, receiver } = await deliver(orphan, "localhost", orphan, oldRoot);
    await eventually(() => expect(JSON.stringify(lab.logged)).toMatch(/expired/));
    expect(receiver.ids()).toEqual([]);
  });
});

it("reports an expired client certificate while its target is idle, until the advice is followed", async () => {
  // Like nginx, this target completes the handshake, and then responds with 400.
  const receiver = await openReceiver({ onTestFinished }, root.issue("localhost"));
  const own = root.issue("localhost");
  const server = Object.assign(receiver.server as Server, { requestCert: true, rejectUnauthorized: false });
  server.setSecureContext({ cert: own.certificate, key: own.privateKey, ca: root.certificate });
  const accepted: string[] = [];
  receiver.respond = ({ id }, { socket }) => ((socket as TLSSocket).authorized && accepted.push(id) ? 200 : 400);
  const pair = ({ certificate, privateKey }: Identity) => certificate + privateKey;
  const file = saved(pair(root.issue("sidecar", PAST)));
  const tls = { ca: saved(root.certificate), certificate: file, private_key: file };
  const target = { url: receiver.url, sign: "none", max_attempts: 1, breaker_failures: 0, ...tls };
  const topics = [{ name: "orders", namespace: "shop", targets: ["ledger"] }];
  const store = (await redis.server({ args: AOF_ALWAYS })).url();
  const sidecar = await start(store, settingsFile({ topics, targets: { ledger: target, unused: target } }));
  const validity = async () => (await sidecar.scrape()).match(/^onceward_\w*certificate_validity.*$/gm);
  const advice = /ledger.certificate expired at 2021-01-01.*replace the file, and redrive .* in namespace shop/;
  expect(await sidecar.warnings()).toMatchObject([
    { code: "CERTIFICATE_EXPIRED", message: expect.stringMatching(advice) },
  ]);
  expect(await sidecar.check()).toMatchObject({ code: 1 });
  const series = 'onceward_target_certificate_validity_seconds{onceward_inbox_target="ledger"}';
  expect(await validity()).toEqual([expect.stringContaining(`${series} -`)]);
  const lifetime = /^onceward_target_certificate_lifetime_seconds\{onceward_inbox_target="ledger"\} (\d+)$/m;
  expect(Number(lifetime.exec(await sidecar.scrape())?.[1])).toBe(366 * 24 * 3600);

  await sidecar.client.enqueue("orders", "a", { id: "a" }, { namespace: "shop" });
  const queues = async () => (await sidecar.client.call("InboxService/ListQueues", { namespace: "shop" })).queues;
  await expect.poll(async () => Number((await queues())[0]?.dead)).toBe(1);
  saved(pair(root.issue("sidecar")), file);
  await expect.poll(validity).toEqual([expect.stringMatching(/\} \d/)]);
  const redrive = "inbox redrive orders --namespace shop --target ledger --reason renewed".split(" ");
  expect(await onceward([...redrive, "--address", sidecar.ready.listen])).toMatchObject({ code: 0 });
  await expect.poll(() => accepted).toEqual(["a"]);
  await expect.poll(sidecar.warnings).toEqual([]);
});
