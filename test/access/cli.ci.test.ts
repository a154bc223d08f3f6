import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { parseAccessFile } from "../../src/config/access/file.ts";
import { tokenDigest } from "../../src/config/access/grant.ts";
import { labels, onceward } from "../cli/process.ts";
import { eventually } from "../support/eventually.ts";
import { ENTRIES, type SecuredSidecar, startSecured, TOKENS } from "../support/secured.ts";
import { BOUND, metric, rejections } from "./wire.ts";

let sidecar: SecuredSidecar;
beforeAll(async () => {
  sidecar = await startSecured();
});
afterAll(() => sidecar.stop());

const AS_CALLER = { ONCEWARD_TOKEN: TOKENS.caller };

function run(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
  return onceward(args, { env: { ONCEWARD_ADDRESS: sidecar.address, ONCEWARD_CALLER_CA: sidecar.files.ca, ...env } });
}

function scratch(name: string): string {
  return join(dirname(sidecar.files.ca), name);
}

describe("onceward token", () => {
  it("prints an entry that admits the token, which is only on stderr", async () => {
    const { stdout, stderr } = await onceward(["token", "a: #b", "--role", "observer", "--namespace", "x,y"]);
    const [token = ""] = /ow_[\w-]{43}$/m.exec(stderr) ?? [];
    expect(stdout).not.toContain(token);
    const grant = parseAccessFile(`callers:\n${stdout}`, { hasClientCa: false }).byDigest.get(tokenDigest(token));
    expect(grant).toEqual({ name: "a: #b", role: "observer", namespaces: new Set(["x", "y"]) });
  });

  it("writes a private token file, and never overwrites one", async () => {
    const args = ["token", "api", "--namespace", "*", "--json", "--out", scratch("api.token")];
    const { stdout } = await onceward(args);
    expect(await onceward(args)).toMatchObject({ code: 2, stdout: "", stderr: expect.stringContaining("it exists") });
    const digest = tokenDigest(readFileSync(scratch("api.token"), "utf8").trim());
    expect(JSON.parse(stdout)).toEqual({
      entry: { name: "api", token_sha256: digest, namespaces: "*", role: "caller" },
    });
    expect(statSync(scratch("api.token")).mode & 0o777).toBe(0o600);
  });
});

describe("onceward whoami", () => {
  it("prints the name, role and namespaces of a certificate", async () => {
    const { certificate, privateKey } = sidecar.files.client.good;
    const { stdout } = await run(["whoami"], {
      ONCEWARD_CALLER_CERTIFICATE: certificate,
      ONCEWARD_CALLER_PRIVATE_KEY: privateKey,
    });
    expect(labels(stdout)).toEqual({ name: "workload", role: "caller", namespaces: "default, payments" });
  });

  it("says so if there is no access control, where a token is ignored", async () => {
    const open = await startSecured({ server: "none", env: { ONCEWARD_ACCESS: "" } });
    onTestFinished(() => open.stop());
    const { stdout } = await onceward(["whoami", "--json", "--address", open.address], { env: AS_CALLER });
    expect(JSON.parse(stdout)).toEqual({ authenticated: false, name: "", role: "operator", namespaces: ["*"] });
    const { stderr } = await run(["whoami", "--address", `https://${open.address}`]);
    expect(stderr).toContain("it does not use TLS: remove https://");
  });
});

describe("a listener beyond loopback without access control", () => {
  it("serves with open_access, and is counted in a metric", async () => {
    const env = { ONCEWARD_ACCESS: "", ONCEWARD_LISTEN: "0.0.0.0:0", ONCEWARD_OPEN_ACCESS: "true" };
    const open = await startSecured({ server: "none", env });
    onTestFinished(() => open.stop());
    const address = open.address.replace("0.0.0.0", "127.0.0.1");
    expect(await onceward(["info", "--check", "--allow=VOLATILE_STORE", "--address", address])).toMatchObject({
      code: 0,
    });
    expect(await metric(open, "onceward_access_open_listeners")).toBe(1);
  });
});

describe("with TLS", () => {
  it.each(["check", "wait"])("onceward %s needs no credential", async (command) => {
    expect(await run([command])).toMatchObject({ code: 0, stderr: "" });
  });

  it("onceward lease run holds a lease", async () => {
    const ended = await run(["lease", "run", "--resource", "report", "--", "echo", "held"], AS_CALLER);
    expect(ended).toMatchObject({ code: 0, stdout: "held\n" });
  });

  it("onceward run retries a rejected Complete until its token is admitted again", async () => {
    const [began, goOn] = [scratch("began"), scratch("go-on")];
    const script = `touch ${began}; until [ -e ${goOn} ]; do sleep 0.1; done; echo charged`;
    const first = run(["run", "order-1", "--lease", "10m", "--", "sh", "-c", script], AS_CALLER);
    await eventually(() => existsSync(began), BOUND);
    const before = await rejections(sidecar, "unknown_token");
    await sidecar.setCallers([]);
    sidecar.files.write("go-on", "");
    await eventually(async () => (await rejections(sidecar, "unknown_token")) > before + 1, BOUND);
    await sidecar.setCallers(ENTRIES);
    expect(await first).toMatchObject({ code: 0, stdout: "charged\n" });
    const replay = await run(["run", "order-1", "--", "sh", "-c", script], AS_CALLER);
    expect(replay).toMatchObject({ code: 0, stdout: "charged\n" });
  });
});

describe("a failure names its cause, and no command runs", () => {
  it.each<[string, () => Record<string, string>, number]>([
    ['or send the header "authorization: Bearer TOKEN"', () => ({}), 2],
    ["observer has the role observer", () => ({ ONCEWARD_TOKEN: TOKENS.observer }), 2],
    ["not signed by a trusted CA: set ONCEWARD_CALLER_CA", () => ({ ONCEWARD_CALLER_CA: sidecar.files.foreignCa }), 69],
    ["use the port of ONCEWARD_LISTEN", () => ({ ONCEWARD_ADDRESS: `https://${sidecar.ready.web}` }), 69],
    ["accepts only TLS", () => ({ ONCEWARD_ADDRESS: sidecar.ready.listen, ONCEWARD_CALLER_CA: "" }), 2],
    ["ONCEWARD_TOKEN_FILE names a file that does not exist", () => ({ ONCEWARD_TOKEN_FILE: scratch("absent") }), 78],
  ])("%s", async (cause, env, code) => {
    const ended = await run(["run", "order-2", "--timeout", "3s", "--", "echo", "ran"], env());
    expect(ended).toEqual({ code, stdout: "", stderr: expect.stringContaining(cause) });
  });
});

describe("an invalid access file", () => {
  it.each(["serve", "config"])("ends onceward %s with status 78", async (command) => {
    const env = { ONCEWARD_ACCESS: sidecar.files.write("invalid.yaml", "callers:\n  - name: a\n") };
    const listeners = { ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" };
    const ended = await onceward([command], { env: { ...env, ...listeners } });
    expect(ended).toMatchObject({ code: 78, stderr: expect.stringContaining("ONCEWARD_ACCESS: callers[0].role") });
  });
});
