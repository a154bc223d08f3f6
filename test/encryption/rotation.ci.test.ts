/** Rotates and retires a key by docs/reference/encryption.md, on two sidecars under traffic. */
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { keyIdOf } from "../../src/config/encryption/key-file.ts";
import { labels, paste } from "../cli/process.ts";
import { folder, redis } from "../copy/lab.ts";
import { blockOf, page } from "../docs/followed.ts";
import { reservePort } from "../support/ports.ts";
import { killAll, type RunningSidecar, startReadyProcess } from "../support/sidecar.ts";
import { FIRST, keySettings, SECOND } from "./keys.ts";

const PAGE = page("docs/reference/encryption.md");
const [OLD, NEW] = [keyIdOf(FIRST), keyIdOf(SECOND)];
const namespace = "payments";
const BRIEF = { namespace, retentionMs: 5000, tombstoneRetentionMs: 5000 };

it("rotates and retires a key with an exact ledger, and shows only its id", { timeout: 300_000 }, async () => {
  const store = (await redis()).url();
  onTestFinished(killAll);
  const sockets = [folder(), folder()].map((path) => `unix:${path}/grpc.sock`) as [string, string];
  const connect = (address: string) => openOnceward({ address, timeoutMs: 60_000 });
  const [a, b] = [connect(sockets[0]), connect(sockets[1])];
  onTestFinished(() => void [a, b].map((client) => client.close()));
  const config = `${folder()}/onceward.yaml`;
  const targets = { a: { url: `http://127.0.0.1:${await reservePort()}`, sign: "none" } };
  writeFileSync(config, JSON.stringify({ topics: [{ name: "orders", namespace, targets: ["a"] }], targets }));
  const running: RunningSidecar[] = [];
  let shown = "";
  const run = async (command: string) => {
    const { code, stdout, stderr } = await paste(command, sockets[0]);
    expect(code, stderr).toBe(0);
    shown += stdout + stderr;
    return stdout;
  };
  const info = async (n: 0 | 1) => labels(await run(blockOf(PAGE, "loaded").replace("127.0.0.1:7600", sockets[n])));
  const restart = async (n: 0 | 1, keys: Buffer[], current: Buffer) => {
    running[n]?.signal("SIGTERM");
    await running[n]?.exited;
    shown += running[n]?.stdout() ?? "";
    const settings = { ONCEWARD_STORE: store, ONCEWARD_CONFIG: config, ONCEWARD_LISTEN: sockets[n] };
    running[n] = await startReadyProcess({ ...settings, ...keySettings(folder(), keys, { current }) });
  };
  for (const n of [0, 1] as const) await restart(n, [FIRST], FIRST);

  const ledger: string[] = [];
  const pay = (client: typeof a, key: string, options: object = { namespace }) =>
    client.once("charge", key, () => `receipt ${ledger.push(key)}`, options);
  await pay(a, "expires", BRIEF);
  await pay(a, "kept longer");
  const half = { namespace, operation: "charge", key: "half-done" };
  const { attempt } = await a.call("IdempotencyService/Begin", { address: half });
  const held = { address: half, fencingToken: attempt?.fencingToken };
  await a.call("IdempotencyService/Checkpoint", { ...held, name: "charged", data: "ch_17" });
  await a.call("IdempotencyService/Release", held);
  let [sent, isOver] = [0, false];
  const traffic = (async () => {
    for (; !isOver; sent++) {
      const [first, retry] = sent % 2 ? [a, b] : [b, a];
      expect(await pay(first, `p${sent}`)).toBe(await pay(retry, `p${sent}`));
      await sleep(50);
    }
  })();
  traffic.catch(() => {}); // it is awaited below

  await restart(0, [FIRST, SECOND], FIRST);
  expect([await info(0), await info(1)]).toMatchObject([{ "loaded keys": `${OLD}, ${NEW}` }, { "loaded keys": OLD }]);
  await restart(1, [FIRST, SECOND], FIRST);
  for (const n of [0, 1] as const) await restart(n, [FIRST, SECOND], SECOND);
  expect(await info(1)).toMatchObject({ "loaded keys": `${OLD}, ${NEW}`, "current key": NEW });
  shown += await (await fetch(`http://${running[1]?.ready.ops}/metrics`)).text();
  expect(shown).toContain(`onceward_encryption_keys{onceward_encryption_id="${OLD}"} 0\n`);
  expect(shown).toContain(`onceward_encryption_keys{onceward_encryption_id="${NEW}"} 1\n`);

  const check = blockOf(PAGE, "retire").replace("2026-11-30T18:00Z", new Date().toISOString());
  const sentAtSwitch = sent;
  await expect.poll(() => sent).toBeGreaterThan(sentAtSwitch);
  const expires = { address: { ...half, key: "expires" } };
  await expect.poll(() => a.call("IdempotencyService/Get", expires)).toMatchObject({ found: false });
  expect(await run(check)).toContain(half.key);
  const receipt = await pay(a, half.key);
  expect(await run(check)).not.toContain(half.key);
  for (const n of [0, 1] as const) await restart(n, [SECOND], SECOND);
  expect(await pay(b, half.key)).toBe(receipt);
  // This also reconnects both clients, which the call without retries below needs.
  for (const { call } of [a, b]) expect(await call("IdempotencyService/Get", expires)).toMatchObject({ found: false });
  expect(await info(0)).toMatchObject({ "loaded keys": NEW });
  expect(shown).not.toMatch(/(warning +|as )KEY_MISSING/);

  // The operator has overlooked a call with a longer retention, and puts the key back.
  const overlooked = { address: { ...half, key: "kept longer" } };
  await expect(a.call("IdempotencyService/Begin", overlooked, { retry: false })).rejects.toThrow(OLD);
  expect(await run("onceward info")).toMatch(new RegExp(`KEY_MISSING: .* key ${OLD}`));
  await restart(0, [SECOND, FIRST], SECOND);
  expect(await pay(a, "kept longer")).toBe("receipt 2");

  isOver = true;
  await traffic;
  const paid = ["expires", "kept longer", half.key, ...Array.from({ length: sent }, (_, n) => `p${n}`)];
  expect(ledger.toSorted()).toEqual(paid.toSorted());
  for (const key of [FIRST, SECOND]) {
    for (const encoding of ["base64url", "hex"] as const) expect(shown).not.toContain(key.toString(encoding));
  }
});
