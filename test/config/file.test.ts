import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ConfigError, type Environment, loadSettings } from "../../src/config/load.ts";
import { SETTINGS } from "../../src/config/settings.ts";
import { parseYaml } from "../../src/config/yaml.ts";

let folder: string;
let file: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "onceward-file-"));
  file = join(folder, "onceward.yaml");
});
afterAll(() => rmSync(folder, { recursive: true }));

function loaded(content: string | Uint8Array, environment: Environment = {}) {
  writeFileSync(file, content);
  return loadSettings({ ...environment, ONCEWARD_CONFIG: file }, parseYaml);
}

/** The problems of a settings file, without its path. */
function problemsOf(content: string | Uint8Array): readonly string[] {
  try {
    loaded(content);
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.problems.map((problem) => problem.replace(file, "FILE"));
    throw error;
  }
}

const GIVEN: Readonly<Record<string, string>> = {
  ...{ store: "a=redis://h1,b=redis://h2", lease: "1m", waiters: "500", strict: "true", socket_mode: "660" },
  ...{ log_level: "warn", log_redact: "actor,reason", lease_nodes: "redis://h3" },
  fingerprint_secrets: `k1=${Buffer.alloc(16, 7).toString("base64")}`,
};

/** A file with every setting that has a value, and with a namespace. */
const FULL = [
  "# Der Laden für Käse",
  ...Object.entries(SETTINGS)
    .map(([name, { default: fallback }]) => [name, GIVEN[name] ?? fallback])
    .filter(([, text]) => text !== "")
    .map(([name, text]) => `${name}: ${text}`),
  ...["namespaces:", "  payments:", "    tombstone_retention: 30d", "    fail_open: false", ""],
].join("\n");

const marked = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le");
const WAYS: Readonly<Record<string, string | Uint8Array>> = {
  "with a byte order mark": `\ufeff${FULL}`,
  "as UTF-16 with its mark": marked(FULL),
  "as UTF-16 of the other order": marked(FULL).swap16(),
  "with a comment in Latin-1": Buffer.from(FULL, "latin1"),
  "with lines that end as on Windows": FULL.replaceAll("\n", "\r\n"),
  "with lines that end with CR alone": FULL.replaceAll("\n", "\r"),
  "with lines that end in two ways": FULL.replace("\n", "\r\n"),
  "without the last line's end": FULL.trimEnd(),
  "with spaces at the ends of lines": FULL.replaceAll("\n", "  \n"),
  "behind a line ---": `---\n${FULL}`,
  "with quotes round the values": FULL.replace(/: (\S+)$/gm, ': "$1"'),
  "with curly quotes round the values": FULL.replace(/: (\S+)$/gm, ": “$1”"),
  "with words in capitals": FULL.replace("true", "True").replace("false", "FALSE").replace("warn", "WARN"),
  "with a list": FULL.replace("actor,reason", "\n  - actor\n  - reason"),
  "with a list in brackets": FULL.replace("actor,reason", "[actor, reason]"),
  "with a mode as YAML has it": FULL.replace("660", "0o660"),
  "with a comment behind a value": FULL.replace("1m", "1m # a minute"),
};

describe("a file of settings", () => {
  it.each(Object.keys(WAYS))("is read alike %s", (way) => {
    const { settings } = loaded(FULL);
    expect(settings).toMatchObject({
      lease: 60_000,
      waiters: 500,
      socket_mode: 0o660,
      log_redact: ["actor", "reason"],
    });
    expect(settings.namespaces.get("payments")).toEqual({ tombstone_retention: 2_592_000_000, fail_open: false });
    expect(loaded(WAYS[way] ?? "").settings).toEqual(settings);
  });

  it("may name the shards of the store, the nodes of the leases and the secrets one by one", () => {
    const secret = Buffer.alloc(16, 7).toString("base64");
    const store = "store:\n  a: redis://h1\n  b: redis://h2\n";
    const text = `${store}lease_nodes:\n  - redis://h3\nfingerprint_secrets:\n  k1: ${secret}\n`;
    const { settings, sources } = loaded(text);
    expect(settings.store).toMatchObject({ shards: [{ name: "a" }, { name: "b", url: "redis://h2" }] });
    expect(settings.lease_nodes).toEqual(["redis://h3"]);
    expect(settings.fingerprint_secrets).toEqual([{ id: "k1", secret: Buffer.alloc(16, 7) }]);
    expect(sources.store?.text).toBe("a=redis://h1,b=redis://h2");
  });

  it("counts for what the environment leaves empty", () => {
    expect(loaded("lease: 1m\n", { ONCEWARD_LEASE: "" }).sources.lease).toEqual({ text: "1m", source: "file" });
    expect(loaded("log_redact: actor\n", { ONCEWARD_LOG_REDACT: "" }).settings.log_redact).toEqual([]);
  });

  it.each(["", "\n", "# nothing yet\n", "{}"])("is told when it holds nothing: %j", (text) => {
    expect(loaded(text).hints).toEqual([{ name: "ONCEWARD_CONFIG", text: `${file} contains no settings` }]);
    expect(loaded("lease: 1m\n").hints).toEqual([]);
  });
});

