/** The missing and the lost key of docs/reference/encryption.md, with the guard, the inbox, the CLI and the clients. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { keyIdOf } from "../../src/config/encryption/key-file.ts";
import { onceward, paste } from "../cli/process.ts";
import { LATEST_RELEASE } from "../contract/releases.ts";
import { treeOf } from "../contract/tree.ts";
import { embedded, folder, POLL, readySidecar, type Sidecar } from "../copy/lab.ts";
import { linesOf, page } from "../docs/followed.ts";
import { openReceiver, post } from "../proxy/inbox/lab.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { FIRST, keySettings, SECOND } from "./keys.ts";

/** Leaves a paid request, a finished effect, a checkpoint and a waiting event, all under the first key. */
async function storeWithWork(moreEvents: readonly string[] = []) {
  const [store, receiver] = [embedded(), await openReceiver({ onTestFinished })];
  const config = {
    topics: [{ name: "orders", namespace: "default", targets: ["a"] }],
    targets: { a: { url: receiver.url, sign: "none", max_attempts: 1 } },
  };
  const proxy = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: receiver.address };
  const start = (keys: object) =>
    readySidecar(store, { ...proxy, ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over", ...keys }, config);
  receiver.respond = ({ url }, response) => void response.end(url);
  const sidecar = await start(keySettings(folder()));
  const { call, client } = sidecar;
  await pay(sidecar);
  await client.once("charge", "paid", () => "receipt");
  const address = { operation: "charge", key: "half" };
  const attempt = {
    address,
    fencingToken: (await call("IdempotencyService/Begin", { address })).attempt?.fencingToken,
  };
  await call("IdempotencyService/Checkpoint", { ...attempt, name: "charged", data: "ch_17" });
  await call("IdempotencyService/Release", attempt);
  await call("InboxService/PauseQueue", { source: "orders", target: "a", reason: "a test" });
  await client.enqueue("orders", "e1", '{"id":"e1"}');
  for (let from = 0; from < moreEvents.length; from += 50) {
    const ids = moreEvents.slice(from, from + 50);
    await Promise.all(ids.map((id) => client.enqueue("orders", id, JSON.stringify({ id }))));
  }
  await sidecar.stop();
  return { start, receiver };
}

function pay({ http }: Sidecar) {
  const headers = { "idempotency-key": "payment-17", authorization: "Bearer alice" };
  return post(http, { headers, body: Buffer.from("amount=1") }, "/pay");
}

async function run({ address }: Sidecar, line: string): Promise<string> {
  const { code, stdout, stderr } = await paste(line, address);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

async function keyMissingCount({ ops }: Sidecar): Promise<number> {
  const metrics = await (await fetch(`http://${ops}/metrics`)).text();
  return Number(/^onceward_errors_total\{error_type="KEY_MISSING"\} (\d+)/m.exec(metrics)?.[1] ?? 0);
}

describe("encryption's procedures", { timeout: 180_000 }, () => {
  it("create a key file that a sidecar accepts only with one of its ids", async () => {
    const path = join(folder(), "encryption.keys");
    const { stderr } = await paste(`(umask 077; onceward key >> ${path})`, "");
    const { id, key } = JSON.parse((await onceward(["key", "--json"])).stdout);
    const env = { ONCEWARD_ENCRYPTION_KEYS: path, ONCEWARD_STORE: embedded(), ONCEWARD_ENCRYPTION_KEY_ID: id };
    const first = /ONCEWARD_ENCRYPTION_KEY_ID=(\w{8})$/m.exec(stderr)?.[1];
    for (const command of [["serve"], ["config", "--check"]]) {
      const rejected = { code: 78, stderr: expect.stringContaining(`is ${id}, but ${path} has only ${first}`) };
      expect(await onceward(command, { env })).toMatchObject(rejected);
    }
    appendFileSync(path, key);
    expect((await onceward(["config", "--check"], { env })).code).toBe(0);
  });

  it("lose nothing and run nothing while a key is missing", async () => {
    const { start, receiver } = await storeWithWork();
    const lacking = await start(keySettings(folder(), [SECOND]));
    await run(lacking, "onceward inbox resume orders --reason test");
    await expect.poll(() => run(lacking, "onceward inbox status"), POLL).toContain(`with key ${keyIdOf(FIRST)}`);
    expect(await keyMissingCount(lacking)).toBeGreaterThan(0);
    expect((await pay(lacking)).status).toBe(503);
    const command = await paste("onceward run half --operation charge --timeout 4s -- echo ran", lacking.address);
    expect(command).toMatchObject({ code: 69, stdout: "", stderr: expect.stringContaining(keyIdOf(FIRST)) });
    expect(command.stderr).not.toContain("--retry");
    const tree = treeOf(LATEST_RELEASE);
    const released = tree ? [(await import(join(tree.path, "clients/typescript/src/index.ts"))).openOnceward] : [];
    const effects: string[] = [];
    for (const open of [openOnceward, ...released] as (typeof openOnceward)[]) {
      const client = open({ address: lacking.address, timeoutMs: 4000 });
      onTestFinished(() => client.close());
      const calls = ["paid", "half"].map((key) => client.once("charge", key, () => effects.push(key)));
      const notRun = { reason: { name: "NotRun", cause: { reason: "KEY_MISSING" } } };
      expect(await Promise.allSettled(calls)).toMatchObject([notRun, notRun]);
    }
    expect(effects).toEqual([]);
    await run(lacking, "onceward find paid && onceward list && onceward inbox list");
    await lacking.stop();

    const restored = await start(keySettings(folder(), [SECOND, FIRST], { current: null }));
    await expect.poll(() => receiver.attempts(), POLL).toEqual(["@1", "e1@1"]);
    expect(await pay(restored)).toMatchObject({ status: 200, text: "/pay" });
    const { attempt } = await restored.call("IdempotencyService/Begin", {
      address: { operation: "charge", key: "half" },
    });
    expect(attempt).toMatchObject({ number: 1, checkpoint: { data: "ch_17" } });
    const { warnings } = await restored.call("AdminService/GetServerInfo", {});
    expect(warnings.map(({ code }) => code).filter((code) => /KEY|ENCRYPT|LOST/.test(code))).toEqual(["NOT_ENCRYPTED"]);
  });

  it("retry at most 100 events a second without their key, and deliver each once when it is back", async () => {
    const ids = Array.from({ length: 999 }, (_, n) => `b${n}`);
    const { start, receiver } = await storeWithWork(ids);
    const lacking = await start(keySettings(folder(), [SECOND]));
    const resumedAt = performance.now();
    await lacking.call("InboxService/ResumeQueue", { source: "orders", target: "a", reason: "a test" });
    await expect.poll(() => keyMissingCount(lacking), POLL).toBeGreaterThan(1500);
    // After the first 1,000 tries and a delay of 5 s, 500 retries take 5 s more. Load can only add to that.
    expect(performance.now() - resumedAt).toBeGreaterThan(9900);
    await lacking.stop();

    const restored = await start(keySettings(folder()));
    await run(restored, "onceward inbox redrive orders --state waiting --reason 'the key is back'");
    const expected = ["", "e1", ...ids].map((id) => `${id}@1`).sort();
    await expect.poll(() => receiver.attempts().sort(), POLL).toEqual(expected);
  });

  it("run no finished effect again after a key is lost, and let an operator clear the rest", async () => {
    const { start, receiver } = await storeWithWork();
    const sidecar = await start(keySettings(folder(), [SECOND], { lost: [FIRST] }));
    const { client } = sidecar;
    await client.enqueue("orders", "readable", '{"id":"readable"}');
    const [exportLost] = linesOf(page("docs/reference/encryption.md"), "lost");
    const exported = await run(sidecar, `cd ${folder()}; ${exportLost}; cat lost.jsonl`);
    expect(JSON.parse(exported)).toMatchObject({ key: "e1", target: "a", state: "WAITING" });
    expect(await run(sidecar, "onceward inbox show orders e1")).toMatch(/marked as lost.*a +not attempted/s);
    await run(sidecar, "onceward inbox resume orders --reason test");
    await expect.poll(() => receiver.attempts(), POLL).toEqual(["@1", "readable@1"]);
    await expect.poll(() => run(sidecar, "onceward inbox status"), POLL).toContain("marked as lost");
    expect(await pay(sidecar)).toMatchObject({ status: 409 });
    expect(await run(sidecar, "onceward list --operation charge")).toContain("half");
    await run(sidecar, "onceward resolve half --operation charge --succeeded --reason 'the key is lost'");
    for (const key of ["paid", "half"]) {
      expect((await sidecar.call("IdempotencyService/Begin", { address: { operation: "charge", key } })).outcome).toBe(
        "REPLAY",
      );
    }
    await run(sidecar, "onceward erase paid --operation charge --reason test");
    const discard = "onceward inbox discard orders --state waiting --key e1 --reason 'the key is lost'";
    await expect
      .poll(() => run(sidecar, `${discard} >/dev/null; onceward inbox list --json`), POLL)
      .not.toContain("e1");
    expect((await client.enqueue("orders", "e1-again", '{"id":"e1"}')).kind).toBe("accepted");
    await expect.poll(() => receiver.attempts(), POLL).toEqual(["@1", "readable@1", "e1@1"]);
  });
});
