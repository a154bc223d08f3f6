import { Command, Option } from "commander";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { RETENTION_MS_MIN, TOMBSTONE_MS_MAX } from "../../base/limits.ts";
import { type DurationMs, durationMs } from "../../base/units.ts";
import { duration } from "../../config/values.ts";
import { printError, usageError, withExitCode } from "../exit.ts";
import { parseWith, withExample } from "../options.ts";
import { print, printJson } from "../output.ts";
import { openProgressLine } from "../progress.ts";
import { reportJson } from "../report/json.ts";
import { fileSize } from "../report/log-file.ts";
import { readLogs } from "../report/read-logs.ts";
import { ReportBuilder } from "../report/report.ts";
import { reportText } from "../report/text.ts";

interface ReportOptions {
  readonly retention: DurationMs;
  readonly except: readonly string[];
  readonly minorUnits?: true;
  readonly html?: string;
  readonly title: string;
  readonly json?: true;
}

const DAY = durationMs(86_400_000);

const HELP = `
A duplicate has the same method, path, query, content type, body, client and idempotency key as an earlier request.
Requests with different idempotency keys are not duplicates. Requests without the sidecar's http_scope count as one
client, so identical orders from two customers then look like duplicates.

Figures:
  succeeded twice  duplicates that returned 2xx or 3xx, except 307 and 308, after an identical request had done so
  possibly twice   the same, but one of the requests ended with a 5xx or no response
  at stake         the sum of the route's amount over the duplicates that succeeded twice, per currency

A status cannot show whether the effect ran twice. If your service deduplicates requests itself, have it return
"Idempotent-Replayed: true" or "Idempotency-Replayed: true". Such a response is not a second success.

Path segments that look like ids become {id}. To name a route yourself, observe it with its own match.path. Up to 50
routes are suggested, with "required: true" only if every observed request had a key.`;

export function reportCommand(): Command {
  const retention = parseWith(duration({ min: RETENTION_MS_MIN, max: TOMBSTONE_MS_MAX }));
  const command = new Command("report")
    .argument("<file...>", "observation logs of all sidecars, including rotated files; - for stdin")
    .description("Reports the duplicate requests in observe mode logs and suggests routes. Needs no sidecar.")
    .addOption(
      new Option("--retention <duration>", "window in which an identical request counts as a duplicate")
        .default(DAY, "24h")
        .argParser(retention),
    )
    .addOption(
      new Option("--except <route>", "exclude a read-only route, such as 'POST /search'; repeatable")
        .default([], "none")
        .argParser((route: string, before: readonly string[]) => [...before, route]),
    )
    .option("--minor-units", "amounts are in the smallest unit of their currency, such as cents")
    .option("--html <path>", "also write an HTML report with charts")
    .option("--title <text>", "title of the HTML report, such as the service name", "Duplicate requests")
    .option("--json", "print one JSON object")
    .addHelpText("after", HELP);
  return withExample(
    command,
    "onceward report observed.log*",
    "onceward report --html report.html observed.log",
  ).action(withExitCode(report));
}

async function report(paths: readonly string[], options: ReportOptions) {
  const { retention, except, minorUnits = false, html, title, json } = options;
  const builder = new ReportBuilder({ retention, inMinorUnits: minorUnits });
  const without = new Set(except);
  const progress = openProgress(paths);
  const remarks = await readLogs(paths, {
    onRead: progress.add,
    visit: (observation) => {
      if (!without.has(observation.route)) builder.add(observation);
    },
  }).finally(progress.end);
  for (const remark of remarks) printError(remark);
  const found = builder.finish();
  if (found === undefined) throw usageError("these logs contain no requests yet");
  if (html !== undefined) {
    const { writeReportPage } = await import("../report/html/page.ts");
    writeReportPage(found, { path: html, title });
  }
  if (json) printJson(reportJson(found));
  else print(reportText(found));
  return EXIT_CODE.done;
}

interface Progress {
  /** Adds bytes that were read. */
  add(bytes: number): void;
  /** Takes the line away. */
  end(): void;
}

/** Shows on a terminal how much of the files is read, once that takes a while. */
function openProgress(paths: readonly string[]): Progress {
  const total = paths.reduce((sum, path) => sum + fileSize(path), 0);
  const line = openProgressLine();
  let read = 0;
  const text = () => {
    const share = total === 0 ? "" : ` of ${megabytes(total)}, ${Math.min(99, Math.floor((read / total) * 100))}%`;
    return `read ${megabytes(read)}${share}`;
  };
  return {
    add(bytes) {
      read += bytes;
      if (process.stderr.isTTY) line.show(text);
    },
    end: line.clear,
  };
}

function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / 1024 / 1024)} MiB`;
}
