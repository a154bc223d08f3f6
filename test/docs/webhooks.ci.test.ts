import { expect, it } from "vitest";
import { parseYaml } from "../../src/config/yaml.ts";
import { event, openLab } from "../proxy/inbox/lab.ts";
import { page } from "./followed.ts";
import { followQuickStart } from "./quick-start.ts";

it("retries the Stripe event of the quick start, and drops its duplicate", { timeout: 180_000 }, async () => {
  const text = page("docs/webhooks.md");
  const [, , send, show] = text.match(/<!-- tried: stripe -->\n```sh\n[\s\S]*?```/g) ?? [];
  const outputs = await followQuickStart([text, send, show].join("\n"), "stripe");
  const [, , first = "", , duplicate, second = ""] = outputs;
  const statuses = (shown: string) => [...shown.matchAll(/^\d+ +upstream .* (500|200)\b/gm)].map(([, code]) => code);
  expect(statuses(first)).toEqual(["500", "200"]);
  expect(duplicate).toMatch(/idempotent-replayed: true/i);
  expect(statuses(second)).toEqual(["500", "200"]);
});

it("leaves other paths unguarded with the quick start's settings, and still checks signatures", async (context) => {
  const [line = ""] = /^http: .*$/m.exec(page("docs/webhooks.md")) ?? [];
  const lab = await openLab(context, undefined, { file: parseYaml(line) as Record<string, unknown> });
  lab.upstream.respond = () => (lab.upstream.received.length === 1 ? 500 : 201);
  const payment = { headers: { cookie: "session=alice", "idempotency-key": "order-2" }, body: Buffer.from("{}") };
  expect((await lab.post(payment, "/payments")).status).toBe(500);
  expect((await lab.post(payment, "/payments")).status).toBe(201);
  expect((await lab.post({ ...event("a"), body: Buffer.from("{}") })).status).toBe(403);
});
