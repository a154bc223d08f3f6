/** What the commands tell an operator about held, retryable and dead-lettered records. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { causeName } from "../../src/domain/cause.ts";
import { type Beside, labels, onceward, startBeside } from "./process.ts";

const SLOW = { timeout: 120_000 };
let beside: Beside;
let client: Onceward;
beforeAll(async () => {
  beside = await startBeside();
  client = openOnceward({ address: beside.address });
});
afterAll(async () => {
  client.close();
  await beside.stop();
});

async function attempt(namespace: string, key: string) {
  const address = { namespace, key };
  const { attempt } = await client.call("IdempotencyService/Begin", { address, lapsePolicy: "HOLD" });
  return { address, fencingToken: attempt?.fencingToken };
}

it("lists a held record by its cause, and releases it by --error only with --state unknown", SLOW, async () => {
  const held = await attempt("held", "k");
  await client.call("IdempotencyService/Checkpoint", { ...held, name: causeName("POST", "/pay", "TypeError") });
  await client.call("IdempotencyService/Renew", { ...held, endLease: true });
  const filter = ["-n", "held", "--error", "TypeError"];
  expect((await beside.onceward("list", ...filter)).stdout).toContain("POST /pay: TypeError");
  const release = ["resolve", "--all", "--retry", "--yes", "--reason", "checked", ...filter];
  expect(await beside.json(...release)).toMatchObject({
    value: { done: 0 },
    stderr: expect.stringContaining("--state unknown"),
  });
  expect((await beside.json(...release, "--state", "unknown")).value.done).toBe(1);
});

it.for([
  ["--failed", "may repeat it with a new key"],
  ["--retry", "no longer told to check"],
] as const)("warns that a retryable effect may have happened: %s", SLOW, async ([resolution, warning]) => {
  const namespace = resolution.slice(2);
  await client.call("IdempotencyService/Complete", { ...(await attempt(namespace, "k")), kind: "RETRYABLE" });
  const all = ["resolve", "--all", "-n", namespace, "--state", "retryable", resolution];
  expect((await beside.onceward(...all, "--dry-run")).stdout).toContain(warning);
  expect(await beside.onceward(...all, "--yes", "--reason", "old")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(warning),
  });
});

it("skips a record with an earlier unknown outcome for --error, and acts on it by its group", SLOW, async () => {
  for (const key of ["a-paid", "b-unpaid"]) {
    const address = { namespace: "mixed", key };
    const start = async () => ({
      address,
      fencingToken: (await client.call("IdempotencyService/Begin", { address, lapsePolicy: "TAKE_OVER" })).attempt
        ?.fencingToken,
    });
    if (key === "a-paid") await client.call("IdempotencyService/Renew", { ...(await start()), endLease: true });
    await client.call("IdempotencyService/Complete", { ...(await start()), kind: "RETRYABLE", error: "refused" });
  }
  const filter = ["-n", "mixed", "--error", "refused"];
  expect((await beside.onceward("list", ...filter)).stdout).toMatch(/a-paid.*RETRYABLE \(may have happened\)/);
  const release = ["resolve", "--all", "--retry", "--yes", "--reason", "checked", ...filter];
  expect(await beside.json(...release)).toMatchObject({
    code: 0,
    value: { done: 1, skippedMaybeExecuted: 1 },
    stderr: expect.stringMatching(/1 record is skipped.*--group-id/),
  });
  const { stdout } = await beside.onceward("list", "--group", ...filter);
  const [, group = ""] = /^(\w{12}) .*\(may have happened\).*a-paid/m.exec(stdout) ?? [];
  expect((await beside.json(...release, "--group-id", group)).value).toMatchObject({
    done: 1,
    skippedMaybeExecuted: 0,
  });
});

it("shows a dead letter's attempts and age, and that it may have happened", SLOW, async () => {
  const dead = await attempt("dead", "k");
  await client.call("IdempotencyService/Complete", { ...dead, kind: "RETRYABLE" });
  await client.call("IdempotencyService/Begin", { address: dead.address, maxAttempts: 1 });
  expect(labels((await beside.onceward("find", "k", "-n", "dead")).stdout)).toMatchObject({
    effect: "ran out of attempts or time, and may have happened",
    attempts: "1",
    age: expect.stringMatching(/^\d/),
    "if it did not": expect.stringContaining("onceward resolve --retry"),
    "if it must not": expect.stringContaining("onceward resolve --failed"),
  });
});

it("prints trouble and warnings after the limits", SLOW, async () => {
  expect((await beside.onceward("info")).stdout.trimEnd().split("\n").at(-1)).toMatch(/^(trouble|warning) /);
});

it("suggests a backup file before a store for a bare path", SLOW, async () => {
  expect(await onceward(["copy", "redis://127.0.0.1:1", "./x.backup"])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("write file:./x.backup for a backup, or embedded:./x.backup for a store"),
  });
});

it("warns about the files of a store that config --check cannot read", SLOW, async () => {
  const env = { ONCEWARD_POSTGRES_PASSWORD_FILE: "/missing/password", ONCEWARD_REDIS_CA: "/missing/ca.pem" };
  const { code, stderr } = await onceward(["config", "--check"], { env });
  expect(code).toBe(0);
  for (const name of Object.keys(env)) expect(stderr).toContain(`warning: ${name}: cannot read`);
});
