import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { type Environment, loadSettings } from "../../src/config/load.ts";
import { settingsFile } from "../deployment/fleet.ts";

const REDIS = "redis://:hunter2@cache:6379";
const IMAGE = { ONCEWARD_STORE: "embedded:/var/lib/onceward/store", ONCEWARD_EPHEMERAL_STORE: "true" };
const unsafe = (environment: Environment) => loadSettings(environment, JSON.parse).unsafe;

describe("a variable that is not a setting", () => {
  it.each<[string, string, string, Environment?]>([
    ["ONCEWARD_STORE_URL", REDIS, "ONCEWARD_STORE"],
    ["ONCEWARD_STORE_URL", REDIS, "ONCEWARD_STORE", IMAGE],
    ["ONCEWARD_STORE_URL", "cache:6379", "ONCEWARD_STORE"],
    ["ONCEWARD_STORE_URL_FILE", "/run/secrets/store", "ONCEWARD_STORE"],
    ["ONCEWARD_URL", `"${REDIS}"`, "ONCEWARD_STORE"],
    ["ONCEWARD_DATABASE", "jdbc:postgresql://db/onceward", "ONCEWARD_STORE"],
    ["ONCEWARD_SHARDS", `a=${REDIS},b=${REDIS}/1`, "ONCEWARD_STORE"],
    ["ONCEWARD_CACHE", "rediss-sentinel://s1/main", "ONCEWARD_STORE"],
    ["ONCEWARD_DATA", "embedded:/data", "ONCEWARD_STORE"],
    ["ONCEWARD_STOER", REDIS, "ONCEWARD_STORE"],
    ["ONCEWRD_STORE", REDIS, "ONCEWARD_STORE"],
    ["onceward_store", REDIS, "ONCEWARD_STORE"],
    ["ONCEWARD_STORE_FILE", "/run/secrets/store", "ONCEWARD_STORE"],
    ["ONCEWARD_CONFIG_PATH", "/etc/onceward.yaml", "ONCEWARD_CONFIG"],
    ["ONCEWARD_ACCESS_FILE", "/etc/access.yaml", "ONCEWARD_ACCESS"],
    ["ONCEWARD_LEASE_NODE", REDIS, "ONCEWARD_LEASE_NODES"],
    ["ONCEWARD_FAILOPEN", "false", "ONCEWARD_FAIL_OPEN", { ONCEWARD_FAIL_OPEN: "true" }],
  ])("%s=%s is rejected in favor of %s (%#)", (name, value, meant, more) => {
    const problems = unsafe({ ...more, [name]: value });
    expect(problems).toEqual([expect.stringContaining(`${name}: is not a setting: remove it, and set ${meant} if`)]);
    expect(problems.join()).toContain(meant === "ONCEWARD_STORE" ? "moving-a-store.md" : "runbook.md");
    expect(problems.join()).not.toContain("hunter2");
  });

  it.each<[string, () => Environment]>([
    ["a service link", () => ({ ONCEWARD_STORE_PORT: "tcp://10.0.0.1:6379", ONCEWARD_SERVICE_HOST: "10.0.0.2" })],
    ["a client's", () => ({ ONCEWARD_ADDRESS: "127.0.0.1:7600", ONCEWARD_TOKEN_FILE: "/token" })],
    ["the PHP example's", () => ({ ONCEWARD_URL: "http://127.0.0.1:7602" })],
    ["the application's", () => ({ REDIS_URL: REDIS, DASHBOARD_DB: "postgres://db/shop", ONCEWARD_ENABLED: "1" })],
    ["empty", () => ({ ONCEWARD_STORE_URL: "", ONCEWARD_STOER: "" })],
    ["read by a start script", () => ({ ONCEWARD_STORE_FILE: "/store", ONCEWARD_URL: REDIS, ONCEWARD_STORE: REDIS })],
    ["read by a template", () => ({ ONCEWARD_STORE_URL: REDIS, ...settingsFile({ store: REDIS }) })],
    ["a copy of the setting", () => ({ onceward_store: REDIS, ONCEWARD_STORE: REDIS })],
    ["beside a chosen embedded store", () => ({ ONCEWARD_TEST_REDIS: REDIS, ONCEWARD_STORE: "embedded:./test" })],
  ])("is accepted if it is %s", (_, environment) => {
    expect(unsafe(environment())).toEqual([]);
  });
});

it("rejects a store in the file that the image's default would override", () => {
  const file = settingsFile({ store: REDIS });
  expect(unsafe({ ...IMAGE, ...file })).toEqual([expect.stringMatching(/^store \(in the file\): .*moving-a-store.md/)]);
  for (const store of ["", "embedded:./test"]) expect(unsafe({ ...file, ONCEWARD_STORE: store })).toEqual([]);
  expect(unsafe({ ...IMAGE, ...settingsFile({ store: IMAGE.ONCEWARD_STORE }) })).toEqual([]);
  expect(readFileSync("Dockerfile", "utf8")).toContain(`ONCEWARD_STORE=${IMAGE.ONCEWARD_STORE}\n`);
});

describe.runIf(process.platform === "linux")("an embedded store on tmpfs", () => {
  function folder() {
    const path = mkdtempSync("/dev/shm/onceward-");
    onTestFinished(() => rmSync(path, { recursive: true }));
    return path;
  }
  const at = (path: string, more = {}) => unsafe({ ONCEWARD_STORE: `embedded:${path}`, ...more });

  it("is not created, also below directories that are missing", () => {
    const path = folder();
    for (const store of [path, join(path, "a/b/store")]) {
      expect(at(store)).toEqual([expect.stringMatching(/^ONCEWARD_STORE: .* is on tmpfs.*mount a volume there/)]);
    }
  });

  it("is created if it is declared, relative or temporary", () => {
    const path = folder();
    expect(at(path, { ONCEWARD_EPHEMERAL_STORE: "true" })).toEqual([]);
    expect(at(path, { ONCEWARD_EVENT_LOSS_ACKNOWLEDGED: "true" })).toEqual([]);
    expect(at(relative(".", path))).toEqual([]);
    vi.stubEnv("TMPDIR", path);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect([at(join(path, "store")), at(`${path}-beside`).length]).toEqual([[], 1]);
  });

  it("opens if it exists, or if a link leads to another file system", () => {
    const path = folder();
    symlinkSync("/proc", join(path, "volume"));
    expect(at(join(path, "volume/store"))).toEqual([]);
    writeFileSync(join(path, "CURRENT"), "");
    expect(at(path)).toEqual([]);
  });
});

describe("a Sentinel URL", () => {
  const SENTINEL = { ONCEWARD_STORE: "rediss-sentinel://s1,s2,s3/payments" };

  it.each<Environment>([{}, { ONCEWARD_DURABILITY: "" }, { ONCEWARD_STRICT: "true" }])(
    "needs a durability: %j",
    (more) => {
      expect(unsafe({ ...SENTINEL, ...more })).toEqual([
        expect.stringMatching(/^ONCEWARD_DURABILITY: .*replicas:1.*none/),
      ]);
    },
  );

  it.each<Environment>([
    { ONCEWARD_DURABILITY: "none" },
    { ONCEWARD_DURABILITY: "replicas:1" },
    { ONCEWARD_STRICT: "false" },
    { ONCEWARD_STORE: "redis-cluster://n1,n2" },
  ])("is not rejected with %j", (more) => {
    expect(unsafe({ ...SENTINEL, ...more })).toEqual([]);
  });
});
