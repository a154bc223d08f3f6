/** Runs `onceward drill` as a user does. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { DrillCase, Verdict } from "../../src/drill/plan.ts";
import { onceward } from "../cli/process.ts";
import { reservePort } from "../support/ports.ts";

/** A busy machine must not cause a timeout. */
export const PATIENT = ["--timeout", "60s", "--start-timeout", "60s"];
export const STUB = `"${process.execPath}" "${fileURLToPath(new URL("stub.ts", import.meta.url))}"`;

/** Drills stub.ts with its files in a new folder under `parent`. `start` is the command that runs it. */
export async function stubArguments(parent: string, start = STUB): Promise<string[]> {
  const [port, folder] = [await reservePort(), mkdtempSync(join(parent, "effects-"))];
  return [
    `http://127.0.0.1:${port}/`,
    ...["--start", `export PORT=${port} EFFECTS="${folder}"; ${start}`],
    ...["--count", `cat "${folder}/$DRILL_KEY" 2>/dev/null | wc -l`, ...PATIENT],
  ];
}

export async function drillJson(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const { code, stdout, stderr } = await onceward(["drill", ...PATIENT, ...args, "--json"], { env });
  if (code !== 0 && code !== 1) throw new Error(`the drill exited with ${code}: ${stderr}`);
  const { cases, notes, summary }: { cases: DrillCase[]; notes: string[]; summary: string } = JSON.parse(stdout);
  /** The scenarios that have a case with this verdict. */
  const scenarios = (verdict: Verdict) => [
    ...new Set(cases.filter((one) => one.verdict === verdict).map(({ scenario }) => scenario)),
  ];
  return { code, cases, notes, summary, scenarios };
}