describe("aliases", () => {
  it("may use one anchor thousands of times", () => {
    const uses = Array.from({ length: 2000 }, (_, n) => `  team-${n}: *policy\n`).join("");
    const { settings } = loaded(`namespaces:\n  first: &policy { lease: 7s }\n${uses}`);
    expect(settings.namespaces.get("team-1999")).toMatchObject({ lease: 7000 });
  });

  it("refer to the latest anchor of their name, also inside another anchor", () => {
    const text = "a: &x 1\nb: &y [*x, &x 0o7]\nc: [*x, *y]";
    expect(parseYaml(text)).toEqual({ a: "1", b: ["1", "0o7"], c: ["0o7", ["1", "0o7"]] });
  });

  it("may be merged into a mapping with <<, whose own settings win", () => {
    const text = "namespaces:\n  a: &policy { lease: 7s, retention: 2h }\n  b:\n    lease: 9s\n    <<: *policy\n";
    expect(loaded(text).settings.namespaces.get("b")).toMatchObject({ lease: 9000, retention: 7_200_000 });
  });

  const chain = (lines: number, value: (alias: string) => string) =>
    ["a0: &a0 x", ...Array.from({ length: lines }, (_, n) => `a${n + 1}: &a${n + 1} ${value(`*a${n}`)}`)].join("\n");

  it.each([
    [chain(30, (alias) => `[${alias}, ${alias}]`), "line 18 makes the aliases stand for more than 2MiB"],
    [`a: &a ${"x".repeat(100_000)}\nb: [${"*a,".repeat(30)}]`, "line 2 makes the aliases stand for more than 2MiB"],
    ["a: &a 1\nb: { <<: *a }", "line 2 has << before something that is not a mapping"],
    ["a: &a { x: 1 }\nb:\n  <<: [*a, [*a]]", "line 3 has << before something that is not a mapping"],
    [chain(70, (alias) => `[${alias}]`), "line 65 nests more than 64 mappings and lists"],
    [`a: 1\nb: ${"[".repeat(64)}${"]".repeat(64)}`, "line 2 nests more than 64 mappings and lists"],
    [`a: 1\nb: [${"{a: a.&a ".repeat(7000)}${"}".repeat(7000)}!`, "line 2 nests more than 64 mappings and lists"],
    [`a: ${"[".repeat(10_000)}${"]".repeat(10_000)}`, "line 1 nests more than 64 mappings and lists"],
  ])("and nesting are limited (%#)", (text, why) => {
    expect(problemsOf(text)).toEqual([expect.stringContaining(why)]);
  });
});

