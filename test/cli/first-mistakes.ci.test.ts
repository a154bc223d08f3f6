/** What a new user reads after everyday mistakes. The commands in the messages must work as they are printed. */

import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { uniqueId } from "../../src/base/random.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { labels, onceward, paste } from "./process.ts";

const folder = freshFolder();
/** For the environment of a pasted command that must have its own `--address`. */
const NO_SIDECAR = `unix:${folder.path}/none`;
let ready: RunningSidecar["ready"];
let client: Onceward;
beforeAll(async () => {
  ({ ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}` }));
  client = openOnceward({ address: ready.listen, timeoutMs: 60_000 });
});
afterAll(async () => {
  client.close();
  await killAll();
  folder.remove();
});

it("says that a stored result can be a rejection, and shows its status by the printed command", async () => {
  const address = { namespace: "shop", operation: "POST /pay", stream: "it's $HOME", key: "-a;b" };
  await client.run(address, {}, () => ({ body: "declined", metadata: { status: "402" } }));
  const find = ["find", "--address", ready.listen, "-n", "shop", "-o", address.operation, "-s", address.stream];
  const { effect, hidden = "" } = labels((await onceward([...find, "--", address.key])).stdout);
  expect(effect).toContain("a result is stored, which can be a rejection");
  const { stdout } = await paste(hidden.slice(hidden.indexOf("onceward result")), NO_SIDECAR);
  expect(stdout).toMatch(/HTTP status +402\n *result .*declined/s);
});

it("holds the key of an effect that was passed as a promise, and names the command that lists it", async () => {
  const options = { namespace: "billing", leaseMs: 2000 };
  const call = (effect: unknown) => client.once("it's a $charge", "payment-17", effect as never, options);
  await expect(call(Promise.resolve(1))).rejects.toThrow(/must be a function.*already started.*stays held/);
  const error = await call(() => 2).catch((error) => error);
  expect(error).toMatchObject({ outcome: "unresolved" });
  expect((await paste(String(error).split("`")[1] ?? "", ready.listen)).stdout).toContain("payment-17");
  const missed = labels((await onceward(["find", "--address", ready.listen, "payment-17"])).stdout);
  const found = labels((await paste(missed["to search"] ?? "", NO_SIDECAR)).stdout);
  expect((await paste(found["if it did not"] ?? "", NO_SIDECAR)).stdout).toContain("RESOLVED");
});

it.each([
  ["--result pi_1", true],
  ["--result pi_1 --content-type application/json", true],
  [`--result '"pi_1"'`, false],
  ["--result pi_1 --content-type text/plain", false],
  [`--result "{id: 'ch_1'}"`, true],
])("rejects resolve %s only if no client can replay that", async (flags, isRejected) => {
  const address = { operation: "pay", key: uniqueId() };
  await client.begin(address, { lapsePolicy: "hold", leaseMs: 100 });
  const state = async () => (await client.call("IdempotencyService/Get", { address })).record?.state;
  await expect.poll(state).toBe("UNKNOWN");
  const line = `onceward resolve -o pay --succeeded ${flags} --reason paid -- ${address.key}`;
  const { code, stderr } = await paste(line, ready.listen);
  expect([code, stderr.includes("the result is not valid JSON"), await state()]).toEqual(
    isRejected ? [2, true, "UNKNOWN"] : [0, false, "SUCCEEDED"],
  );
});

it("explains sequence 0 on a new stream", async () => {
  const first = (more: object) =>
    client.once("apply", "first", () => "applied", {
      stream: "s",
      ordering: { mode: "strictNext", sequence: 0n, ...more },
    });
  await expect(first({})).rejects.toThrow(/streams start at 1.*ordering\.initial/);
  expect(await first({ initial: 0n })).toBe("applied");
});

it("says that the ops port is not the gRPC port, and keeps a consumer's message", async () => {
  const wrong = openOnceward({ address: ready.ops, timeoutMs: 60_000 });
  onTestFinished(() => wrong.close());
  await expect(wrong.once("charge", "k", () => 1)).rejects.toThrow("not the gRPC port");
  expect(await wrong.handle("charge", "k", () => {})).toMatchObject({ action: "later" });
  expect((await onceward(["info", "--address", ready.ops])).stderr).toContain("not the gRPC port");
});
