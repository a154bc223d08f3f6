/** The CLI of the latest release against today's sidecar. Its filters need the `supports_*` fields of the responses. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Onceward } from "../../clients/typescript/src/index.ts";
import { onceward as todays } from "../cli/process.ts";
import { lapseAll } from "../support/end-lease.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { releasedClient, releasedPath, treeOf } from "./tree.ts";

const folder = freshFolder();
afterAll(() => killAll().finally(folder.remove));

describe.skipIf(treeOf(LATEST_RELEASE) === undefined)(`the CLI of ${LATEST_RELEASE.version}`, () => {
  let address: string;
  let client: Onceward;
  beforeAll(async () => {
    address = (await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` })).ready.listen;
    client = (await releasedClient()).openOnceward({ address, timeoutMs: 60_000 });
    return client.close;
  });

  /** Returns the output of a command that must succeed. */
  async function onceward(command: string, ...args: readonly string[]): Promise<string> {
    const line = [process.execPath, releasedPath("src/main.ts"), command, "--timeout=60s", ...args] as const;
    const { exited, stdout, stderr } = spawnSidecar({ ONCEWARD_ADDRESS: address }, line);
    expect((await exited).code, stdout() + stderr()).toBe(0);
    return stdout();
  }

  /** Leaves records whose outcome is unknown. */
  async function crash(operation: string, ...keys: readonly string[]) {
    const request = { leaseMs: 3_600_000, lapsePolicy: "HOLD" } as const;
    for (const key of keys) await client.call("IdempotencyService/Begin", { address: { operation, key }, ...request });
    await lapseAll(client);
    const stateOf = async (key: string) =>
      (await client.call("IdempotencyService/Get", { address: { operation, key } })).record?.state;
    const states = () => Promise.all(keys.map(stateOf));
    await expect.poll(states).toEqual(keys.map(() => "UNKNOWN"));
    return states;
  }

  it("finds every feature that it checks for", async () => {
    expect(await client.call("AdminService/ListRecords", {})).toMatchObject({
      ...{ supportsFilters: true, supportsSearch: true, supportsMaybeExecuted: true },
      ...{ supportsParent: true, supportsMoreParents: true },
    });
    expect(await client.call("AdminService/GroupRecords", {})).toMatchObject({ supportsSearch: true });
  });

  it("runs a command once", async () => {
    const log = join(folder.path, "log");
    const run = () => onceward("run", "job", "--", "sh", "-c", `echo ran >> '${log}'; cat '${log}'`);
    expect([await run(), await run()]).toEqual(["ran\n", "ran\n"]);
  });

  it("shares the records of commands without an operation with today's CLI", async () => {
    const run = (key: string, script: string) => todays(["run", key, "--address", address, "--", "sh", "-c", script]);
    const stdout = await onceward("run", "old", "--", "sh", "-c", "echo $$");
    // The record has no fingerprint, so any command replays it.
    expect(await run("old", "echo other")).toEqual({ code: 0, stdout, stderr: "" });
    const first = await run("new", "echo $$");
    expect(await onceward("run", "new", "--", "sh", "-c", "echo $$")).toBe(first.stdout);
  });

  it("lists and groups with filters", async () => {
    await crash("payout", "eu-1", "us-1");
    await crash("refund", "eu-2");
    const filters = ["--operation=payout", "--key-contains=eu-", "--state=unknown"];
    expect((await onceward("list", ...filters)).match(/\b(eu|us)-\d\b/g)).toContain("eu-1");
    expect(await onceward("list", ...filters, "--json")).not.toMatch(/us-1|eu-2/);
    const groups = await onceward("list", ...filters, "--group");
    expect([groups.includes("payout"), groups.includes("refund")]).toEqual([true, false]);
  });

  it("resolves in bulk", async () => {
    const states = await crash("mail", "sent-1", "sent-2", "other");
    const filters = ["--operation=mail", "--key-contains=sent-", "--state=unknown"];
    await onceward("resolve", "--all", ...filters, "--retry", "--reason=not sent", "--yes");
    expect(await states()).toEqual(["RETRYABLE", "RETRYABLE", "UNKNOWN"]);
  });

  it("reconciles with an export", async () => {
    const states = await crash("charge", "order-1", "order-2");
    const file = join(folder.path, "export.csv");
    writeFileSync(file, "key,status\norder-1,paid\norder-2,declined\n");
    const columns = ["--key-column=key", "--where=status=paid", "--failed-where=status=declined"];
    await onceward("reconcile", file, "--operation=charge", ...columns, "--apply", "--reason=export of May");
    expect(await states()).toEqual(["SUCCEEDED", "RETRYABLE"]);
  });

  it("shows the sidecar and its audit log", async () => {
    expect(await onceward("info")).toContain("embedded");
    expect(await onceward("audit")).toContain("export of May");
  });
});
