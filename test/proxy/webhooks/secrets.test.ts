import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { openWebhookLab, sendNow } from "../../support/webhook-lab.ts";
import { SENDER_SECRETS, sendAs } from "../../support/webhook-senders.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

it("a secret in a file changes without a restart, and the old one is of no use then", async () => {
  const file = join(folder.path, "secret");
  writeFileSync(file, SENDER_SECRETS.stripe);
  const lab = await openWebhookLab([{ path: "/hooks", scheme: "stripe", secrets: `file:${file}` }]);
  try {
    const next = "whsec_another_that_was_made_today";
    const sent = sendNow("stripe", { id: "evt_1" });
    expect((await lab.deliver("/hooks", sent)).status).toBe(200);
    const at = Math.floor(Date.now() / 1000);
    const changed = sendAs("stripe", { body: JSON.stringify({ id: "evt_2" }), at }, next);
    expect((await lab.deliver("/hooks", changed)).status).toBe(403);
    writeFileSync(file, `${next}\n`);
    await eventually(async () => expect((await lab.deliver("/hooks", changed)).status).toBe(200), { timeout: 20_000 });
    expect((await lab.deliver("/hooks", sent)).status).toBe(403);
    writeFileSync(file, "");
    expect((await lab.deliver("/hooks", changed)).status).toBe(200);
  } finally {
    await lab.stop();
  }
});
