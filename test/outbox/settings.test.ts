import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { freshFolder } from "../support/sidecar.ts";

const SHOP_URL = "postgres://relay:hunter2@db.example/shop?sslrootcert=ca.pem";

function load(fields: object, environment = {}) {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  const settings = {
    topics: [{ name: "orders", targets: ["a"] }],
    targets: { a: { url: "http://a.example", sign: "none" } },
    outbox: { url: "env:SHOP_URL", topics: ["orders"], ...fields },
  };
  const file = join(path, "onceward.yaml");
  writeFileSync(file, JSON.stringify(settings));
  return loadSettings({ ONCEWARD_CONFIG: file, SHOP_URL, ...environment }, parseYaml).settings.outbox;
}

it("has defaults, and accepts an ephemeral pod with a shared store", () => {
  const outbox = load({}, { ONCEWARD_EPHEMERAL_STORE: "true", ONCEWARD_STORE: "redis://store.example" });
  expect(outbox).toMatchObject({ table: "onceward_outbox", poll: 250, url: { user: "relay" } });
});

it.for([
  ["must be the env:NAME or file:PATH", { url: undefined }, {}],
  ["must be the env:NAME or file:PATH", { url: SHOP_URL }, {}],
  ["must be the env:NAME or file:PATH", { url: `file:${SHOP_URL}` }, {}],
  ["must be the env:NAME or file:PATH", { url: "file:postgres://db/shop?password=hunter2&sslrootcert=ca.pem" }, {}],
  ["env:SHOP_URL is not set", {}, { SHOP_URL: "" }],
  ["other databases are not supported", {}, { SHOP_URL: "mysql://relay:hunter2@db.example/shop" }],
  ["must be encoded", {}, { SHOP_URL: "postgres://relay:hunter2/x@db.example/shop" }],
  ["is required: list the topics", { topics: [] }, {}],
  ["order is not defined under topics", { topics: ["order"] }, {}],
  ["must be a lowercase name", { table: 'a"; DROP' }, {}],
  ["committed events would be lost", {}, { ONCEWARD_EPHEMERAL_STORE: "true" }],
  ["committed events would be lost", {}, { ONCEWARD_EVENT_LOSS_ACKNOWLEDGED: "true" }],
] as const)("rejects case %# without showing the password: %s", ([problem, fields, environment]) => {
  expect(() => load(fields, environment)).toThrow(problem);
  expect(() => load(fields, environment)).not.toThrow("hunter2");
});
