import { inspect } from "node:util";
import { credentials } from "@grpc/grpc-js";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { type OpenOptions, openOnceward } from "../../clients/typescript/src/index.ts";
import { eventually } from "../support/eventually.ts";
import { type SecuredSidecar, startSecured, TOKENS } from "../support/secured.ts";
import { BOUND, rejections } from "./wire.ts";

let sidecar: SecuredSidecar;
beforeAll(async () => {
  sidecar = await startSecured({ env: { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" } });
});
afterAll(() => sidecar.stop());
afterEach(() => vi.unstubAllEnvs());

function open(options: OpenOptions, { address, files }: SecuredSidecar = sidecar) {
  const client = openOnceward({ address, ca: files.ca, timeoutMs: 20_000, ...options });
  onTestFinished(client.close);
  return client;
}

async function nameOf(options: OpenOptions): Promise<string | undefined> {
  return (await open(options).admin.serverInfo()).caller?.name;
}

describe("the TypeScript client", () => {
  it("runs an effect once over TLS, with a token or a certificate, also while it waits", async () => {
    const [byToken, byCertificate] = [open({ token: TOKENS.caller }), open(sidecar.files.client.good)];
    const effect = vi.fn(() => new Promise((resolve) => setTimeout(resolve, 200, "receipt")));
    const results = await Promise.all([byToken, byCertificate].map((client) => client.once("charge", "a", effect)));
    expect([results, effect.mock.calls.length]).toEqual([["receipt", "receipt"], 1]);
  });

  it("reads the variables, which options override", async () => {
    const { ca, client, write } = sidecar.files;
    vi.stubEnv("ONCEWARD_CALLER_CA", ca);
    vi.stubEnv("ONCEWARD_CALLER_CERTIFICATE", client.good.certificate);
    vi.stubEnv("ONCEWARD_CALLER_PRIVATE_KEY", client.good.privateKey);
    vi.stubEnv("ONCEWARD_TOKEN", "");
    expect(await nameOf({ ca: undefined })).toBe("workload");
    vi.stubEnv("ONCEWARD_TOKEN", TOKENS.observer);
    expect(await nameOf({})).toBe("observer");
    expect(await nameOf({ tokenFile: write("token", TOKENS.caller) })).toBe("caller");
  });

  it.each([
    ["a newline", `${TOKENS.caller}\n`],
    ["a byte order mark and CRLF", `\ufeff${TOKENS.caller}\r\n`],
  ])("reads a token file with %s", async (_name, content) => {
    expect(await nameOf({ tokenFile: sidecar.files.write("token", content) })).toBe("caller");
  });

  it.each(["\ufeff", ""])("rejects a token file in UTF-16 that starts with %j", (mark) => {
    const tokenFile = sidecar.files.write("utf-16", Buffer.from(`${mark}${TOKENS.caller}\r\n`, "utf16le"));
    expect(() => open({ tokenFile })).toThrow("tokenFile names a file that is UTF-16 or binary: save it as UTF-8 text");
  });

  it("keeps its token while the file is empty", async () => {
    const client = open({ tokenFile: sidecar.files.write("emptied", TOKENS.caller) });
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    sidecar.files.write("emptied", "");
    await eventually(async () => (await client.admin.stats()) && warn.mock.calls.length > 0, BOUND);
    expect(warn.mock.calls[0]?.[0]).toContain("tokenFile has no token");
  });

  it("resends a rejected call with a replaced token, even without retries", async () => {
    const client = open({ tokenFile: sidecar.files.write("replaced", TOKENS.unknown) });
    sidecar.files.write("replaced", TOKENS.caller);
    expect(await client.call("AdminService/GetServerInfo", {}, { retry: false })).toMatchObject({
      caller: { name: "caller" },
    });
  });

  it("retries a rejected Complete until the token file is fixed, and stores the whole result", async () => {
    const client = open({ tokenFile: sidecar.files.write("completing", TOKENS.caller) });
    const before = await rejections(sidecar, "unknown_token");
    const result = client.once("charge", "completing", async () => {
      sidecar.files.write("completing", TOKENS.unknown);
      // An open stream keeps its token, so wait until it has been closed as idle.
      await eventually(() => client.admin.stats().then(() => false, Boolean), BOUND);
      await new Promise((resolve) => setTimeout(resolve, 1100));
      return "receipt";
    });
    await eventually(async () => (await rejections(sidecar, "unknown_token")) > before + 3, BOUND);
    sidecar.files.write("completing", TOKENS.caller);
    expect(await result).toBe("receipt");
    expect(await client.once("charge", "completing", () => "again")).toBe("receipt");
  });
});

describe("a rejected call, even with fail_open,", () => {
  it.each([
    ["no token", {}, "default", "no token and no client certificate"],
    ["an unknown token", { token: TOKENS.unknown }, "default", "not in the sidecar's access file"],
    ["too low a role", { token: TOKENS.observer }, "default", "needs caller"],
    ["a foreign namespace", { token: TOKENS.caller }, "foreign", "has no access in namespace foreign"],
  ])("runs no effect with %s, and requeues a message", async (_name, options, namespace, cause) => {
    const [client, effect] = [open(options), vi.fn()];
    const error = { name: "NotRun", outcome: "denied", message: expect.stringContaining(cause) };
    await expect(client.once("charge", "denied", effect, { namespace })).rejects.toMatchObject(error);
    expect(await client.handle("charge", "denied", effect, { namespace })).toMatchObject({ action: "later", error });
    await expect(client.begin({ namespace, key: "denied" })).rejects.toMatchObject({ outcomeUnknown: false });
    expect(effect).not.toHaveBeenCalled();
  });
});

describe("a TLS failure names its cause", () => {
  const failureOf = (options: OpenOptions, at = sidecar) =>
    open({ token: TOKENS.caller, ...options }, at).call("AdminService/GetStats", {}, { retry: false });

  it.each([
    ["expired", "certificate has expired"],
    ["foreign", "unable to verify the first certificate"],
    ["wrongName", "does not match certificate's altnames"],
    ["none", "wrong version number|packet length too long"],
  ] as const)("for the server certificate: %s", async (server, cause) => {
    const other = await startSecured({ server });
    onTestFinished(() => other.stop());
    await expect(failureOf({ address: `https://${other.ready.listen}` }, other)).rejects.toThrow(new RegExp(cause));
  });

  it("for an expired client certificate, and for plaintext", async () => {
    await expect(failureOf({ token: undefined, ...sidecar.files.client.expired })).rejects.toThrow("has expired");
    const plain = open({ address: sidecar.ready.listen, ca: undefined, token: TOKENS.caller });
    await expect(plain.once("charge", "plain", () => 1)).rejects.toThrow("accepts only TLS: use an https:// address");
  });
});

describe("opening a client", () => {
  const token = TOKENS.caller;

  it.each(["localhost:1", "127.8.0.1:1", "[::1]:1", "unix:/run/onceward.sock", "https://sidecar.test"])(
    "allows a token for %s",
    (address) => {
      expect(() => openOnceward({ address, token }).close()).not.toThrow();
    },
  );

  it.each(["sidecar.test:1", "127.0.0.1.test:1", "localhost.test:1", "dns:///sidecar.test"])(
    "allows a token without TLS for %s only on request",
    (address) => {
      expect(() => openOnceward({ address, token })).toThrow("token would be sent unencrypted");
      openOnceward({ address, token, plaintext: true }).close();
      vi.stubEnv("ONCEWARD_CALLER_PLAINTEXT", "true");
      openOnceward({ address, token }).close();
    },
  );

  it("allows a token with channel credentials of the caller's own only if they use TLS", () => {
    const address = "sidecar.test:1";
    openOnceward({ address, token, credentials: credentials.createSsl() }).close();
    expect(() => openOnceward({ address, token, credentials: credentials.createInsecure() })).toThrow("unencrypted");
  });

  it("rejects invalid credentials, and quotes no secret", () => {
    const { access, client, write } = sidecar.files;
    const cases: [OpenOptions, string][] = [
      [{ token, tokenFile: access }, "token and tokenFile are both set"],
      [{ token: `Bearer ${token}` }, "token must contain only the token"],
      [{ tokenFile: token }, "tokenFile names a file that does not exist"],
      [{ tokenFile: write("blank", "\n") }, "tokenFile has no token"],
      [{ address: "localhost:1" }, "ca needs TLS"],
      [{ address: `https://${token}@localhost:1` }, "address must be https://host:port"],
      [{ ca: access }, "ca must name a PEM file with certificates"],
      [{ certificate: client.good.certificate }, "certificate needs its key"],
      [{ ...client.good, privateKey: client.foreign.privateKey }, "privateKey does not match certificate"],
    ];
    for (const [options, problem] of cases) {
      expect(() => open(options)).toThrow(problem);
      expect(() => open(options)).toThrow(expect.objectContaining({ message: expect.not.stringContaining(token) }));
    }
    expect(inspect(open({ token }), { depth: 10 })).not.toContain(token);
  });
});
