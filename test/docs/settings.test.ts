/** Loads each settings file of the manual as printed. The test provides only the secrets that a block names. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { freshFolder } from "../support/sidecar.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { BLOCKS } from "./recipes/blocks.ts";

const HERE_DOCUMENT = /\.yaml <<'END'\n(.*?)^END$/ms;

const FILES = BLOCKS.map((block) => ({
  ...block,
  code: block.language === "yaml" ? block.code : (HERE_DOCUMENT.exec(block.code)?.[1] ?? ""),
})).filter(({ code }) => /^(http|webhooks|topics|targets|namespaces):/m.test(code));

it.each(FILES)("a sidecar starts with only the settings in $page under $anchor", ({ code }) => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "onceward.yaml");
  writeFileSync(file, code.replace(/\b(env|file):(?!SHOP_URL|DATABASE_URL)[\w/.-]+/g, "env:SECRET"));
  const url = "postgres://relay@127.0.0.1/shop";
  const secrets = { SECRET: SENDER_SECRETS.standard, SHOP_URL: url, DATABASE_URL: url };
  const { settings, unsafe } = loadSettings({ ONCEWARD_CONFIG: file, ...secrets }, parseYaml);
  expect(unsafe).toEqual([]);
  expect(settings.http_listen !== "", "has a listener").toBe(/^(http|webhooks):/m.test(code));
});
