/** Loads each settings file of the manual as printed. The test provides only the secrets that a block names. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { freshFolder } from "../support/sidecar.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { BLOCKS } from "./recipes/blocks.ts";

const FILES = BLOCKS.filter(
  ({ language, code }) => language === "yaml" && /^(http|webhooks|topics|targets|namespaces):/m.test(code),
);

it.each(FILES)("the settings in $page under $anchor need no other setting", ({ code }) => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "onceward.yaml");
  writeFileSync(file, code.replace(/\b(env|file):(?!SHOP_URL)[\w/.-]+/g, "env:SECRET"));
  const secrets = { SECRET: SENDER_SECRETS.standard, SHOP_URL: "postgres://relay@127.0.0.1/shop" };
  const { settings } = loadSettings({ ONCEWARD_CONFIG: file, ...secrets }, parseYaml);
  expect(settings.http_listen !== "", "has a listener").toBe(/^(http|webhooks):/m.test(code));
});
