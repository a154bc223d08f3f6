import { writeFileSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import type { Reporter, SerializedError, TestModule, Vitest } from "vitest/node";
import { endRun } from "./time-limit.ts";

interface FileResult {
  /** Relative to the project's folder. */
  readonly file: string;
  /** Includes loading the file and its hooks. */
  readonly seconds: number;
  readonly passed: number;
  /** For each failed test or hook, its title and a summary of its error. */
  readonly failed: readonly string[];
  /** The full titles of the skipped tests. */
  readonly skipped: readonly string[];
}

export interface RunResults {
  readonly files: readonly FileResult[];
  /** Errors that belong to no file, such as an unhandled rejection. */
  readonly errors: number;
  /** The run was cancelled after `TEST_MINUTES_MAX`. */
  readonly ranOutOfTime?: boolean;
}

/** The line that ends a run, for scripts to read. */
export function countLine(runs: readonly RunResults[]): string {
  const files = runs.flatMap((run) => run.files);
  const passed = files.reduce((sum, file) => sum + file.passed, 0);
  const failed = files.flatMap((file) => file.failed).length + runs.reduce((sum, run) => sum + run.errors, 0);
  return `${passed} passed, ${failed} failed`;
}

const SUMMARY_LENGTH_MAX = 500;

/** One line with what differed and with the causes. A property test, for example, has its assertion as the cause. */
function summaryOf(error?: SerializedError): string {
  if (error === undefined) return "did not finish";
  const changes = stripVTControlCharacters(String(error.diff ?? "")).match(/^[-+] .*/gm) ?? [];
  const shorten = (text: string): string => text.replace(/\s+/g, " ").slice(0, SUMMARY_LENGTH_MAX);
  const own = [String(error.message), changes.join(" ")].map(shorten).join(" ").trim();
  return error.cause ? `${own}; caused by: ${summaryOf(error.cause)}` : own;
}

/** A file that cannot be imported and a failed hook each count as a failure. */
function resultOf(module: TestModule): FileResult {
  const tests = [...module.children.allTests()];
  const passed = tests.filter((test) => test.result().state === "passed").length;
  const skipped = tests.filter((test) => test.result().state === "skipped").map((test) => test.fullName);
  const failed = tests.filter((test) => !["passed", "skipped"].includes(test.result().state));
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  const { collectDuration, duration } = module.diagnostic();
  return {
    file: module.relativeModuleId,
    seconds: (collectDuration + duration) / 1000,
    passed,
    failed: [
      ...failed.map((test) => `${test.fullName}: ${summaryOf(test.result().errors?.[0])}`),
      ...errors.map((error) => `an import or a hook: ${summaryOf(error)}`),
    ],
    skipped,
  };
}

/** Ends a run with {@link countLine}. With `--outputFile`, it writes the {@link RunResults} to that file instead. */
export class CountReporter implements Reporter {
  #results: RunResults = { files: [], errors: 0 };
  #ranOutOfTime = false;

  onInit(vitest: Vitest): void {
    const { watch, outputFile } = vitest.config;
    if (watch) return;
    const minutesMax = Number(process.env.TEST_MINUTES_MAX);
    const onLimit = () => {
      this.#ranOutOfTime = true;
      endRun(vitest);
    };
    if (minutesMax > 0) setTimeout(onLimit, minutesMax * 60_000).unref();
    // At the exit, so that nothing that Vitest prints comes after it.
    process.once("exit", () => {
      if (typeof outputFile === "string") writeFileSync(outputFile, JSON.stringify(this.#results));
      else process.stdout.write(`${countLine([this.#results])}\n`);
    });
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly unknown[]): void {
    this.#results = { files: modules.map(resultOf), errors: errors.length, ranOutOfTime: this.#ranOutOfTime };
  }
}
