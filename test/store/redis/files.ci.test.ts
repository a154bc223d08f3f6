import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import type { RedisFiles } from "../../../src/store/redis-client/files.ts";
import type { Logger } from "../../../src/telemetry/logger.ts";
import { authority } from "../../support/certificates.ts";
import { reservePort } from "../../support/ports.ts";
import { redisLab, SOON } from "../../support/redis-lab.ts";

const lab = redisLab();
const BRIEF = durationMs(1500);

let folder: string;
const file = (name: string) => join(folder, name);
const ours = authority("our CA");
const host = ours.issue("localhost");
const client = ours.issue("onceward");
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "onceward-tls-"));
  const files = { ca: ours.certificate, server: host.certificate, "server-key": host.privateKey };
  const others = { client: client.certificate, "client-key": client.privateKey, empty: "" };
  for (const [name, text] of Object.entries({ ...files, ...others })) await writeFile(file(name), text);
});
afterAll(() => rm(folder, { recursive: true }));

/** A Redis that speaks TLS only, and its port. */
async function tlsServer(requiresClientCertificate: "yes" | "no") {
  const port = await reservePort();
  const files = [
    "--tls-cert-file",
    file("server"),
    "--tls-key-file",
    file("server-key"),
    "--tls-ca-cert-file",
    file("ca"),
  ];
  const args = ["--tls-port", String(port), "--tls-auth-clients", requiresClientCertificate, ...files];
  return { server: await lab.server({ args }), port };
}

const filesOf = (named: Partial<RedisFiles>): RedisFiles => ({
  ca: "",
  certificate: "",
  privateKey: "",
  password: "",
  ...named,
});
const mutualTlsFiles = () => filesOf({ ca: file("ca"), certificate: file("client"), privateKey: file("client-key") });

const opened = (url: string, tls: Partial<RedisFiles> = {}) =>
  lab.open([{ name: "main", url }], { firstVerifyTimeout: BRIEF, connectTimeout: BRIEF, files: filesOf(tls) });

describe("a Redis that is reached over TLS", () => {
  it("is served if its CA is configured, and is reported as untrusted otherwise", async () => {
    const { port } = await tlsServer("no");
    const url = `rediss://localhost:${port}`;
    await expect.poll(async () => (await opened(url, { ca: file("ca") })).status().serving, SOON).toBe(true);
    const reason = /its certificate is not trusted \([A-Z_]+\): set ONCEWARD_REDIS_CA to its CA/;
    const untrusting = await opened(url);
    await expect.poll(() => untrusting.status().reason, SOON).toMatch(reason);
  });

  it("that requires a client certificate is served with one, and reported if none is configured", async () => {
    const { port } = await tlsServer("yes");
    const url = `rediss://localhost:${port}`;
    const known = await opened(url, mutualTlsFiles());
    await expect.poll(() => known.status().serving, SOON).toBe(true);
    const reason =
      /Redis requires a client certificate \([A-Z0-9_]+\): set ONCEWARD_REDIS_CERTIFICATE to one that it trusts/;
    const unknown = await opened(url, { ca: file("ca") });
    await expect.poll(() => unknown.status().reason, SOON).toMatch(reason);
  });

  it("receives the URL's host name through SNI", async () => {
    const redis = await lab.server();
    const identity = { cert: host.certificate, key: host.privateKey };
    const asked: (string | false | null)[] = [];
    const proxy = createServer(identity, (socket) => {
      asked.push(socket.servername);
      const toRedis = connect(redis.socket);
      for (const [end, other] of [
        [socket, toRedis],
        [toRedis, socket],
      ] as const) {
        end.on("error", () => {}); // either end may close first
        end.on("close", () => other.destroy());
      }
      socket.pipe(toRedis).pipe(socket);
    });
    proxy.listen(0, "127.0.0.1");
    await once(proxy, "listening");
    const where = proxy.address();
    const port = typeof where === "object" ? where?.port : 0;
    const store = await opened(`rediss://localhost:${port}`, { ca: file("ca") });
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(asked).toContain("localhost");
    await store.close();
    proxy.close();
  });

  it("is reported if the URL has redis://, and so is a Redis without TLS if the URL has rediss://", async () => {
    const plain = await lab.server({ tcp: true });
    const wrong = await opened(`rediss://localhost:${plain.port}`);
    const noTls = /does not respond over TLS \(ETIMEDOUT\): .+ without TLS, use redis:\/\//;
    await expect.poll(() => wrong.status().reason, SOON).toMatch(noTls);
    const { port } = await tlsServer("no");
    const bare = await opened(`redis://localhost:${port}`);
    const wants = /write rediss:\/\/ /; // Redis usually disconnects before its TLS alert is read
    await expect.poll(() => bare.status().reason, SOON).toMatch(wants);
  });
});

