/** Backups of, and merges into, an embedded store that is in use. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { toBytes } from "../../clients/typescript/src/native-values.ts";
import { backUpSidecar, withSidecarTarget } from "../../src/cli/copy/sidecar.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import {
  backupFile,
  copy,
  countReplays,
  embedded,
  POLL,
  readySidecar,
  redis,
  rejection,
  runCopy,
  runEffects,
  type Sidecar,
} from "./lab.ts";
import { openShop } from "./shop.ts";

const nameOf = ({ address }: Sidecar) => `sidecar:${address}`;
const pathOf = (side: string) => side.replace(/^\w+:/, "");

/** The oldest first. */
async function audit({ call }: Sidecar): Promise<string[]> {
  const { entries } = await call("AdminService/ListAudit", {});
  return entries.map(({ action, outcome, actor }) => `${action} ${outcome} ${actor}`).reverse();
}

async function startBackup({ call }: Sidecar): Promise<string> {
  return (await call("AdminService/ReadBackup", { actor: "cron" })).nextPageToken;
}

describe("a backup of a running sidecar", () => {
  it("has every kind of data", async () => {
    const [shop, file] = [await openShop(), backupFile()];
    const filled = await shop.fill(embedded(), {}, async (sidecar) => {
      expect(await copy(nameOf(sidecar), file, "--actor", "cron")).toMatchObject({ outcome: "BACKED_UP", events: 6 });
      expect(await audit(sidecar)).toEqual(["backup requested cron", "backup done cron"]);
    });
    const restored = embedded();
    await copy(file, restored);
    await shop.verify(await shop.start(restored), filled);
  });

  it("is a snapshot from its first call, whatever is written or forgotten while it is read", async () => {
    const [sidecar, file, restored] = [await readySidecar(embedded()), backupFile(), embedded()];
    await runEffects(sidecar, 3000, "before");
    const parts: Buffer[] = [];
    let pageToken = await startBackup(sidecar);
    const startedAt = Date.now();
    await sidecar.call("AdminService/Forget", { address: { key: "before0" }, reason: "a test" });
    while (pageToken !== "") {
      await runEffects(sidecar, 20, `during${parts.length}-`);
      const page = await sidecar.call("AdminService/ReadBackup", { pageToken });
      parts.push(toBytes(page.data, page.dataBase64));
      pageToken = page.nextPageToken;
    }
    writeFileSync(pathOf(file), Buffer.concat(parts));
    expect(await copy(file, restored)).toMatchObject({ records: 3000 });
    const after = await readySidecar(restored);
    expect(await countReplays(after, 3000, "before")).toBe(3000);
    const { gapWindows } = await after.call("AdminService/GetServerInfo", {});
    expect(gapWindows.map(({ beganAt }) => Date.parse(beganAt ?? "") <= startedAt)).toEqual([true]);
  });

  it.each([
    ["the sidecar stops", (sidecar: Sidecar) => sidecar.stop(), /cannot reach a sidecar|is stopping|shutting down/],
    ["the command fails", () => expect.unreachable("its output is closed"), /its output is closed/],
  ])("leaves no file if %s", async (_when, interrupt, error) => {
    const [sidecar, path] = [await readySidecar(embedded()), pathOf(backupFile())];
    await runEffects(sidecar, 100);
    let interrupted: Promise<unknown> | undefined;
    const backup = backUpSidecar({ address: sidecar.address, actor: "" }, path, () => {
      interrupted ??= interrupt(sidecar);
    });
    await expect(backup).rejects.toThrow(error);
    await interrupted;
    expect(readdirSync(dirname(path))).toEqual([]);
  });

  it("is audited as cancelled or failed, and never returns a page twice", async () => {
    const sidecar = await readySidecar(embedded());
    await sidecar.call("AdminService/ReadBackup", { pageToken: await startBackup(sidecar), cancel: true });
    const [replaced, pageToken] = [await startBackup(sidecar), await startBackup(sidecar)];
    await expect(sidecar.call("AdminService/ReadBackup", { pageToken: replaced })).rejects.toThrow(
      "another one was started",
    );
    await sidecar.call("AdminService/ReadBackup", { pageToken });
    await expect(sidecar.call("AdminService/ReadBackup", { pageToken })).rejects.toThrow("start the backup again");
    const outcomes = ["requested", "cancelled", "requested", "requested", "cancelled", "failed"];
    await expect.poll(() => audit(sidecar), POLL).toEqual(outcomes.map((outcome) => `backup ${outcome} cron`));
  });

  it("names the right command for a directory in use, and for a sidecar on Redis", async () => {
    const store = embedded();
    await readySidecar(store);
    expect(await rejection(store, backupFile())).toContain("sidecar:<address>");
    const onRedis = await readySidecar((await redis()).url());
    expect((await runCopy([nameOf(onRedis), backupFile()])).stderr).toContain("pass its ONCEWARD_STORE");
  });
});

