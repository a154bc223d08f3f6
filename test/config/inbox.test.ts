import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { proxyRows } from "../../src/cli/proxy-settings.ts";
import { ConfigError, loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { freshFolder } from "../support/sidecar.ts";
import { HMAC_SENDER, KeyedSender, SENDER_SECRETS } from "../support/webhook-senders.ts";

const folder = freshFolder();
afterAll(() => folder.remove());
const FILE = join(folder.path, "onceward.yaml");
const SECRETS = { ...SENDER_SECRETS, PUBLIC: new KeyedSender().publicKey };
const LISTENER = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:1", ...GUARD_CHOICES };
const AUDIT = { url: "https://audit.example/in/token?key=token", secrets: "env:standard" };

function load(file: object) {
  writeFileSync(FILE, JSON.stringify(file));
  return loadSettings({ ...SECRETS, ...("webhooks" in file && LISTENER), ONCEWARD_CONFIG: FILE }, parseYaml);
}

const hook = (fields: object, targets?: object) => ({
  webhooks: [{ path: "/hooks", scheme: "github", secrets: "env:github", ...fields }],
  targets,
});
const topic = (fields: object, audit: object = {}) => ({
  topics: [{ name: "orders", targets: ["audit"], ...fields }],
  targets: { audit: { ...AUDIT, ...audit } },
});

describe("the inbox's settings", () => {
  it("need one line, and have a default for the rest", () => {
    const { settings, hints } = load(hook({ targets: ["upstream"] }));
    expect(settings.webhooks[0]?.inbox).toEqual({
      ...{ backlog_bytes: 256 * 2 ** 20, backlog_entries: 100_000, keep: 7 * 86_400_000, keep_bytes: 64 * 2 ** 20 },
    });
    expect(settings.targets.get("upstream")).toMatchObject({
      ...{ url: "", sign: "sender", timeout: 600_000, concurrency: 16, rate: 0, max_attempts: 60 },
      ...{ backoff_base: 5000, backoff_cap: 3_600_000, unknown_streams: "wait" },
      ...{ breaker_failures: 5, breaker_pause: 1000, breaker_pause_max: 30_000 },
    });
    expect(hints).toEqual([]);
  });

  it.each([
    [{}, { timeout: 600_000, hangs_after: 30_000 }],
    [{ timeout: "5s" }, { timeout: 5000, hangs_after: 5000 }],
    [{ timeout: "10m" }, { timeout: 600_000, hangs_after: 600_000 }],
  ])("do not make the breaker wait for the long default timeout: %j", (fields, expected) => {
    const { settings } = load(hook({ targets: ["upstream"] }, { upstream: fields }));
    expect(settings.targets.get("upstream")).toMatchObject(expected);
    expect(load(topic({}, fields)).settings.targets.get("audit")).toMatchObject(expected);
  });

  it("accept a topic without a listener, and cap keep by remember", () => {
    const { settings } = load(topic({ remember: "2h", inbox: { backlog_bytes: "2GiB" } }, { rate: "30/m" }));
    const inbox = { keep: 7_200_000, backlog_bytes: 2 ** 31 };
    expect(settings.topics).toMatchObject([{ namespace: "default", order: "arrival", inbox }]);
    expect(settings.targets.get("audit")).toMatchObject({ sign: "standard", rate: 0.5, timeout: 600_000 });
  });

  it("are shown by onceward config without secrets or the path of a URL", () => {
    const rows = proxyRows(load(topic({}, { rate: "30/m" })));
    expect(rows).toEqual(
      expect.arrayContaining([
        { name: "topics[0].inbox.keep", text: "7d", source: "default" },
        { name: "targets.audit.url", text: "https://audit.example/***", source: "file" },
        { name: "targets.audit.secrets", text: "env:standard", source: "file" },
        { name: "targets.audit.rate", text: "30/m", source: "file" },
      ]),
    );
    expect(JSON.stringify(rows)).not.toMatch(/token|whsec/);
  });

  it("warn that a public-key signature cannot be renewed", () => {
    const { hints } = load(hook({ scheme: "standard", secrets: "env:PUBLIC", targets: ["upstream"] }));
    expect(hints).toMatchObject([{ text: expect.stringContaining("cannot re-sign") }]);
  });

  it.each([
    [hook({ remember: "40s" }), "webhooks[0].remember: "],
    [topic({ remember: "soon" }), "topics[0].remember: "],
    [topic({ inbox: { keep: "soon" } }), "topics[0].inbox.keep: "],
    [hook({ targets: ["upstrem"] }), "upstrem is not defined under targets: did you mean upstream?"],
    [hook({ targets: ["audit"] }), "audit is not defined under targets: add it with its url"],
    [hook({ targets: ["https://audit.example"] }), "Define each url in the top-level targets section"],
    [hook({ targets: [] }), "webhooks[0].targets: is empty"],
    [hook({ inbox: { keep: "1d" } }), "webhooks[0].inbox: needs targets"],
    [hook({ targets: "upstream", inbox: { backlog: 1 } }), "webhooks[0].inbox.backlog: is not known here"],
    [hook({ path: `/${"a".repeat(125)}`, targets: ["audit"] }, { audit: AUDIT }), "is longer than 128 bytes"],
    [hook({}, { upstream: { url: "http://a" } }), "targets.upstream.url: upstream is ONCEWARD_HTTP_UPSTREAM"],
    [hook({}, { Audit: AUDIT }), "targets.Audit: the name must be"],
    [hook({}, [{ name: "audit" }]), "targets: must be a mapping"],
    [hook({ scheme: "hmac", ...HMAC_SENDER, signed: "{timestamp}{body}{body}", targets: "upstream" }), "{body} twice"],
    [topic({ targets: ["upstream"] }), "topics[0].targets: upstream receives only webhooks"],
    [topic({ targets: undefined }), "topics[0].targets: is required"],
    [topic({ name: "My Orders" }), "topics[0].name: must be up to 63 lowercase letters"],
    [{ ...topic({}), topics: [...topic({}).topics, ...topic({}).topics] }, "topics: orders appears 2 times"],
    [topic({}, { sign: "sender", secrets: undefined }), "a topic has no sender's signature"],
    [topic({}, { url: undefined }), "targets.audit.url: is required"],
    [topic({}, { url: "audit.example/token" }), "targets.audit.url: must be an http or https URL"],
    [topic({}, { url: "https://user:token@audit.example" }), "must not contain a user name or password"],
    [topic({}, { secrets: undefined }), "targets.audit.secrets: is required by sign: standard"],
    [topic({}, { secrets: "whsec_token" }), "must be env:NAME or file:PATH, not the secret itself"],
    [topic({}, { secrets: "env:UNSET" }), "env:UNSET is not set"],
    [topic({}, { secrets: "env:github" }), "env:github must be whsec_ followed by base64"],
    [topic({}, { secrets: "env:PUBLIC" }), "env:PUBLIC must be whsec_ followed by base64"],
    [topic({}, { sign: "none" }), "targets.audit.secrets: applies only to sign: standard"],
    [topic({}, { ca: FILE }), "contains no PEM certificate"],
    [topic({}, { ca: `${FILE}.missing` }), "targets.audit.ca: cannot read"],
    [topic({}, { rate: 20 }), "such as 20/s or 100/m"],
    [topic({}, { timeout: "5ms" }), "targets.audit.timeout: must be 10ms to 1h"],
    [topic({}, { backoff_cap: "1s" }), "backoff_cap: must be at least backoff_base, 5s"],
    [topic({}, { breaker_pause: "1m" }), "breaker_pause_max: must be at least breaker_pause, 1m"],
  ])("reject a mistake with its fix: %#", (file, problem) => {
    expect(() => load(file)).toThrow(ConfigError);
    expect(() => load(file)).toThrow(problem);
    expect(() => load(file)).not.toThrow(/token/);
  });
});
