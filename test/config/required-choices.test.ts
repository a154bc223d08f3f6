import { describe, expect, it } from "vitest";
import { ConfigError, type Environment, loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { settingsFile } from "../deployment/fleet.ts";

const PROXY = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:1", SECRET: "s".repeat(32) };
const [SCOPE, RETRY_ON, NAMESPACE] = ["ONCEWARD_HTTP_SCOPE", "ONCEWARD_HTTP_RETRY_ON", "ONCEWARD_HTTP_NAMESPACE"];
const REDIS = { store: "redis://127.0.0.1:1" };
const HOOK = { path: "/hook", scheme: "github", secrets: "env:SECRET" };
const NO_GUARD = { http: { routes: [{ mode: "off" }] } };
const targets = { a: { url: "http://127.0.0.1:1/", sign: "none" } };

const load = (file: object, environment: Environment = PROXY) =>
  loadSettings({ ...environment, ...settingsFile(file) }, parseYaml);
const required = (lines: readonly string[]) => lines.flatMap((line) => /^(\S.*): is required/.exec(line)?.[1] ?? []);

describe("a proxy", () => {
  it.each([
    ["nothing set", {}, [SCOPE, RETRY_ON]],
    ["Redis", REDIS, [SCOPE, RETRY_ON, NAMESPACE]],
    ["PostgreSQL", { store: "postgres://a@127.0.0.1:1/b" }, [SCOPE, RETRY_ON, NAMESPACE]],
    ["all choices", { ...REDIS, http_scope: "shared", http_retry_on: [429], http_namespace: "default" }, []],
    ["an empty list of statuses", { http_scope: "shared", http_retry_on: [] }, []],
    ["a scope on every path", { http: { routes: [{ scope: "shared" }] } }, [RETRY_ON]],
    ["a scope on one path", { http: { routes: [{ match: { path: "/a" }, scope: "shared" }] } }, [SCOPE, RETRY_ON]],
    ["only POST turned off", { http: { routes: [{ match: { methods: "POST" }, mode: "off" }] } }, [SCOPE, RETRY_ON]],
    ["the guard off", { ...REDIS, ...NO_GUARD }, []],
    ["the guard off, as Helm writes it", { http: { routes: [{ mode: false }] } }, []],
    ["observe mode", { ...REDIS, http_observations: "log", http: { routes: [{ mode: "observe" }] } }, []],
    ["a webhook on the embedded store", { ...NO_GUARD, webhooks: [HOOK] }, []],
    ["a webhook on Redis", { ...REDIS, ...NO_GUARD, webhooks: [HOOK] }, [NAMESPACE]],
    ["a webhook with its own namespace", { ...REDIS, ...NO_GUARD, webhooks: [{ ...HOOK, namespace: "a" }] }, []],
  ])("with %s lacks %j", (_, file, names) => {
    expect(required(load(file).unsafe)).toEqual(names);
  });

  it("without an upstream needs only its webhooks' namespace", () => {
    const file = { ...REDIS, webhooks: [{ ...HOOK, targets: ["a"] }], targets };
    expect(required(load(file, { ...PROXY, ONCEWARD_HTTP_UPSTREAM: "" }).unsafe)).toEqual([NAMESPACE]);
  });

  it("has made no choice with empty variables", () => {
    const empty = { ...PROXY, [SCOPE]: "", [RETRY_ON]: " ", [NAMESPACE]: "" };
    expect(required(load(REDIS, empty).unsafe)).toEqual([SCOPE, RETRY_ON, NAMESPACE]);
  });

  it("with a route is told that the other paths are guarded, unless they are off", () => {
    const hint = (...routes: object[]) => load({ http: { routes } }).unsafe.some((line) => line.includes("mode: off"));
    const pay = { match: { path: "/pay" } };
    expect([hint({ ...pay, scope: "shared" }), hint(pay, { mode: "off" })]).toEqual([true, false]);
  });

  it("for webhooks is told how to turn the guard off", () => {
    const [, yaml = ""] =
      /add (http: .*) to the settings file/.exec(load({ webhooks: [HOOK] }).unsafe.join("\n")) ?? [];
    expect(load({ webhooks: [HOOK], ...(parseYaml(yaml) as object) }).unsafe).toEqual([]);
  });
});

it.each([
  [{}, {}, []],
  [REDIS, {}, ["topics: namespace of orders"]],
  [REDIS, { namespace: "default" }, []],
])("with %j, a topic with %j lacks %j", (store, topic, names) => {
  const file = { ...store, topics: [{ name: "orders", targets: ["a"], ...topic }], targets };
  expect(required(load(file, {}).unsafe)).toEqual(names);
});

it("offers only lines that are valid when they are pasted, each below what it risks", () => {
  const lines = load(REDIS).unsafe;
  const offered = lines.flatMap((line, n) => (/^ {2}ONCEWARD_/.test(line) ? [{ line, comment: lines[n - 1] }] : []));
  expect(offered).toHaveLength(10);
  const allPasted = Object.fromEntries(offered.map(({ line }) => line.trim().split("=")));
  expect(Object.values(allPasted)).toEqual(["header:authorization", "none", "default"]);
  for (const { line, comment } of offered) {
    const [name = "", value] = line.trim().split("=");
    const { unsafe } = load({ ...REDIS, http: { jwks: "keys.json", audience: [] } }, { ...PROXY, [name]: value });
    expect(required(unsafe)).toEqual([SCOPE, RETRY_ON, NAMESPACE].filter((one) => one !== name));
    expect(comment).toMatch(/^ {2}# \w/);
  }
});

it("names the missing choices together with other problems, and an invalid one only once", () => {
  const error = (() => {
    try {
      return load({ lease: "soon", http_retry_on: "200" });
    } catch (thrown) {
      return thrown;
    }
  })();
  const problems = error instanceof ConfigError ? error.problems : [];
  expect(problems.slice(0, 2).join("\n")).toMatch(/^http_retry_on .*such as 401,429, or none\nlease /);
  expect(required(problems)).toEqual([SCOPE]);
});
