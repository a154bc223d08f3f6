import { expect, it, onTestFinished } from "vitest";
import { keyIdOf } from "../../src/config/encryption/key-file.ts";
import { folder } from "../copy/lab.ts";
import { FIRST, keySettings, SECOND } from "../encryption/keys.ts";
import { launchChromium, openTab, startLab } from "./lab.ts";
import { User } from "./user.ts";

it("shows the ids of the current key and of a missing one, but no key", { timeout: 240_000 }, async () => {
  const store = `embedded:${folder()}/store`;
  const start = (key: Buffer) => startLab({ ONCEWARD_STORE: store, ...keySettings(folder(), [key]) }, { inbox: false });
  const address = { key: "payment-17" };
  const before = await start(FIRST);
  try {
    const fencingToken = (await before.call("IdempotencyService/Begin", { address })).attempt?.fencingToken;
    const result = { body: "receipt" };
    await before.call("IdempotencyService/Complete", { address, fencingToken, kind: "SUCCEEDED", result });
  } finally {
    await before.stop();
  }
  const [browser, lab] = await Promise.all([launchChromium(), start(SECOND)]);
  onTestFinished(() => browser.close().finally(lab.stop));
  await lab.call("IdempotencyService/BeginBatch", { items: [{ address }] });

  const user = new User((await openTab(browser, `${lab.url}#/health`)).page);
  await user.sees(`encrypted with key ${keyIdOf(FIRST)}, which this sidecar lacks`);
  const text = await user.page.locator("body").innerText();
  expect(text).toMatch(new RegExp(`Loaded keys\\s+${keyIdOf(SECOND)}\\s+Current key\\s+${keyIdOf(SECOND)}`));
  expect(text).not.toContain("There are no warnings");
  for (const encoding of ["base64url", "hex"] as const) expect(text).not.toContain(SECOND.toString(encoding));
});
