import { readFileSync } from "node:fs";
import { afterAll, describe, expect, it } from "vitest";
import { systemClock } from "../../src/base/clock.ts";
import { parseAccessFile } from "../../src/config/access/file.ts";
import { tokenDigest } from "../../src/config/access/grant.ts";
import { CLIENT_VARIABLES } from "../../src/config/access/settings.ts";
import { type Environment, loadSettings } from "../../src/config/load.ts";
import { Access } from "../../src/service/access/access.ts";
import { AccessFiles } from "../../src/service/access/files.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { TOKENS, writeCredentials } from "../support/secured.ts";
import { freshFolder } from "../support/sidecar.ts";

const DIGEST = tokenDigest(TOKENS.caller);
const FILE = `callers:
  - name: payments-api
    token_sha256: ${DIGEST}
    namespaces: [payments, refunds]
    role: caller
  - name: on-call
    certificate: Console.Example
    namespaces: "*"
    role: operator
`;
const APPENDED = `  - name: "new"\n    token_sha256: "${"1".repeat(64)}"\n    namespaces: "*"\n    role: "caller"\n`;
const CALLERS = {
  byDigest: new Map([[DIGEST, { name: "payments-api", role: "caller", namespaces: new Set(["payments", "refunds"]) }]]),
  byCertificate: new Map([["DNS:console.example", { name: "on-call", role: "operator", namespaces: "*" }]]),
};

const folder = freshFolder();
afterAll(folder.remove);
const files = writeCredentials(folder.path);
const TLS = {
  ONCEWARD_TLS_CERTIFICATE: files.server.good.certificate,
  ONCEWARD_TLS_PRIVATE_KEY: files.server.good.privateKey,
  ONCEWARD_TLS_CLIENT_CA: files.ca,
};
const intermediate = files.write("intermediate.crt", files.issuer.intermediate("Intermediate").certificate);
const reversed = files.write("reversed.crt", files.issuer.certificate + readFileSync(TLS.ONCEWARD_TLS_CERTIFICATE));

async function open(environment: Environment): Promise<Access> {
  const deps = { settings: loadSettings(environment).settings, logger: silentLogger, clock: systemClock };
  const opened = await AccessFiles.open(deps);
  opened.close();
  return new Access({ ...deps, files: opened });
}

const parse = (text: string) => parseAccessFile(text, { hasClientCa: true });

