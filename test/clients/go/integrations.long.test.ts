import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { exampleOf, page } from "../../docs/followed.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { execute, GO_MS_MAX, HAS_GO, INTEGRATIONS } from "./go.ts";
import { publish } from "./publish.ts";

const README = page("clients/go/README.md");

it.skipIf(!HAS_GO)("each integration is installed as the README shows", { timeout: GO_MS_MAX }, async () => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const shop = join(folder.path, "shop");
  mkdirSync(shop);
  const [install = "", integration = ""] = [...README.matchAll(/```sh\n([\s\S]*?)```/g)].map((match) => match[1]);
  const place = { folder: shop, env: { ONCEWARD_REPO: await publish(folder.path) } };
  writeFileSync(join(shop, "main.go"), exampleOf(README, "go"));
  await execute(place, "go", "mod", "init", "example.com/shop");
  await execute(place, "sh", "-ec", install);
  const packages = INTEGRATIONS.map((name) => `github.com/onceward/onceward/clients/go/${name}`);
  for (const [index, name] of INTEGRATIONS.entries()) {
    writeFileSync(join(shop, `${name}.go`), `package main\nimport _ "${packages[index]}"\n`);
    await execute(place, "sh", "-ec", integration.replaceAll("oncewardgin", name));
  }
  await execute(place, "go", "build", ".");
  const built = await execute(place, "go", "list", "-deps", ".");
  expect(built.split("\n")).toEqual(expect.arrayContaining(packages));
});
