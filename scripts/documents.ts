import { existsSync, readFileSync } from "node:fs";
import { dashboard } from "../monitoring/source/dashboard.ts";
import { metricsPage } from "../monitoring/source/metrics-page.ts";
import { rulesFile } from "../monitoring/source/rules.ts";
import { ERRORS } from "../src/base/errors.ts";
import { ANNOTATIONS, PREFIX } from "../src/injector/annotations.ts";
import { apiPage } from "./api-page.ts";
import { LIBRARY_SCHEMA, librarySchema, valuesTable } from "./charts.ts";
import { cliPage } from "./cli-page.ts";
import { configurationPage } from "./configuration-page.ts";
import { limitsPage } from "./limits-page.ts";
import type { ProtoFile } from "./support/descriptors.ts";
import { code, table } from "./support/markdown.ts";

/** A page that is written by the program itself, so that it cannot say anything else than the program does. */
export interface Document {
  /** Where it belongs, from the project's folder. */
  readonly path: string;
  /** The whole text, with a newline at the end. */
  readonly render: (protos: readonly ProtoFile[]) => string;
}

/** Pages with parts that are generated. */
const PARTLY = ["charts/onceward-lib/README.md", "charts/onceward/README.md"];

/** A chart can read its own files only: what it needs of others lies in it as a copy. */
const COPIES: Readonly<Record<string, string>> = {
  "charts/onceward/files/sidecar-rules.yaml": "monitoring/prometheus-rules.yaml",
  "charts/onceward/files/onceward-dashboard.json": "monitoring/grafana-dashboard.json",
};

const WRITTEN: readonly Document[] = [
  { path: "docs/reference/api.md", render: apiPage },
  { path: "docs/reference/cli.md", render: cliPage },
  { path: "docs/reference/configuration.md", render: configurationPage },
  { path: "docs/reference/errors.md", render: describeErrors },
  { path: "docs/reference/limits.md", render: limitsPage },
  { path: "docs/reference/metrics.md", render: metricsPage },
  { path: "monitoring/grafana-dashboard.json", render: dashboard },
  { path: "monitoring/prometheus-rules.yaml", render: rulesFile },
  { path: LIBRARY_SCHEMA, render: librarySchema },
  ...PARTLY.map((path) => ({ path, render: () => fill(path) })),
];

/** Every generated page. A new one is one entry above; what is copied follows what is written now, not what was. */
export const DOCUMENTS: readonly Document[] = [
  ...WRITTEN,
  ...Object.entries(COPIES).flatMap(([path, source]) => {
    const written = WRITTEN.find((one) => one.path === source);
    if (written !== undefined) return [{ path, render: written.render }];
    return existsSync(source) ? [{ path, render: () => readFileSync(source, "utf8") }] : [];
  }),
];

/** What stands in a page between `<!-- generated: name -->` and `<!-- end -->`. */
const PARTS: Readonly<Record<string, () => string>> = {
  annotations: annotationsTable,
  "values of onceward-lib": () => valuesTable("onceward-lib"),
  "values of onceward": () => valuesTable("onceward"),
};

function annotationsTable(): string {
  const rows = Object.entries(ANNOTATIONS).map(([name, { meaning }]) => [code(`${PREFIX}${name}`), meaning]);
  return table(["annotation", "meaning"], rows);
}

function fill(path: string): string {
  const part = /(<!-- generated: (.+?) -->\n)[\s\S]*?(<!-- end -->)/g;
  return readFileSync(path, "utf8").replace(part, (_, start: string, name: string, end: string) => {
    const write = PARTS[name];
    if (write === undefined) throw new Error(`${path} asks for the generated part "${name}", which nobody writes`);
    return `${start}${write()}\n${end}`;
  });
}

function describeErrors(): string {
  const rows = Object.entries(ERRORS).map(([reason, { status, meaning, remedy }]) => {
    return [code(reason), code(status), meaning, remedy];
  });
  return [
    "# Errors",
    "",
    "Generated from `src/base/errors.ts` by `npm run generate`; do not edit.",
    "",
    "Expected conditions (a duplicate, a mismatch, a stale token) are returned as outcomes in an `OK` response. An",
    "error means invalid input or a failure. " +
      "It carries `google.rpc.Status` details (`grpc-status-details-bin`) with an",
    "`ErrorInfo` of domain `onceward`, whose `reason` is listed below. The list is complete, so code can switch on it.",
    "Only errors from the gRPC library itself have no details: an exceeded deadline, a message over 4 MiB, an",
    "unknown RPC or a broken connection.",
    "",
    table(["reason", "gRPC status", "what happened", "what to do"], rows),
    "",
  ].join("\n");
}
