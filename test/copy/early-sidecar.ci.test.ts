import { expect, it, onTestFinished } from "vitest";
import { onceward } from "../cli/process.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { copy, POLL, readySidecar, redis } from "./lab.ts";

it("delivers a paused event once if the target of a move already serves", { timeout: 120_000 }, async () => {
  const [server, receiver] = [await redis(), await openReceiver({ onTestFinished })];
  const delivered: string[] = [];
  receiver.respond = async ({ body }) => {
    delivered.push(body.toString());
    return 200;
  };
  const config = {
    topics: [{ name: "orders", targets: ["audit"] }],
    targets: { audit: { sign: "none", url: `http://${receiver.address}/` } },
  };
  const [from, to] = [server.url(), server.url(1)];
  const [old, early] = [await readySidecar(from, {}, config), await readySidecar(to, {}, config)];
  const inbox = async ({ address }: typeof old, ...args: readonly string[]) =>
    expect(await onceward(["inbox", ...args, "--address", address])).toMatchObject({ code: 0 });

  await inbox(old, "pause", "orders", "--reason", "move");
  await inbox(old, "enqueue", "orders", "1", "--body", "first");
  await copy(from, to, "--merge");
  await inbox(old, "enqueue", "orders", "2", "--body", "second");
  await copy(from, to, "--merge", "--finish");
  expect(delivered).toEqual([]);
  await inbox(early, "resume", "orders", "--reason", "moved");
  await expect.poll(() => delivered.toSorted(), POLL).toEqual(["first", "second"]);
});