describe("a flipped bit in a table's key", () => {
  it("fails a backup of the stopped store and of the running one", async () => {
    const [store, file] = [embedded(), backupFile()];
    const first = await readySidecar(store);
    await runEffects(first, 300);
    await first.stop();
    const table = join(pathOf(store), readdirSync(pathOf(store)).find((name) => name.endsWith(".ldb")) ?? "");
    const bytes = readFileSync(table);
    bytes.writeUInt8(bytes.readUInt8(20) ^ 1, 20); // in the id of the first record
    writeFileSync(table, bytes);
    expect(await rejection(store, file)).toContain(`the table ${table} is corrupt`);
    const { code, stderr } = await runCopy([nameOf(await readySidecar(store)), file]);
    expect([code === 0, stderr]).toEqual([false, expect.stringContaining(`the table ${table} is corrupt`)]);
    expect(readdirSync(dirname(pathOf(file)))).toEqual([]);
  });
});

describe("a merge into a running sidecar", () => {
  it("adds every kind of data, and the sidecar delivers the events", async () => {
    const [shop, source] = [await openShop(), embedded()];
    const { held, before } = await shop.fill(source);
    const target = await shop.start(embedded());
    expect(await copy(source, nameOf(target), "--merge", "--actor", "oncall")).toMatchObject({ added: { events: 6 } });
    expect((await audit(target)).slice(-2)).toEqual(["merge requested oncall", "merge done oncall"]);
    // A merge leaves these indexes to the sidecar, which fills them again.
    const indexes = { blocked: expect.any(Array), hasOperation: expect.any(Boolean) };
    await shop.verify(target, { held, before: { ...before, ...indexes } });
  });

  it("reports a queue as paused only if that queue is, not another one of its source or target", async () => {
    const sources = ["orders", "files"];
    const target = { sign: "none", url: (await openReceiver({ onTestFinished })).url };
    const config = {
      topics: sources.map((name) => ({ name, namespace: "default", targets: ["a", "b"] })),
      targets: { a: target, b: target },
    };
    const sidecar = await readySidecar(embedded(), {}, config);
    await sidecar.call("InboxService/PauseQueue", { source: "orders", target: "b" });
    const queues = sources.flatMap((source) => ["a", "b"].map((target) => ({ namespace: "default", source, target })));
    const paused = await withSidecarTarget({ address: sidecar.address, actor: "oncall" }, true, (merged) =>
      Promise.all(queues.map((queue) => merged.isPaused(queue))),
    );
    expect(paused).toEqual([false, true, false, false]);
  });

  it("adds what is missing while calls go on, keeps newer records, and reports the gap window", async () => {
    const [old, file] = [await readySidecar(embedded()), backupFile()];
    await runEffects(old, 2500);
    await backUpSidecar({ address: old.address, actor: "" }, pathOf(file), () => {});
    const target = await readySidecar(embedded());
    const address = { key: "k7" };
    const { attempt } = await target.call("IdempotencyService/Begin", { address });
    const result = { body: "again" };
    await target.call("IdempotencyService/Complete", {
      address,
      ...(attempt && { fencingToken: attempt.fencingToken }),
      kind: "SUCCEEDED",
      result,
    });
    const expected = { added: { records: 2499 }, ranAgainCount: 1 };
    expect(await copy(file, nameOf(target), "--merge", "--check")).toMatchObject(expected);
    let [isMerging, rounds] = [true, 0];
    const merged = copy(file, nameOf(target), "--merge").finally(() => (isMerging = false));
    while (isMerging) await runEffects(target, 10, `new${rounds++}-`);
    expect(await merged).toMatchObject(expected);
    expect([await countReplays(target, 2500), await countReplays(target, 10, "new0-")]).toEqual([2499, 10]);
    expect((await target.call("IdempotencyService/Get", { address })).record?.result).toMatchObject(result);
    expect((await target.call("AdminService/GetServerInfo", {})).gapWindows).toHaveLength(1);
  });

  it.each([
    [{ step: "SWAP", data: "not items" }, false, "must be encoded as in a backup file"],
    [{ step: "RAISE_TOKEN", token: "18446744073709551615" }, false, "must be at most"],
    [{ step: "SET_LOSSES", losses: "{}" }, false, "must be a list of losses"],
    [{ step: "RAISE_TOKEN", token: "1" }, true, "must not write in a check"],
  ] as const)("rejects the step %j", async (request, check, message) => {
    const { call } = await readySidecar(embedded());
    const { mergeId } = await call("AdminService/Merge", { step: "START", check });
    await expect(call("AdminService/Merge", { ...request, mergeId })).rejects.toThrow(message);
  });
});