describe("a password in a file", () => {
  it("is used if the URL has no password, and is reloaded for each connection", async () => {
    const server = await lab.server({ args: ["--requirepass", "first"] });
    await writeFile(file("password"), "first\n");
    const store = await opened(server.url(), { password: file("password") });
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    await server.stop();
    await expect.poll(() => store.status().serving, SOON).toBe(false);
    await writeFile(file("password"), "\ufeffsecond\r\n"); // as editors on Windows save it
    await server.restart(["--requirepass", "second"]);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    const other = await opened(server.url().replace("//", "//:first@localhost"), { password: file("password") });
    const overrides = "check the user and password in ONCEWARD_STORE, which overrides ONCEWARD_REDIS_PASSWORD_FILE";
    await expect.poll(() => other.status().reason, SOON).toContain(`(WRONGPASS): ${overrides}`);
  });

  it("is named by its setting in the error when Redis rejects it", async () => {
    const server = await lab.server({ args: ["--requirepass", "second"] });
    await writeFile(file("password"), "first\n");
    const store = await opened(server.url(), { password: file("password") });
    const fix = "check the password in ONCEWARD_REDIS_PASSWORD_FILE and the user in ONCEWARD_STORE";
    await expect.poll(() => store.status().reason, SOON).toContain(`(WRONGPASS): ${fix}`);
  });

  it.each([
    ["has a blank line after the password", "hunter2\n\n"],
    ["has a blank line after the password", Buffer.from("\ufeffhunter2\r\n \r\n", "utf16le")],
    ["has more than one line", "# Redis\nhunter2\n"],
    ["has a space or an invisible character around the password", "hunter2 \r\n"],
    ["is blank", ""],
  ])("is explained after a failed login if the file %s", async (flaw, content) => {
    const server = await lab.server({ args: ["--requirepass", "hunter2"] });
    await writeFile(file("password"), content);
    const store = await opened(server.url(), { password: file("password") });
    await expect.poll(() => store.status().reason, SOON).toContain(`. The password file ${flaw}`);
    expect(store.status().reason).not.toContain("hunter2");
  });

  it("may end with a line break of its own", async () => {
    const server = await lab.server({ args: ["--requirepass", "hunter2\n"] });
    await writeFile(file("password"), "hunter2\n\n");
    const store = await opened(server.url(), { password: file("password") });
    await expect.poll(() => store.status().serving, SOON).toBe(true);
  });
});

describe("files for TLS", () => {
  it("are reloaded for each connection, and the last valid files stay in use if a reload fails", async () => {
    const { port, server } = await tlsServer("yes");
    await writeFile(file("renewed"), client.certificate);
    const logged: string[] = [];
    const warn = ({ reason = "" }: { reason?: string }) => logged.push(reason);
    const logger = { warn, info: () => {}, debug: () => {}, error: () => {} } as unknown as Logger;
    const files = { ...mutualTlsFiles(), certificate: file("renewed") };
    const url = `rediss://localhost:${port}`;
    const store = await lab.open([{ name: "main", url }], { firstVerifyTimeout: BRIEF, files, logger });
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    await writeFile(file("renewed"), "half a certifi");
    await server.restart();
    const bad = /ONCEWARD_REDIS_CERTIFICATE and ONCEWARD_REDIS_PRIVATE_KEY/;
    await expect.poll(() => logged.filter((line) => bad.test(line)).length, SOON).toBe(1);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
  });

  it.each([
    ["an empty CA file", { ca: "empty" }, "ONCEWARD_REDIS_CA"],
    ["a missing file", { ca: "nowhere" }, "there is no such file"],
    ["a certificate without its key", { certificate: "client" }, "must be set together"],
    [
      "a key of another certificate",
      { certificate: "client", privateKey: "server-key" },
      "a PEM certificate and its key",
    ],
  ])("prevent startup if one of them is invalid: %s", async (_what, named, message) => {
    const paths = Object.fromEntries(Object.entries(named).map(([which, name]) => [which, file(name)]));
    await expect(opened("rediss://localhost:1", paths)).rejects.toThrow(message);
  });
});
