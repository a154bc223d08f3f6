import { writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { onceward } from "../../cli/process.ts";
import { reservePort } from "../../support/ports.ts";
import { startSecured, TOKENS } from "../../support/secured.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { POLL } from "./lab.ts";

it("logs the verified credential of an inbox action next to the actor that its caller claims", async () => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = `${folder.path}/onceward.yaml`;
  const targets = { a: { url: `http://127.0.0.1:${await reservePort()}/`, sign: "none" } };
  writeFileSync(file, JSON.stringify({ topics: [{ name: "orders", targets: ["a"] }], targets }));
  const sidecar = await startSecured({ server: "none", env: { ONCEWARD_CONFIG: file } });
  onTestFinished(() => sidecar.stop());
  const env = { ONCEWARD_ADDRESS: sidecar.ready.listen, ONCEWARD_TOKEN: TOKENS.operator };
  const ended = await onceward(["inbox", "redrive", "orders", "--reason", "fixed", "--actor", "on-call"], { env });
  expect(ended).toMatchObject({ code: 0, stdout: "orders to a: redrove 0 dead letters\n" });
  await expect.poll(sidecar.stdout, POLL).toMatch(/"inbox_redrive".*"actor":"on-call","credential":"[^"]*operator/);
});
