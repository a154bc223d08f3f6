import { once } from "node:events";
import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { type OpenOptions, openOnceward } from "../../clients/typescript/src/index.ts";
import { type Authority, authority } from "../support/certificates.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, refusalIn, refusalOf } from "../support/grpc.ts";
import { openKeepAlive } from "../support/keep-alive.ts";
import {
  type AccessEntry,
  accessFileText,
  ENTRIES,
  type SecuredSidecar,
  startSecured,
  TOKENS,
  testToken,
  WORKLOAD,
} from "../support/secured.ts";
import { openSession } from "../support/session.ts";
import { freshFolder } from "../support/sidecar.ts";
import { BOUND, bearer, metric, postJson, rejections, tlsClient } from "./wire.ts";

const WITHOUT_CALLER = ENTRIES.filter(({ name }) => name !== "caller");

/** Updates files as the kubelet updates a Secret: it writes a new directory and swaps the link `..data`. */
function secretVolume(path: string) {
  let [version, contents]: [number, Record<string, string>] = [0, {}];
  return (changed: Readonly<Record<string, string>>) => {
    const added = Object.keys(changed).filter((name) => !(name in contents));
    contents = { ...contents, ...changed };
    mkdirSync(join(path, `..${++version}`));
    for (const [name, text] of Object.entries(contents)) writeFileSync(join(path, `..${version}`, name), text);
    symlinkSync(`..${version}`, join(path, "..data_tmp"));
    renameSync(join(path, "..data_tmp"), join(path, "..data"));
    for (const name of added) symlinkSync(join("..data", name), join(path, name));
    rmSync(join(path, `..${version - 1}`), { recursive: true, force: true });
  };
}

/** Calls without pause, on a stream and by unary calls. */
function startLoad(name: string, options: OpenOptions, { completes = true } = {}) {
  const client = openOnceward({ ...options, timeoutMs: 20_000 });
  const failures: unknown[] = [];
  let [started, ran, done, isStopped] = [0, 0, 0, false];
  const loop = async () => {
    while (!isStopped) {
      const key = `${name}-${started++}`;
      try {
        if (completes) await client.once("charge", key, () => void ran++);
        else await client.begin({ operation: "charge", key });
        await client.get({ operation: "charge", key });
        done++;
      } catch (error) {
        failures.push(error);
        return;
      }
    }
  };
  const loops = Promise.all([loop(), loop(), loop()]);
  return {
    failures,
    async progresses() {
      const target = done + 10;
      await eventually(() => done >= target || failures.length > 0, BOUND);
    },
    async stop() {
      isStopped = true;
      await loops;
      client.close();
      return { failures, repeatedOrLost: ran - done };
    },
  };
}

