/** The clients and the CLI reject a sidecar that is older than they are. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ask, type Driver } from "../../clients/conformance/src/play.ts";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { EXIT_CODE } from "../../src/base/exit-code.ts";
import { onceward } from "../cli/process.ts";
import { LATEST_RELEASE } from "../contract/releases.ts";
import { ROOT, treeOf } from "../contract/tree.ts";
import { openClient } from "../support/grpc.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { execute, GO_MS_MAX, HAS_GO } from "./go/go.ts";
import { build, HAS_JAVA, startDriver } from "./java/java.ts";
import { startDriver as startPythonDriver } from "./python/python.ts";
import { drive } from "./typescript/driver.ts";
import { openRelay } from "./typescript/relay.ts";

const folder = freshFolder();
const closing: (() => unknown)[] = [folder.remove];
afterAll(async () => {
  await killAll();
  for (const close of closing.reverse()) close();
});

/** What the drivers are, by language; those whose tools are not installed are missing. */
const drivers = new Map<string, Driver>();
beforeAll(async () => {
  drivers.set("TypeScript", (address, calls) => drive(openOnceward({ address }), calls));
  const python = await startPythonDriver("aio");
  closing.push(python.stop);
  drivers.set("Python", python.drive);
  if (HAS_GO) {
    const go = join(folder.path, "driver");
    await execute({ folder: "clients/go" }, "go", "build", "-o", go, "./internal/conformance");
    drivers.set("Go", [go]);
  }
  if (HAS_JAVA) {
    await build();
    const java = startDriver();
    closing.push(java.stop);
    drivers.set("Java", java.drive);
  }
}, GO_MS_MAX);

const LANGUAGES = ["TypeScript", "Python", ...(HAS_GO ? ["Go"] : []), ...(HAS_JAVA ? ["Java"] : [])];
const UPGRADE = /too old: .*client \d+\.\d+\.\d+ needs .* upgrade the sidecar first/;
const tree = treeOf(LATEST_RELEASE);

describe.skipIf(tree === undefined)("against the latest release, out of git's history,", () => {
  let address: string;
  let client: Onceward;
  beforeAll(async () => {
    const command = [process.execPath, join(tree?.path ?? ROOT, "src/main.ts"), "serve"] as const;
    address = (await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` }, command)).ready.listen;
    client = openOnceward({ address });
    closing.push(client.close);
  });
  const cli = (...args: string[]) => onceward(args, { env: { ONCEWARD_ADDRESS: address } });
  const expectReleased = (key: string, operation = "") =>
    expect.poll(() => client.get({ operation, key })).toMatchObject({ record: { state: "retryable", attempts: 0 } });

  it.each(LANGUAGES)("%s runs no effect, holds no key and dead-letters no message", async (language) => {
    const at = (call: string) => ({ [call]: { operation: call, key: language, effect: { returns: "receipt" } } });
    const results = await ask(drivers.get(language)!, address, JSON.stringify([at("once"), at("handle")]));
    expect(JSON.parse(results)).toMatchObject([
      { error: "not_run", outcome: "NO_ANSWER", message: expect.stringMatching(UPGRADE), effect_runs: 0 },
      { action: "later", effect_runs: 0 },
    ]);
    for (const operation of ["once", "handle"]) await expectReleased(language, operation);
  });

  it("TypeScript releases the attempt of a Begin whose first response was lost", async () => {
    const relay = await openRelay(address);
    const relayed = openOnceward({ address: relay.address });
    closing.push(relay.close, relayed.close);
    relay.fate = () => (relay.asked.length === 1 ? "lose" : "pass");
    await expect(relayed.once("", "lost", () => "receipt")).rejects.toThrow(UPGRADE);
    await expectReleased("lost");
  });

  it("a running attempt is kept, and can be renewed and completed", async () => {
    const sidecar = openClient(address);
    closing.push(sidecar.close);
    const at = { key: "running" };
    const { attempt } = await sidecar.begin({ address: at, attemptId: "own" });
    const token = BigInt(attempt?.fencingToken ?? 0);
    const kept = { reason: "SIDECAR_TOO_OLD", outcomeUnknown: true };
    await expect(client.begin(at, { attemptId: "own" })).rejects.toMatchObject(kept);
    await expect(client.call("IdempotencyService/Begin", { address: at, attemptId: "own" })).rejects.toMatchObject(
      kept,
    );
    expect(await client.renew(at, { token })).toMatchObject({ kind: "renewed" });
    expect(await client.complete(at, { token, kind: "succeeded" })).toMatchObject({ kind: "stored" });
  });

  it("the CLI runs no command and changes no record", async () => {
    const commands = [
      ["run", "job", "--", "echo", "ran"],
      ["begin", "job", "--hold"],
      ["resolve", "job", "--failed", "--reason", "checked"],
      ["forget", "--all", "--state", "retryable", "--yes", "--reason", "checked"],
    ];
    for (const args of commands) {
      expect(await cli(...args)).toMatchObject({ code: EXIT_CODE.unavailable, stderr: expect.stringMatching(UPGRADE) });
      await expectReleased("job");
    }
  });

  it.each(["info", "wait", "list", "audit", "stats"])("`onceward %s` still works", async (command) => {
    expect(await cli(command)).toMatchObject({ code: 0 });
  });
});
