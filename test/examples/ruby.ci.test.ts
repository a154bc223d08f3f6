/** The Ruby caller of docs/reference/direct-calls.md, with a sidecar behind a relay that can lose responses. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { connect, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { Fatal, type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { blockOf, page, ROOT } from "../docs/followed.ts";
import { reservePort } from "../support/ports.ts";
import { MAIN } from "../support/program.ts";
import { accessFileText, TOKENS } from "../support/secured.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";

const run = promisify(execFile);
const folder = freshFolder();
const PAID = /^effect\n(paid \d+ €)$/;
let address = "";
let env: NodeJS.ProcessEnv = {};
let client: Onceward;
let printedByPage = "";

/** The RPCs that have reached the relay. */
let calls: string[] = [];
let traceparents: unknown[] = [];
let losesResponse: (rpc: string) => boolean = () => false;
const relay = createServer().on("stream", (near: ServerHttp2Stream, headers) => {
  const rpc = headers[":path"]?.split("/").pop() ?? "";
  const isLost = losesResponse(rpc);
  calls.push(rpc);
  traceparents.push(headers.traceparent);
  const cut = () => near.session?.destroy();
  const session = connect(`http://${address}`).on("error", cut);
  const far = session.request(headers).on("error", cut);
  near.on("error", () => {}).on("close", () => session.destroy());
  near.pipe(far);
  far.on("response", (response) => {
    if (isLost || near.destroyed) return cut();
    if ("grpc-status" in response) return near.respond(response, { endStream: true });
    near.respond(response, { waitForTrailers: true });
    const trailers = new Promise<object>((resolve) => far.once("trailers", resolve));
    far
      .pipe(near)
      .once("wantTrailers", () => void trailers.then((all) => near.destroyed || near.sendTrailers({ ...all })));
  });
});

function startSidecar() {
  const [store, access] = [`embedded:${folder.path}/store`, join(folder.path, "access.yaml")];
  return startProcess({ ONCEWARD_STORE: store, ONCEWARD_ACCESS: access, ONCEWARD_LISTEN: address });
}

beforeAll(async () => {
  address = `127.0.0.1:${await reservePort()}`;
  const access = accessFileText([{ name: "caller", role: "caller", tokens: [TOKENS.caller] }]);
  writeFileSync(join(folder.path, "access.yaml"), access);
  await Promise.all([startSidecar(), once(relay.listen(0, "127.0.0.1"), "listening")]);
  client = openOnceward({ address, token: TOKENS.caller, timeoutMs: 60_000 });
  const relayed = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  env = { PATH: process.env.PATH, LANG: "C.UTF-8", ONCEWARD_ADDRESS: relayed, ONCEWARD_TOKEN: TOKENS.caller };

  mkdirSync(join(folder.path, "shop"));
  for (const name of ["once.rb", "charge.rb"]) {
    symlinkSync(join(ROOT, "examples/ruby", name), join(folder.path, "shop", name));
  }
  const block = blockOf(page("docs/reference/direct-calls.md"), "ruby");
  const script = `onceward() { "${process.execPath}" "${MAIN}" "$@"; }\n${block}`;
  printedByPage = (await run("sh", ["-ec", script], { env, cwd: join(folder.path, "shop") })).stdout;
});
beforeEach(() => {
  calls = [];
  traceparents = [];
  losesResponse = () => false;
});
afterAll(async () => {
  client?.close();
  relay.close();
  await killAll();
  folder.remove();
});

function start(
  key: string,
  { request = "100 cents", action = "pay", token = TOKENS.caller, options = [] as string[] } = {},
) {
  const args = ["-I", join(folder.path, "shop/stubs"), join(import.meta.dirname, "caller.rb"), key, request, action];
  return run("ruby", [...args, ...options], { env: { ...env, ONCEWARD_TOKEN: token } });
}
const call = async (...args: Parameters<typeof start>) => (await start(...args)).stdout.trim();

it("has nothing to find for RuboCop", async () => {
  const args = ["--cache=false", "--config=examples/ruby/.rubocop.yml", "examples/ruby", "test/examples/caller.rb"];
  expect((await run("rubocop", args, { cwd: ROOT })).stdout).toContain("3 files inspected, no offenses detected");
});

it("runs the page's program, which charges only the first time", () => {
  expect(page("docs/reference/direct-calls.md")).toContain(page("examples/ruby/charge.rb").replace(/^#.*\n\n/, ""));
  expect(printedByPage.slice(printedByPage.indexOf("charging"))).toBe('charging\n{"cents":100}\n{"cents":100}\n');
});

it("keeps the results of two namespaces apart, and uses default without one", async () => {
  const [, receipt] = PAID.exec(await call("shared")) ?? [];
  expect(await call("shared", { options: ["namespace=payments"] })).toMatch(PAID);
  expect(await call("shared", { options: ["namespace=default"] })).toBe(receipt);
});

it("sends a traceparent with Begin and Complete, and ignores a malformed one", async () => {
  const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  expect(await call("traced", { options: [`traceparent=${traceparent}`] })).toMatch(PAID);
  expect(new Set(traceparents)).toEqual(new Set([traceparent]));
  expect(await call("untraced", { options: ["traceparent=€\n"] })).toMatch(PAID);
  expect(traceparents.at(-1)).toBeUndefined();
});

it("holds the key after kill -9", async () => {
  await expect(start("crash", { action: "crash" })).rejects.toMatchObject({ signal: "SIGKILL", stdout: "effect\n" });
  expect(await call("crash")).toBe("UNRESOLVED");
});

it("runs once when the first response to each call is lost, and rejects a different request", async () => {
  losesResponse = (rpc) => !calls.includes(rpc);
  const [, receipt] = PAID.exec(await call("lost")) ?? [];
  expect(calls.filter((rpc) => rpc === "Complete").length).toBeGreaterThan(1);
  expect(await call("lost")).toBe(receipt);
  expect(await call("lost", { request: "999 cents" })).toBe("MISMATCH");
});

it("reports a stored failure as a failure", async () => {
  const decline = () => Promise.reject(new Fatal("declined"));
  await expect(client.once("charge", "failed", decline, { fingerprint: "100 cents" })).rejects.toThrow("declined");
  expect(await call("failed")).toBe("FAILED");
});

it("does not run again when the result has expired, or was too large", async () => {
  await client.once("charge", "expired", () => "paid", { fingerprint: "100 cents", retentionMs: 1000 });
  const replay = () => client.once("charge", "expired", () => "", { fingerprint: "100 cents" }).catch((e) => e.outcome);
  await expect.poll(replay).toBe("resultGone");
  expect(await call("expired")).toBe("RESULT_GONE");
  expect(await call("large", { action: "large" })).toMatch(/^effect\nx+$/);
  expect(await call("large")).toBe("RESULT_GONE");
});

it("does not retry a rejected credential", async () => {
  expect(await call("denied", { token: TOKENS.unknown })).toBe("GRPC::Unauthenticated");
  expect(calls).toEqual(["Begin"]);
});

it("stores its result after a sidecar restart during the effect", async () => {
  const paying = start("restart", { action: "pause" });
  await once(paying.child.stdout!, "data");
  await killAll();
  paying.child.stdin?.end();
  await expect.poll(() => calls.filter((rpc) => rpc === "Complete").length).toBeGreaterThan(1);
  await startSidecar();
  const [, receipt] = PAID.exec((await paying).stdout.trim()) ?? [];
  expect(await call("restart")).toBe(receipt);
});
