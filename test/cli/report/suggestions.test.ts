import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { reportJson } from "../../../src/cli/report/json.ts";
import { type Report, ReportBuilder } from "../../../src/cli/report/report.ts";
import { formatSettings, suggestRoutes } from "../../../src/cli/report/suggested-settings.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import type { Observation } from "../../../src/domain/observation/observation.ts";
import { onceward } from "../process.ts";
import { digest } from "./recorded-week.ts";

/** The report of these requests, each sent twice. */
function reportOf(...requests: readonly Partial<Observation>[]): Report {
  const builder = new ReportBuilder({ retention: durationMs(60_000), inMinorUnits: true });
  const base = { at: epochMs(1_793_577_600_000), took: durationMs(1), route: "POST /pay", ended: 201, settings: {} };
  for (const [n, given] of [...requests.entries(), ...requests.entries()]) {
    builder.add({ ...base, request: digest(n + 1), key: digest(n + 100), ...given });
  }
  const report = builder.finish();
  if (report === undefined) throw new Error("no requests");
  return report;
}

const suggest = (...requests: readonly Partial<Observation>[]) => suggestRoutes(reportOf(...requests).routes);

describe("the routes that onceward report suggests", () => {
  it("list specific paths first, and require no key on a path that also matches a request without one", () => {
    const routes = suggest(
      { route: "POST /orders/{id}" },
      { route: "POST /orders/{id}:cancel" },
      { route: "POST /orders/new", key: undefined },
    );
    expect(routes.map(({ match, required }) => [match.path, required])).toEqual([
      ["/orders/new", undefined],
      ["/orders/{id}:cancel", true],
      ["/orders/{id}", undefined],
    ]);
  });

  it.each([undefined, {}])("use the latest key setting, but require no key, after settings of %j", (settings) => {
    const [route] = suggest({ settings }, { settings: { key: "json:/id" } });
    expect([route?.key, route?.required]).toEqual(["json:/id", undefined]);
  });

  it("set `required: false` for the preset `acp` if the recorded requests had no key", () => {
    expect(suggest({ settings: { preset: "acp" }, key: undefined })).toMatchObject([
      { preset: "acp", required: false },
    ]);
  });

  it.each(["form:order[id]", "json:/a: b #c", "json:/a:"])("keep the key setting %s intact in YAML", (key) => {
    expect(parseYaml(formatSettings(suggest({ settings: { key } })))).toMatchObject([{ key }]);
  });
});

describe("the amount of money in duplicate requests", () => {
  it.each(
    Object.entries({ HUF: "1000.00", IDR: "1000.00", COP: "1000.00", JPY: "100000", IQD: "100.000", CLF: "10.0000" }),
  )("for 100000 minor units of %s is %s", (currency, amount) => {
    expect(reportOf({ amount: "100000", currency }).total.atStake).toEqual([{ currency, amount }]);
  });

  it("is listed by currency, with the most duplicates first, but alphabetically in JSON", () => {
    const report = reportOf({ amount: "900", currency: "AUD" }, ...Array(2).fill({ amount: "1", currency: "USD" }));
    expect(report.total.atStake).toMatchObject([{ currency: "USD" }, { currency: "AUD" }]);
    expect(reportJson(report)).toMatchObject({ atStake: [{ currency: "AUD" }, { currency: "USD" }] });
  });
});

// Release b3cb2b8 wrote both files: the log with `key: header:x-request-id`, and its report with `--json`.
it("a log from a released version gives that version's figures, and suggested routes that require no key", async () => {
  const sample = join(import.meta.dirname, "b3cb2b8");
  const { code, stdout, stderr } = await onceward(["report", "--json", join(sample, "observed.jsonl")]);
  const released = JSON.parse(readFileSync(join(sample, "report.json"), "utf8"));
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  expect(JSON.parse(stdout)).toEqual({
    ...released,
    settings: { http: { routes: [{ match: { methods: ["POST"], path: "/orders/{id}/pay" }, mode: "guard" }] } },
    notes: expect.arrayContaining([expect.objectContaining({ fact: expect.stringContaining("older version") })]),
  });
});
