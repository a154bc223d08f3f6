/** Runs the manual's handler that verifies a request and then enqueues it. */
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { exampleOf, page, ROOT } from "../../docs/followed.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { openWebhookLab } from "../../support/webhook-lab.ts";
import { eventually, openReceiver, QUICK } from "../inbox/lab.ts";

const KEY = "the callback key";

it("delivers each verified event once, and acknowledges only what is stored", async (context) => {
  const target = await openReceiver(context);
  target.respond = () => (target.received.length === 1 ? 500 : 200);
  const topics = [{ name: "payments", targets: ["ledger"], inbox: { backlog_bytes: "4KiB" } }];
  const targets = { ledger: { ...QUICK, url: target.url, sign: "none" } };
  const sidecar = await openWebhookLab([], { settings: { topics, targets } });
  const folder = freshFolder();
  vi.stubEnv("ONCEWARD_ADDRESS", sidecar.listen).stubEnv("ZALOPAY_KEY2", KEY);
  const logError = vi.spyOn(console, "error").mockReturnValue();
  const file = join(folder.path, "handler.mts");
  const client = JSON.stringify(join(ROOT, "clients/typescript/src/index.ts"));
  const source = exampleOf(page("docs/reference/senders.md")).replace('"@onceward/client"', client);
  writeFileSync(file, `${source}\nexport { onceward };\n`);
  const { handleCallback, onceward } = await import(file);
  context.onTestFinished(async () => {
    vi.unstubAllEnvs();
    logError.mockRestore();
    onceward.close();
    await sidecar.stop();
    folder.remove();
  });
  const call = async (payment: object, key = KEY): Promise<number> => {
    const data = JSON.stringify(payment);
    const body = JSON.stringify({ data, mac: createHmac("sha256", key).update(data).digest("hex"), type: 1 });
    const response = await handleCallback(new Request("http://127.0.0.1/", { method: "POST", body }));
    return (await response.json()).return_code;
  };

  const paid = { app_trans_id: "1", amount: 100 };
  expect(await call({ app_trans_id: "2" }, "a wrong key")).toBe(-1);
  expect(await call({ app_trans_id: "3", item: "x".repeat(5000) })).toBe(0);
  expect(logError).toHaveBeenCalledWith(expect.objectContaining({ reason: "INBOX_FULL" }));
  expect([await call(paid), await call(paid)]).toEqual([1, 1]);
  await eventually(() => expect(target.received).toHaveLength(2));
  expect(await call(paid)).toBe(1);
  const { queues } = await eventually(async () => {
    const listed = await onceward.call("InboxService/ListQueues", {});
    expect(listed.sources.map(({ backlogEntries }: { backlogEntries: unknown }) => Number(backlogEntries))).toEqual([
      0,
    ]);
    return listed;
  });
  expect(queues).toHaveLength(1);
  const attempts = target.received.map(({ body, headers }) => [JSON.parse(String(body)), headers["onceward-attempt"]]);
  expect(attempts).toEqual([
    [paid, "1"],
    [paid, "2"],
  ]);
});
