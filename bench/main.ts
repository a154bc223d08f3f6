/** `npm run bench`: runs one benchmark suite, or lists them. */
import { writeFileSync } from "node:fs";
import { type Options, readOptions, USAGE, UsageError } from "./options.ts";
import { openProgress } from "./progress.ts";
import { saveRun } from "./saved-runs.ts";
import type { SuiteDeps, SuiteResult } from "./suite.ts";
import { choosePins, coresToPin } from "./support/pin.ts";
import { Workspace } from "./support/workspace.ts";

const EXIT = { failed: 1, usage: 2, interrupted: 130 } as const;

async function runSuite(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  switch (options.suite) {
    case "against": {
      const { against } = await import("./against/suite.ts");
      return against(options.against ?? "", options, deps);
    }
    case "growth": {
      const { growth } = await import("./embedded/growth.ts");
      return growth(options, deps);
    }
    case "scale": {
      const { scale } = await import("./scale/suite.ts");
      return scale(options, deps);
    }
    case "holds": {
      const { holds } = await import("./holds/suite.ts");
      return holds(options, deps);
    }
    case "input": {
      const { input } = await import("./input/suite.ts");
      return input(options, deps);
    }
    case "process": {
      const { processSuite } = await import("./process/suite.ts");
      return processSuite(options, deps);
    }
    case "latency": {
      const { latency } = await import("./latency/suite.ts");
      return latency(options, deps);
    }
    case "guard": {
      const { guard } = await import("./guard/suite.ts");
      return guard(options, deps);
    }
    case "inbox": {
      const { inbox } = await import("./inbox/suite.ts");
      return inbox(options, deps);
    }
    case "outbox": {
      const { outbox } = await import("./outbox/suite.ts");
      return outbox(options, deps);
    }
    case "journal-writes": {
      const { journalWrites } = await import("./journal-writes.ts");
      return journalWrites(options, deps);
    }
    case "encryption": {
      const { encryption } = await import("./encryption/suite.ts");
      return encryption(options, deps);
    }
    case "postgres": {
      const { postgres } = await import("./postgres/suite.ts");
      return postgres(options, deps);
    }
    case "journal": {
      const { journal } = await import("./journal/suite.ts");
      return journal(options, deps);
    }
    case "csv": {
      const { csv } = await import("./csv/suite.ts");
      return csv(options, deps);
    }
    case "kafka": {
      const { kafka } = await import("./kafka/suite.ts");
      return kafka(options, deps);
    }
    case "overload": {
      const { overload } = await import("./overload/suite.ts");
      return overload(options, deps);
    }
    case "soak": {
      const { soak } = await import("./soak/suite.ts");
      return soak(options, deps);
    }
  }
}

async function main(args: readonly string[]): Promise<void> {
  const options = readOptions(args);
  if (options === undefined) {
    process.stdout.write(USAGE);
    return;
  }
  const interrupted = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => interrupted.abort());
  const progress = openProgress();
  try {
    await using workspace = new Workspace(options.pin ? choosePins(coresToPin()) : undefined);
    const run = await runSuite(options, { workspace, progress, signal: interrupted.signal });
    const { heading, tables, results } = run;
    progress.clear();
    process.stdout.write(`${heading.join("\n")}\n\n${tables.join("\n\n")}\n`);
    const { jsonFile, save, suite } = options;
    if (jsonFile !== undefined) writeFileSync(jsonFile, `${JSON.stringify(results, null, 2)}\n`);
    if (save) saveRun(suite, run);
    if (run.failures?.length) throw new Error(`the run failed:\n${run.failures.join("\n")}`);
  } catch (error) {
    progress.clear();
    if (!interrupted.signal.aborted) throw error;
    process.stderr.write("interrupted\n");
    process.exitCode = EXIT.interrupted;
  }
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  const usage = error instanceof UsageError;
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n${usage ? `\n${USAGE}` : ""}`);
  process.exitCode = usage ? EXIT.usage : EXIT.failed;
}
