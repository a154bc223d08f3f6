/** An operator follows the message of a sidecar that a damaged or missing log has stopped. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { follow } from "../../cli/process.ts";
import {
  backupFile,
  copy,
  countReplays,
  embedded,
  readySidecar,
  rejection,
  runEffects,
  type Sidecar,
} from "../../copy/lab.ts";
import { openReceiver } from "../../proxy/inbox/lab.ts";
import { spawnSidecar } from "../../support/sidecar.ts";

const KEYS = 20;
/** Their records fill several blocks of the log, so that some follow the damaged block. */
const FILLER = 500;

function logIn(directory: string): string {
  return join(directory, readdirSync(directory).find((name) => name.endsWith(".log")) ?? "none");
}

/** Returns a copy of a running store as a crash would leave it, with the latest writes in its log. */
function crashed(store: string): string {
  const copied = embedded();
  // Closing any descriptor of LOCK would release the lock of the running store.
  cpSync(directoryOf(store), directoryOf(copied), { recursive: true, filter: (path) => !path.endsWith("LOCK") });
  return copied;
}

const directoryOf = (store: string) => store.slice("embedded:".length);
const damage = (log: string) => writeFileSync(log, readFileSync(log).fill(7, 300, 310));

/** The message of a start that fails. */
async function whyNoStart(store: string): Promise<string> {
  const sidecar = spawnSidecar({
    ONCEWARD_STORE: store,
    ONCEWARD_LISTEN: "127.0.0.1:0",
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
  });
  expect(await sidecar.exited).toMatchObject({ code: 78 });
  return sidecar.stderr();
}

async function mergeAsTold(message: string, file: string): Promise<void> {
  const merged = await follow(message.replace("file:BACKUP", file), "copy", "");
  expect(merged).toMatchObject({ code: 0, stdout: expect.stringContaining("MERGED") });
}

function acceptAsTold(message: string): void {
  writeFileSync(/create the empty file (\S+)/.exec(message)?.[1] ?? "", "");
}

it.each([
  ["damaged", damage, KEYS],
  ["missing", rmSync, 0],
])("a %s log stops the start until a backup is merged and the loss is accepted", async (what, corrupt, newer) => {
  const [live, file] = [embedded(), backupFile()];
  const before = await readySidecar(live);
  await runEffects(before, KEYS);
  await runEffects(before, FILLER, "filler");
  await copy(crashed(live), file);
  await runEffects(before, KEYS, "newer");
  const store = crashed(live);
  corrupt(logIn(directoryOf(store)));

  const message = await whyNoStart(store);
  expect(message).toContain(`.log is ${what}`);
  expect(await rejection(store, embedded())).toContain("accept-loss");
  await copy(file, store, "--merge", "--check");
  expect(await whyNoStart(store)).toContain("has lost records");
  await mergeAsTold(message, file);
  acceptAsTold(await whyNoStart(store));

  const after = await readySidecar(store);
  expect([await countReplays(after, KEYS), await countReplays(after, KEYS, "newer")]).toEqual([KEYS, newer]);
  await after.stop();
  expect(await countReplays(await readySidecar(store), FILLER, "filler")).toBe(FILLER);
});

it("a damaged log of the inbox stops the start too, and the merge brings its events back", async () => {
  const [live, file] = [embedded(), backupFile()];
  const enqueue = ({ client }: Sidecar, n: number) => client.enqueue("orders", `e${n}`, "body");
  const receiver = await openReceiver({ onTestFinished });
  receiver.respond = async () => 503;
  const audit = { sign: "none", url: receiver.url, max_attempts: 0 };
  const inbox = { topics: [{ name: "orders", targets: ["audit"] }], targets: { audit } };
  const before = await readySidecar(live, {}, inbox);
  for (let n = 0; n < KEYS; n++) await enqueue(before, n);
  await copy(crashed(live), file);
  const store = crashed(live);
  damage(logIn(join(directoryOf(store), "inbox")));

  const message = await readySidecar(store, {}, inbox).then(String, String);
  await mergeAsTold(message, file);
  await expect(readySidecar(store, {}, inbox)).rejects.toThrow("has lost records");
  acceptAsTold(message);
  const after = await readySidecar(store, {}, inbox);
  for (let n = 0; n < KEYS; n++) expect(await enqueue(after, n)).toMatchObject({ kind: "duplicate" });
});
