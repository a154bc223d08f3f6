import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bytesField } from "../../support/protobuf.ts";
import { protos } from "../../support/protos.ts";
import { fresh, openWire, type Wire } from "../../support/wire.ts";

/** A client that learns the API only from reflection. */
const BUF = fileURLToPath(new URL("../../../node_modules/.bin/buf", import.meta.url));
const PATHS = [
  "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
  "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
] as const;
/** Number of a field in `ServerReflectionRequest`. */
const FILE_CONTAINING_SYMBOL = 4;

let wire: Wire;
beforeAll(async () => {
  wire = await openWire();
});
afterAll(() => wire.stop());

/** Runs `buf curl` against a path of the sidecar. */
function curl(
  path: string,
  ...more: readonly string[]
): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const flags = ["--protocol", "grpc", "--http2-prior-knowledge", "--timeout", "20s"];
  const child = spawn(BUF, ["curl", ...flags, ...more, `http://${wire.address}${path}`]);
  let [stdout, stderr] = ["", ""];
  child.stdout.on("data", (chunk) => {
    stdout += chunk;
  });
  child.stderr.on("data", (chunk) => {
    stderr += chunk;
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve({ code, stdout, stderr }));
  });
}

/** Returns the reflection response for the file that defines a symbol, as a string that can be searched for names. */
function fileWith(symbol: string): Promise<string> {
  const same = (bytes: Buffer) => bytes;
  const stream = wire.client.calls.makeBidiStreamRequest(PATHS[0], same, same);
  return new Promise((resolve, reject) => {
    stream.on("data", (answer: Buffer) => resolve(answer.toString("latin1")));
    stream.on("error", reject);
    stream.end(bytesField(FILE_CONTAINING_SYMBOL, symbol));
  });
}

describe("server reflection", () => {
  it("lists the services and all their methods", async () => {
    const services = await curl("", "--list-services");
    expect(services.stdout.split("\n")).toEqual(
      expect.arrayContaining([
        "onceward.v1.AdminService",
        "onceward.v1.IdempotencyService",
        "onceward.v1.InboxService",
        "onceward.v1.LeaseService",
        "onceward.v1.SequenceService",
      ]),
    );
    const methods = await curl("", "--list-methods");
    const ours = methods.stdout.split("\n").filter((line) => line.startsWith("onceward."));
    const { IdempotencyService, SequenceService, LeaseService, InboxService, AdminService } = protos().onceward.v1;
    const offered = [IdempotencyService, SequenceService, LeaseService, InboxService, AdminService];
    const served = offered.flatMap(({ service }) => Object.values(service));
    expect(ours.sort()).toEqual(served.map(({ path }) => path.slice(1)).sort());
  });

  it("lets a generic client call Begin and Complete, with enums, bytes and 64-bit numbers", async () => {
    const address = fresh();
    const begin = await curl(
      "/onceward.v1.IdempotencyService/Begin",
      ...["--data", JSON.stringify({ address, leaseMs: 5000, fingerprint: { payload: "QQ==" } })],
    );
    expect(begin.stderr).toBe("");
    const { outcome, attempt } = JSON.parse(begin.stdout);
    expect(outcome).toBe("STARTED");
    const done = { address, fencingToken: attempt.fencingToken, kind: "SUCCEEDED", result: { body: "QQ==" } };
    const complete = await curl("/onceward.v1.IdempotencyService/Complete", "--data", JSON.stringify(done));
    expect(JSON.parse(complete.stdout)).toMatchObject({ outcome: "STORED", record: { state: "SUCCEEDED" } });
  });

  it("lets a generic client show an error's status, message and details", async () => {
    const { code, stderr } = await curl("/onceward.v1.IdempotencyService/Begin", "--data", "{}");
    expect(code).not.toBe(0);
    expect(JSON.parse(stderr)).toMatchObject({
      code: "invalid_argument",
      message: "address: is required",
      details: [{ type: "google.rpc.ErrorInfo" }, { type: "google.rpc.BadRequest" }],
    });
  });

  it.each(["ErrorInfo", "BadRequest", "RetryInfo"])("describes the error detail google.rpc.%s", async (name) => {
    expect(await fileWith(`google.rpc.${name}`)).toContain("google/rpc/error_details.proto");
  });

  it("describes the health service, so that tools can call it", async () => {
    const services = await curl("", "--list-services");
    expect(services.stdout.split("\n")).toContain("grpc.health.v1.Health");
    const { stdout, stderr } = await curl("/grpc.health.v1.Health/Check", "--data", "{}");
    expect([stderr, JSON.parse(stdout)]).toEqual(["", { status: "SERVING" }]);
  });

  it("does not delay shutdown while its streams are open", async () => {
    const other = await openWire();
    const same = (bytes: Buffer) => bytes;
    const ended = PATHS.map((path) => {
      const stream = other.client.calls.makeBidiStreamRequest(path, same, same);
      stream.write(bytesField(FILE_CONTAINING_SYMBOL, "google.rpc.Status"));
      const answered = new Promise((resolve) => stream.on("data", resolve));
      return { answered, status: new Promise((resolve) => stream.on("status", ({ code }) => resolve(code))) };
    });
    await Promise.all(ended.map(({ answered }) => answered));
    await other.stop(600_000);
    expect(await Promise.all(ended.map(({ status }) => status))).toEqual([0, 0]);
  });
});
