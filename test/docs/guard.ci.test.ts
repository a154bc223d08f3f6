import { expect, it, onTestFinished } from "vitest";
import { GUARD_CHOICES } from "../support/choices.ts";
import { openService } from "../support/guarded.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { linesOf, page, run } from "./followed.ts";
import { followQuickStart } from "./quick-start.ts";

const text = page("docs/guard.md") + page("docs/reference/guard.md");

it("replays the response in the quick start", { timeout: 180_000 }, async () => {
  const outputs = await followQuickStart(text, "guard");
  expect(outputs.map((output) => output.includes("Idempotent-Replayed: true"))).toEqual([false, true]);
});

it("replays the response that an operator stores for a held key", { timeout: 120_000 }, async () => {
  const folder = freshFolder();
  onTestFinished(() => killAll().finally(folder.remove));
  const upstream = await openService((_, response) => response.writeHead(500).end());
  onTestFinished(upstream.close);
  const { ready } = await startProcess({
    ONCEWARD_STORE: `embedded:${folder.path}`,
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: upstream.address,
  });
  const shell = (command: string) => run("bash", ["-c", command], { ONCEWARD_ADDRESS: ready.listen });
  const headers = { authorization: "Bearer alice", "idempotency-key": "order-17" };
  const post = () => fetch(`http://${ready.http}/charges`, { method: "POST", headers });

  expect(await (await post()).text()).toBe("");
  const [, key = "", token = ""] =
    /(\w+:order-17).* (\d{16})\b/.exec(await shell("onceward list --state unknown")) ?? [];
  expect(await shell(linesOf(text, "resolve").join("\n").replace("<key>", key).replace("<token>", token))).toContain(
    "RESOLVED",
  );
  const retry = await post();
  expect([retry.status, retry.headers.get("content-type"), await retry.text()]).toEqual([
    201,
    "application/json",
    '{"id":17}',
  ]);
});
