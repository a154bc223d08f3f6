import { expect, it } from "vitest";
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