describe("files as people save them", () => {
  it.each<[string, (text: string) => string | Buffer]>([
    ["a byte order mark", (text) => `\ufeff${text}`],
    ["CRLF", (text) => text.replaceAll("\n", "\r\n")],
    ["no final newline", (text) => text.trimEnd()],
    ["blank lines at the end", (text) => `${text}\n\n`],
    ["UTF-16", (text) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le")],
  ])("work with %s", async (_name, save) => {
    const saved = Object.entries(TLS).map(([name, path]) => [
      name,
      files.write(name, save(readFileSync(path, "utf8"))),
    ]);
    const access = await open({ ...Object.fromEntries(saved), ONCEWARD_ACCESS: files.write("saved.yaml", save(FILE)) });
    expect(access.files?.callers).toEqual(CALLERS);
    expect(access.files?.clientCas).toHaveLength(1);
  });
});

describe("an access file", () => {
  it.each([
    ["an uppercase digest", FILE.replace(DIGEST, DIGEST.toUpperCase())],
    ["a list of one digest", FILE.replace(DIGEST, `[${DIGEST}]`)],
    ["a star in a list", FILE.replace('"*"', '["*"]')],
    ["only the entries", FILE.replace("callers:\n", "")],
  ])("may have %s", (_name, text) => {
    expect(parse(text)).toEqual(CALLERS);
  });

  it.each(["1".repeat(64), `${"1".repeat(60)}e123`])("keeps the digest %s, which YAML reads as a number", (digest) => {
    expect([...parse(FILE.replace(DIGEST, digest)).byDigest.keys()]).toEqual([digest]);
  });

  it.each(["callers: []", "callers:\n  # - name: retired"])("admits nobody with %j", (text) => {
    expect(parse(text)).toEqual({ byDigest: new Map(), byCertificate: new Map() });
  });

  it.each([
    ["", 'must contain only the list "callers:"'],
    [TOKENS.caller, 'must contain only the list "callers:"'],
    [FILE.replace("callers", "caller"), 'must contain only the list "callers:"'],
    [FILE.replace(DIGEST, TOKENS.caller), "callers[0].token_sha256: is a token, not its digest"],
    [FILE.replace(DIGEST, DIGEST.slice(1)), "callers[0].token_sha256: must be 64 hexadecimal digits"],
    [FILE.replace(`token_sha256: ${DIGEST}`, `token: ${TOKENS.caller}`), "callers[0].token: is not known here"],
    [FILE.replace("payments-api", TOKENS.caller), "callers[0].name: looks like a token"],
    [FILE.replace(`    token_sha256: ${DIGEST}\n`, ""), "callers[0]: needs token_sha256 or certificate"],
    [FILE.replace("    role: caller\n", ""), "callers[0].role: must be observer, caller or operator"],
    [FILE.replace("role: operator", "role: admin"), "write operator, not admin"],
    [FILE.replace("    namespaces: [payments, refunds]\n", ""), "callers[0].namespaces: must be a list"],
    [FILE.replace("refunds", '"*"'), "callers[0].namespaces: must be a list"],
    [FILE.replace("refunds", "refunds-*"), "callers[0].namespaces: must be a list"],
    [FILE.replace('"*"', "*"), "line 8 has a value that begins with *: put it in quotes"],
    [FILE.replace("Console.Example", "CN=console"), "callers[1].certificate: must be a URI or DNS"],
    [FILE.replace("certificate: Console.Example", `token_sha256: ${DIGEST}`), "is already used by payments-api"],
    [FILE.replace(`token_sha256: ${DIGEST}`, "certificate: console.example"), "is already used by payments-api"],
    [FILE.trimEnd() + APPENDED, 'line 9 needs a line break before "- name:"'],
    [FILE.replace(/^ {2}/gm, "") + APPENDED, "line 10 starts an entry: indent it like the entry on line 2"],
    [FILE.replace("  - name: pay", "\t- name: pay"), "line 2 is indented with a tab: use spaces"],
    [FILE.replace("  - name: pay", "\t  - name: pay"), "line 2 is indented with a tab: use spaces"],
    [FILE.replace("  - name: pay", "\u00a0  - name: pay"), "line 2 has a no-break space"],
    [`callers: []\n${APPENDED}`, "line 1 has an empty list, but entries follow: remove the []"],
  ])("is rejected with the cause, and without quoting a token (%#)", (text, problem) => {
    expect(() => parse(text)).toThrow(problem);
    expect(() => parse(text)).toThrow(expect.objectContaining({ message: expect.not.stringContaining(TOKENS.caller) }));
  });
});

describe("the settings", () => {
  it.each([
    [{ ONCEWARD_TLS_PRIVATE_KEY: "" }, "ONCEWARD_TLS_PRIVATE_KEY: is empty"],
    [{ ONCEWARD_TLS_CERTIFICATE: "" }, "ONCEWARD_TLS_CERTIFICATE: is empty"],
    [{ ONCEWARD_TLS_PRIVATE_KEY: files.server.foreign.privateKey }, "the private key does not match the certificate"],
    [{ ONCEWARD_TLS_CERTIFICATE: files.access }, "ONCEWARD_TLS_CERTIFICATE must point to a PEM file"],
    [{ ONCEWARD_TLS_CLIENT_CA: files.access }, "ONCEWARD_TLS_CLIENT_CA must point to a PEM file"],
    [{ ONCEWARD_TLS_CLIENT_CA: intermediate }, "ONCEWARD_TLS_CLIENT_CA has no root certificate"],
    [{ ONCEWARD_TLS_CERTIFICATE: reversed }, "with the CAs after the certificate"],
    [{ ONCEWARD_ACCESS: `${files.access}.missing` }, "there is no such file"],
    [{ ONCEWARD_ACCESS: files.access, ONCEWARD_TLS_CLIENT_CA: "" }, "certificate: needs ONCEWARD_TLS_CLIENT_CA"],
    [{ ONCEWARD_LISTEN: "unix:/run/onceward.sock" }, "a Unix socket has no TLS"],
  ])("are a configuration error with %o", async (changed, problem) => {
    const error = { name: "ConfigError", message: expect.stringContaining(problem) };
    await expect(open({ ...TLS, ...changed })).rejects.toMatchObject(error);
  });

  it("tolerate the variables of a client", () => {
    expect(loadSettings(Object.fromEntries(CLIENT_VARIABLES.map((name) => [name, "x"]))).hints).toEqual([]);
  });

  it.each<[Environment, string[]]>([
    [{}, []],
    [{ ONCEWARD_LISTEN: "[::1]:1", ONCEWARD_WEB_LISTEN: "localhost:1", ONCEWARD_OPS_LISTEN: "0.0.0.0:2" }, []],
    [{ ONCEWARD_LISTEN: "unix:/run/onceward.sock", ONCEWARD_WEB_LISTEN: "[::]:1" }, ["ONCEWARD_WEB_LISTEN"]],
    [{ ONCEWARD_LISTEN: "127.0.0.1.example:1" }, ["ONCEWARD_LISTEN"]],
    [{ ONCEWARD_LISTEN: "0.0.0.0:1", ...TLS, ONCEWARD_TLS_CLIENT_CA: "" }, ["ONCEWARD_LISTEN"]],
    [{ ONCEWARD_LISTEN: "0.0.0.0:1", ...TLS }, []],
  ])("reject a listener that other hosts can use without a credential (%#)", async (environment, listeners) => {
    const access = await open(environment);
    expect(access.openListeners).toEqual(listeners);
    expect(loadSettings(environment).unsafe.map((problem) => problem.split(":")[0])).toEqual(listeners);
    expect(loadSettings({ ...environment, ONCEWARD_OPEN_ACCESS: "true" }).unsafe).toEqual([]);
  });
});
