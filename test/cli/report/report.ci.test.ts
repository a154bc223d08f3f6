import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, describe, expect, it } from "vitest";
import { sha256 } from "../../../src/base/sha256.ts";
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import type { Observation } from "../../../src/domain/observation/observation.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { labels, onceward } from "../process.ts";
import { digest, logOf, recordedWeek } from "./recorded-week.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

function file(name: string, content: string | Uint8Array): string {
  const path = join(folder.path, name);
  writeFileSync(path, content);
  return path;
}

const week = recordedWeek({ requests: 10_000, duplicates: 137, succeededTwice: 41 });
/** The week's requests, split between the logs of two sidecars. */
const logs = [0, 1].map((own) =>
  file(
    `sidecar-${own}.log`,
    logOf(
      week.filter((_, n) => n % 2 === own),
      `log-${own}`,
    ),
  ),
);

const REQUEST: Observation = {
  ...{ at: epochMs(1_793_577_600_000), took: durationMs(20), route: "POST /orders/{id}/refunds", ended: 201 },
  ...{ request: digest(1), scope: digest(2) },
  settings: {},
};
const later = (ms: number, given: Partial<Observation> = {}) => ({
  ...REQUEST,
  at: epochMs(REQUEST.at + ms),
  ...given,
});

describe("onceward report", () => {
  it("finds duplicates across the logs of several sidecars", async () => {
    const { code, stdout, stderr } = await onceward(["report", ...logs]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(labels(stdout)).toMatchObject({
      requests: "10000, from 2026-11-02 00:00:00 UTC to 2026-11-08 23:59:09 UTC",
      duplicates: "137 (identical within 1d)",
      "succeeded twice": "41",
      "at stake": expect.stringMatching(/^[\d,]+\.\d\d EUR$/),
    });
  });

  it("prints suggested route settings that are valid when pasted into the configuration file", async () => {
    const log = file(
      "settings.log",
      logOf([
        REQUEST,
        later(500, { took: durationMs(12_000) }),
        ...[
          later(0, { route: "POST /orders", request: digest(7) }),
          later(9, { route: "POST /orders", request: digest(7) }),
        ],
        ...[1, 2].map((n) => later(n, { route: "POST /keyed", request: digest(8), key: digest(9), scope: digest(n) })),
        later(3, { route: "GET evil: {}\n- x", request: digest(5) }),
        later(4, { route: "GET evil: {}\n- x", request: digest(5) }),
      ]),
    );
    const { stdout } = await onceward(["report", log]);
    const settings = `http:\n  routes:\n${stdout.slice(stdout.indexOf("# Insert"))}    - mode: observe\n`;
    const environment = {
      ...{ ONCEWARD_CONFIG: file("settings.yaml", settings), ONCEWARD_HTTP_LISTEN: "127.0.0.1:0" },
      ...{ ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:3000", ONCEWARD_HTTP_OBSERVATIONS: log },
    };
    const { routes } = loadSettings(environment, parseYaml).settings.http;
    expect(routes.map(({ path, mode, wait, required }) => ({ path, mode, wait, required }))).toEqual([
      { path: "/orders", mode: "guard", wait: 10_000, required: false },
      { path: "/keyed", mode: "guard", wait: 10_000, required: true },
      { path: "/orders/{id}/refunds", mode: "guard", wait: 15_000, required: false },
      { path: "/*", mode: "observe", wait: 10_000, required: false },
      { path: "/*", mode: "guard", wait: 10_000, required: false },
    ]);
    expect(settings).toContain("# retries with the same key but a different token: 1");
  });

  it("excludes a route with --except, and converts amounts with --minor-units", async () => {
    const search = [later(1, { route: "POST /search" }), later(2, { route: "POST /search" })];
    const paid = { amount: "1250", currency: "EUR", request: digest(3) };
    const log = file("cents.log", logOf([...search, later(3, paid), later(4, paid)]));
    const { stdout } = await onceward(["report", log, "--json", "--minor-units", "--except", "POST /search"]);
    expect(JSON.parse(stdout)).toMatchObject({
      requests: 2,
      duplicates: 1,
      atStake: [{ currency: "EUR", amount: "12.50" }],
    });
  });

  it("reads a log from stdin, and reports skipped lines", async () => {
    const log = `${logOf([REQUEST, later(5)])}{"at":5,"to\n${logOf([later(6)])}{"at":17`;
    const { code, stderr, stdout } = await onceward(["report", "-"], { stdin: log });
    expect({ code, stderr }).toEqual({
      code: 0,
      stderr: "onceward: stdin: skipped 1 corrupt line\nonceward: stdin: skipped the incomplete last line\n",
    });
    expect(labels(stdout)).toMatchObject({ duplicates: "2 (identical within 1d)" });
  });

  it("reads a log that PowerShell saved as UTF-16 with CRLF", async () => {
    const text = `\ufeff${logOf([REQUEST, later(5)]).replaceAll("\n", "\r\n")}`;
    const { stderr, stdout } = await onceward(["report", file("windows.log", Buffer.from(text, "utf16le"))]);
    expect([stderr, labels(stdout).duplicates]).toEqual(["", "1 (identical within 1d)"]);
  });

  it("reports, for each file that it cannot use, what is wrong with the file", async () => {
    const [good = ""] = logs;
    const copy = join(folder.path, "copy.log");
    copyFileSync(good, copy);
    const compressed = file("packed.log.gz", gzipSync(logOf(week)));
    const [empty, other] = [file("empty.log", ""), file("notes.txt", "buy milk\n")];
    const missing = join(folder.path, "missing.log");
    const files = [good, copy, compressed, empty, other, missing, folder.path];
    const { code, stdout, stderr } = await onceward(["report", ...files, good]);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr.trimEnd().split("\n")).toEqual([
      `onceward: ${compressed} is compressed with gzip: zcat ${compressed} | onceward report -`,
      `onceward: ${empty} is empty: no request was recorded, or this is the wrong file`,
      `onceward: ${other} is not an observation log: pass the file set in ONCEWARD_HTTP_OBSERVATIONS`,
      `onceward: cannot read ${missing}: there is no such file`,
      `onceward: cannot read ${folder.path}: it is a directory`,
      `onceward: ${good} and ${copy} are copies of one log: pass only the longest`,
    ]);
  });

  it("reports that the logs contain no requests", async () => {
    const { code, stderr } = await onceward(["report", file("new.log", logOf([]))]);
    expect({ code, stderr }).toEqual({ code: 2, stderr: "onceward: these logs contain no requests yet\n" });
  });
});

describe("onceward report --html", () => {
  const page = join(folder.path, "report.html");

  it("writes a self-contained page, and escapes HTML in its title", async () => {
    const title = '<script>alert("x")</script>';
    const { code } = await onceward(["report", ...logs, "--html", page, "--title", title]);
    const html = readFileSync(page, "utf8");
    expect(code).toBe(0);
    expect(html).toContain('<span class="count">41</span> requests succeeded twice');
    expect(html).toContain("&lt;script&gt;alert(&quot;x&quot;)&lt;/script&gt;");
    expect(html).not.toMatch(/<script|<link|<img|\ssrc=|\shref=|\sstyle=|url\(/);
    const [, style = ""] = /<style>([\s\S]*)<\/style>/.exec(html) ?? [];
    expect(html).toContain(`default-src 'none'; style-src 'sha256-${sha256(style).toString("base64")}'`);
  });

  it("overwrites an earlier report, but no other file", async () => {
    const [log = ""] = logs;
    const before = readFileSync(log, "utf8");
    const refused = await onceward(["report", log, "--html", log]);
    expect(refused).toMatchObject({
      code: 2,
      stderr: `onceward: ${log} exists and is not a report: choose another path\n`,
    });
    expect(readFileSync(log, "utf8")).toBe(before);
    expect(await onceward(["report", log, "--html", page])).toMatchObject({ code: 0, stderr: "" });
  });
});
