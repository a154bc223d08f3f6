import { expect, it } from "vitest";
import { onceward } from "../cli/process.ts";
import { backupFile, copy, embedded, POLL, readySidecar } from "./lab.ts";

const UNKNOWN = { record: { state: "UNKNOWN" } };

it("does not release a restored record by an export from before the loss", { timeout: 120_000 }, async () => {
  const [lost, restored, file] = [embedded(), embedded(), backupFile()];
  const address = { operation: "charge", key: "order-1" };
  const first = await readySidecar(lost);
  await first.call("IdempotencyService/Begin", { address, leaseMs: 100, lapsePolicy: "HOLD" });
  await expect.poll(() => first.call("IdempotencyService/Get", { address }), POLL).toMatchObject(UNKNOWN);
  await first.stop();
  await copy(lost, file);
  await copy(file, restored);

  const sidecar = await readySidecar(restored);
  const args = ["-o", "charge", "--key-column", "key", "--failed-where", "status=failed", "--apply", "--reason", "r"];
  const stdin = "key,status\norder-1,failed\n";
  const result = await onceward(["reconcile", "-", ...args, "--address", sidecar.address], { stdin });
  expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining("may have run again in a gap window") });
  expect(await sidecar.call("IdempotencyService/Get", { address })).toMatchObject(UNKNOWN);
});
