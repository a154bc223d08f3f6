import { expect, it } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { folder, redis } from "../copy/lab.ts";
import { LONG_TIMEOUTS } from "../support/sidecar.ts";
import { blockOf, page, run } from "./followed.ts";

it("runs one job through two sidecars as docs/redis.md says, without a warning", { timeout: 180_000 }, async () => {
  const blocks = page("docs/redis.md").matchAll(/tried: redis -->\n```\w+\n([^`]*)\n```/g);
  const [settings = "", example = ""] = [...blocks].map(([, block]) => block);
  const args = settings.split("\n").flatMap((line) => `--${line}`.split(" "));
  const server = await redis({ tcp: true, args });
  const directory = folder();
  const commands = example
    .replace("redis-host:6379", `127.0.0.1:${server.port}`)
    .replaceAll("127.0.0.1:7610", `unix://${directory}/second.sock`)
    .replace("127.0.0.1:7611", "127.0.0.1:0");
  const first = `unix://${directory}/first.sock`;
  const script = `trap 'kill $(jobs -p); wait' EXIT; cd "$DIRECTORY"\n${commands}\nonceward info`;
  const printed = await run("bash", ["-ec", script], {
    ...LONG_TIMEOUTS,
    DIRECTORY: directory,
    NO_COLOR: "1",
    ONCEWARD_LISTEN: first,
    ONCEWARD_ADDRESS: first,
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
  });
  expect(printed).toContain(`${/# (.*)/.exec(commands)?.[1]}\n`);
  expect(printed).toMatch(/^trouble +none known$/m);
});

it("names two shards in the sharding example", () => {
  const ONCEWARD_STORE = blockOf(page("docs/redis.md"), "shards").replace("export ONCEWARD_STORE=", "").trim();
  const { settings } = loadSettings({ ONCEWARD_STORE }, parseYaml);
  expect(settings.store).toMatchObject({ shards: [{ name: "a" }, { name: "b" }] });
});