describe("rotation under load, by symlink swap", () => {
  it("replaces tokens, certificates and CAs, and fails only a removed caller", async () => {
    const folder = freshFolder();
    onTestFinished(folder.remove);
    const [update, at] = [secretVolume(folder.path), (name: string) => join(folder.path, name)];
    const [oldCa, newCa] = [authority("Old CA"), authority("New CA")];
    const [oldToken, newToken] = [testToken("old"), testToken("new")];
    const pair = (file: string, ca: Authority, name: string) => {
      const { certificate, privateKey } = ca.issue(name);
      return { [`${file}.crt`]: certificate, [`${file}.key`]: privateKey };
    };
    const pairs = (ca: Authority) => ({ ...pair("tls", ca, "127.0.0.1"), ...pair("client", ca, WORKLOAD) });
    const access = (entries: readonly AccessEntry[], ...tokens: string[]) =>
      accessFileText([...entries, { name: "rotated", role: "caller", tokens }]);
    update({ ...pairs(oldCa), "ca.crt": oldCa.certificate, token: oldToken, access: access(ENTRIES, oldToken) });
    const env = {
      ONCEWARD_TLS_CERTIFICATE: at("tls.crt"),
      ONCEWARD_TLS_PRIVATE_KEY: at("tls.key"),
      ONCEWARD_TLS_CLIENT_CA: at("ca.crt"),
      ONCEWARD_ACCESS: at("access"),
    };
    const sidecar = await startSecured({ env });
    onTestFinished(() => sidecar.stop());
    const base = { address: sidecar.address, ca: at("ca.crt") };
    const loads = [
      startLoad("token", { ...base, tokenFile: at("token") }),
      startLoad("certificate", { ...base, certificate: at("client.crt"), privateKey: at("client.key") }),
      startLoad("removed", { ...base, token: TOKENS.caller }, { completes: false }),
    ] as const;
    const step = async (changed: Record<string, string>) => {
      await sidecar.reloadAfter(() => update(changed));
      await Promise.all(loads.map((load) => load.progresses()));
    };
    await step({ "ca.crt": oldCa.certificate + newCa.certificate, access: access(ENTRIES, oldToken, newToken) });
    await step(pairs(newCa));
    // The client's token changes in the same instant as the old one is removed.
    await step({ "ca.crt": newCa.certificate, token: newToken, access: access(ENTRIES, newToken) });
    expect(loads[2].failures).toEqual([]);
    await sidecar.reloadAfter(() => update({ access: access(WITHOUT_CALLER, newToken) }));
    await eventually(() => loads[2].failures.length === 3, BOUND);
    expect((await loads[2].stop()).failures).toMatchObject(Array(3).fill({ code: "UNAUTHENTICATED" }));
    await Promise.all([loads[0].progresses(), loads[1].progresses()]);
    for (const load of loads.slice(0, 2)) expect(await load.stop()).toEqual({ failures: [], repeatedOrLost: 0 });
    const late = openOnceward({ ...base, token: oldToken });
    await expect(late.admin.stats().finally(late.close)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  });
});

describe("a changed file", () => {
  let sidecar: SecuredSidecar;
  let client: Client;
  beforeEach(async () => {
    sidecar = await startSecured();
    client = tlsClient(sidecar);
  });
  afterEach(async () => {
    client.close();
    await sidecar.stop();
  });

  async function keptLease(namespace: string) {
    const at = { namespace, resource: "report" };
    const { leaseId, fencingToken } = await client.acquire(at, bearer(TOKENS.caller));
    const kept = openKeepAlive(client, { ...at, leaseId, fencingToken }, bearer(TOKENS.caller));
    await eventually(() => kept.told.length > 0, BOUND);
    return kept;
  }

  it("applies a new role and new namespaces to open streams", async () => {
    const session = openSession(client, bearer(TOKENS.caller));
    const begin = async (key: string) => {
      const { begin: response, error } = await session.call({ begin: { address: { key } } });
      return error ? refusalIn(error).code : response?.outcome;
    };
    const [inDefault, inPayments] = [await keptLease("default"), await keptLease("payments")];
    const setCaller = (role: AccessEntry["role"]) =>
      sidecar.setCallers([{ name: "caller", role, tokens: [TOKENS.caller], namespaces: ["default"] }]);
    await setCaller("caller");
    expect([await begin("a"), (await inPayments.ended).code]).toEqual(["STARTED", "PERMISSION_DENIED"]);
    await setCaller("observer");
    expect([await begin("b"), (await inDefault.ended).code]).toEqual(["PERMISSION_DENIED", "PERMISSION_DENIED"]);
    await setCaller("operator");
    expect(await begin("b")).toBe("STARTED");
  });

  it("answers a removed caller's received calls, and then ends its streams", async () => {
    const address = { key: "awaited" };
    const { attempt } = await client.begin({ address }, bearer(TOKENS.root));
    const [session, idle] = [openSession(client, bearer(TOKENS.caller)), openSession(client, bearer(TOKENS.caller))];
    const waiting = session.call({ begin: { address, waitMs: 30_000 } });
    const kept = await keptLease("default");
    await expect.poll(() => metric(sidecar, "onceward_waiting_calls"), BOUND).toBe(1);
    await sidecar.setCallers(WITHOUT_CALLER);
    expect([(await idle.ended).code, (await kept.ended).code]).toEqual(["UNAUTHENTICATED", "UNAUTHENTICATED"]);
    const late = expect(session.call({ begin: { address: { key: "late" } } })).rejects.toThrow("UNAUTHENTICATED");
    await client.complete(
      { address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" },
      bearer(TOKENS.root),
    );
    expect((await waiting).begin).toMatchObject({ outcome: "REPLAY" });
    await late;
    expect(await rejections(sidecar, "unknown_token"), "one for each stream").toBe(3);
    expect(await client.get({ address: { key: "late" } }, bearer(TOKENS.root))).toMatchObject({ found: false });
  });

  it("rejects a JSON request whose body arrives after its caller was removed", async () => {
    const headers = { "content-type": "application/json", expect: "100-continue", ...bearer(TOKENS.caller).metadata };
    const url = `https://${sidecar.ready.web}/onceward.v1.IdempotencyService/Begin`;
    const sent = request(url, { method: "POST", headers, ca: readFileSync(sidecar.files.ca) });
    await once(sent, "continue");
    await sidecar.setCallers(WITHOUT_CALLER);
    const address = { key: "late-body" };
    const [response] = await once(sent.end(JSON.stringify({ address })), "response");
    expect(response.resume().statusCode).toBe(401);
    expect(await client.get({ address }, bearer(TOKENS.root))).toMatchObject({ found: false });
  });

  it("disconnects a certificate whose CA was removed", async () => {
    const { files } = sidecar;
    const byCertificate = tlsClient(sidecar, files.client.good);
    onTestFinished(() => byCertificate.close());
    const session = openSession(byCertificate);
    await session.call({ get: { address: { key: "a" } } });
    const trusted = files.write("trusted.crt", readFileSync(files.ca));
    await sidecar.reloadAfter(() => files.write("ca.crt", readFileSync(files.foreignCa)));
    expect(await session.ended).toMatchObject({ code: "UNAVAILABLE" });
    const again = (pair: typeof files.client.good) =>
      postJson({ ...sidecar, files: { ...files, ca: trusted } }, "AdminService/GetStats", {}, { pair });
    expect([(await again(files.client.good)).status, (await again(files.client.foreign)).status]).toEqual([401, 200]);
  });

  it("never opens access when it is broken, and is reported until it is fixed", async () => {
    const { files } = sidecar;
    const failed = (file: string) => metric(sidecar, `onceward_access_reload_failed{onceward_file="${file}"}`);
    const expectUnchanged = async (file: string) => {
      expect(await refusalOf(client.getStats({}))).toMatchObject({ code: "UNAUTHENTICATED" });
      const { warnings } = await client.getServerInfo({}, bearer(TOKENS.caller));
      expect([warnings.some(({ code }) => code === "RELOAD_FAILED"), await failed(file)]).toEqual([true, 1]);
    };
    for (const change of [
      () => files.write("access.yaml", ""),
      () => files.write("access.yaml", accessFileText(ENTRIES).slice(0, -40)),
      () => rmSync(files.access),
    ]) {
      await sidecar.reloadAfter(change);
      await expectUnchanged("access");
    }
    await sidecar.setCallers(ENTRIES);
    expect(await failed("access")).toBe(0);
    await sidecar.reloadAfter(() => files.write("server.key", readFileSync(files.server.foreign.privateKey)));
    await expectUnchanged("tls_certificate");
    const trusted = files.write("trusted.crt", readFileSync(files.ca));
    await sidecar.reloadAfter(() => files.write("ca.crt", "not PEM"));
    await expectUnchanged("tls_client_ca");
    const fresh = (pair: typeof files.client.good) =>
      postJson({ ...sidecar, files: { ...files, ca: trusted } }, "AdminService/GetStats", {}, { pair });
    expect([(await fresh(files.client.good)).status, (await fresh(files.client.foreign)).status]).toEqual([200, 401]);
    await sidecar.setCallers([]);
    expect(await refusalOf(client.getStats({}, bearer(TOKENS.root)))).toMatchObject({ code: "UNAUTHENTICATED" });
  });
});
