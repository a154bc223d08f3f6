import { expect, it } from "vitest";
import { ConfigError, loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";

const GUARD = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:3000" };
/** Whatever file is named, its content is this: the reader of YAML is the test's. */
const load = (yaml: string, environment: Readonly<Record<string, string>>) =>
  loadSettings({ ...GUARD, ONCEWARD_CONFIG: import.meta.filename, ...environment }, () => parseYaml(yaml));

it("mode observe is refused without a file for what it notes", () => {
  const yaml = "http: { routes: [{ mode: off }, { mode: observe }] }";
  expect(() => load(yaml, {})).toThrow(
    new ConfigError([
      "http.routes[1].mode: observe needs ONCEWARD_HTTP_OBSERVATIONS: set it to a file path, such as ./observed.log",
    ]),
  );
  expect(load(yaml, { ONCEWARD_HTTP_OBSERVATIONS: "o.log" }).hints).toEqual([]);
});

it("a file for observations is said to be of no use where nothing is observed", () => {
  const { hints } = load("http: { routes: [] }", { ONCEWARD_HTTP_OBSERVATIONS: "o.log" });
  expect(hints.map(({ text }) => text)).toEqual([
    "ONCEWARD_HTTP_OBSERVATIONS has no effect: no route in http.routes has mode: observe",
  ]);
});