describe("a file that cannot be taken", () => {
  const ODD_SPACE =
    "ONCEWARD_CONFIG: FILE: line 2 has a no-break space or an invisible character: " +
    "delete it, or replace it with a plain space";

  it.each([
    ["lease: 10s\n\tdrain: 1s", "ONCEWARD_CONFIG: FILE: line 2 is indented with a tab: use spaces"],
    ["lease: 10s\nlease: 20s", "ONCEWARD_CONFIG: FILE: line 2 has a duplicate key: remove one of the two"],
    ["lease:30s\ndrain: 1s", "ONCEWARD_CONFIG: FILE: line 1 lacks a colon followed by a space, as in lease: 30s"],
    ["```yaml\nlease: 1m\n```", "ONCEWARD_CONFIG: FILE: line 1 is a Markdown fence: remove the lines with ```"],
    ["drain: 1s\nlease:\u00a01m", ODD_SPACE],
    ["drain: 1s\nlease\u00a0: 1m", ODD_SPACE],
    ["namespaces:\n\u00a0\u00a0payments: {}", ODD_SPACE],
    ["drain: 1s\n\ufefflease: 1m", ODD_SPACE],
    [
      "listen: *:7600",
      "ONCEWARD_CONFIG: FILE: line 1 has a value that begins with *: put it in quotes, or define its anchor",
    ],
    [
      "log: info\nlease: &a [*a]",
      "ONCEWARD_CONFIG: FILE: line 2 has an alias inside the value that it refers to: remove it",
    ],
    ["a: 1\n---\nb: 1", "ONCEWARD_CONFIG: FILE: line 2 begins a second document: remove the line ---"],
    ["ONCEWARD_LEASE=30s", "ONCEWARD_CONFIG: FILE: must be a mapping of names to values, such as lease: 30s"],
    ["store:", "store (in the file): has no value"],
    ["lease: ~", "lease (in the file): has no value"],
    ["lease: [30s]", "lease (in the file): must be one value, not a list"],
    ["lease:\n  s: 30", "lease (in the file): must be one value, not a mapping"],
    ["leese: 1m", "leese (in the file): is not a setting: did you mean lease?"],
    ["Lease: 1m", "Lease (in the file): is not a setting: did you mean lease?"],
    ["lease-total: 1h", "lease-total (in the file): is not a setting: did you mean lease_total?"],
    ["ONCEWARD_LEASE: 1m", "ONCEWARD_LEASE (in the file): is not a setting: did you mean lease?"],
    ["port: 7600", "port (in the file): is not a setting: did you mean listen?"],
    ["colour: red", "colour (in the file): is not a setting"],
    ["namespaces:\n  a:\n    leese: 1m", "namespaces.a.leese: is not a namespace policy: did you mean lease?"],
  ])("is told with what mends it: %j", (text, told) => {
    expect(problemsOf(text)).toEqual([told]);
  });

  it("is told when a value of it is in another encoding", () => {
    const latin = Buffer.from("store: embedded:./für\n", "latin1");
    expect(problemsOf(latin)).toEqual(["ONCEWARD_CONFIG: FILE: is not UTF-8: save it as UTF-8"]);
  });

  it("is rejected in UTF-16 without a byte order mark", () => {
    const reason = "it is binary, or UTF-16 without a byte order mark: save it as UTF-8 text";
    for (const bytes of [Buffer.from(FULL, "utf16le"), Buffer.from(FULL, "utf16le").swap16()]) {
      expect(problemsOf(bytes)).toEqual([`ONCEWARD_CONFIG: cannot read FILE: ${reason}`]);
    }
  });

  it("is told when the system does not give it", () => {
    const path = join(folder, "folder");
    mkdirSync(path);
    expect(() => loadSettings({ ONCEWARD_CONFIG: path }, parseYaml)).toThrow(`cannot read ${path}: it is a directory`);
    const none = join(folder, "none.yaml");
    expect(() => loadSettings({ ONCEWARD_CONFIG: none }, parseYaml)).toThrow(
      `cannot read ${none}: there is no such file`,
    );
  });
});

describe("a variable that is no setting", () => {
  it.each([
    ["ONCEWARD_LEESE", "1m", ": did you mean ONCEWARD_LEASE?"],
    ["ONCEWARD_LEASETOTAL", "1h", ": did you mean ONCEWARD_LEASE_TOTAL?"],
    ["ONCEWARD_listen", "x", ": did you mean ONCEWARD_LISTEN?"],
    ["onceward_lease", "1m", ": did you mean ONCEWARD_LEASE?"],
    ["ONCEWARD_PORT", "7700", ": did you mean ONCEWARD_LISTEN=127.0.0.1:7700?"],
    ["ONCEWARD_OPS_PORT", "7701", ": did you mean ONCEWARD_OPS_LISTEN=127.0.0.1:7701?"],
    ["ONCEWARD_REDIS_URL", "redis://h1", ": did you mean ONCEWARD_STORE?"],
    ["ONCEWARD_COLOUR", "red", ""],
  ])("is told with the one that was meant: %s=%s", (name, value, meant) => {
    expect(loadSettings({ [name]: value }).hints).toEqual([{ name, text: `${name} is not a setting${meant}` }]);
  });
});

describe("a duration that may be shorter than intended", () => {
  const hintsOf = (content: string, environment = {}) => loaded(content, environment).hints.map(({ text }) => text);
  const topic = (fields: string) =>
    `targets: {a: {url: 'http://127.0.0.1:1/', sign: none}}\ntopics: [{name: t, targets: [a], ${fields}}]`;

  it("is rejected if its M may mean months", () => {
    for (const text of ["retention: 1.5M", "retention: 1 000  M", topic("inbox: {keep: 1.5M}")]) {
      expect(problemsOf(text)).toEqual([expect.stringMatching(/M is ambiguous: write .*m for minutes/)]);
    }
    expect(hintsOf("retention: PT3M\ntombstone_retention: 1H30M\naudit_retention: 1.5m")).toEqual([]);
  });

  it("gets a warning if it is a keep that remember shortens, unless it is the default", () => {
    expect(hintsOf(topic("inbox: {keep: 60d}"))).toEqual([
      "topics[0].inbox.keep: 60d is clamped to remember, 30d: raise remember, or lower keep",
    ]);
    expect(hintsOf(topic("inbox: {keep: 30d}"))).toEqual([]);
    expect(hintsOf(topic("remember: 5d"))).toEqual([]);
  });
});
