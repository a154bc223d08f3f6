/** Plays scenarios to a client's driver: `npx node clients/conformance/src/play.ts DRIVER [ARGUMENTS…]`. */
import { spawn } from "node:child_process";
import { differenceOf } from "./match.ts";
import { KINDS, type Message, readScenarios, type Scenario, toJson } from "./scenario.ts";
import { parseResponse } from "./shapes.ts";
import { openScriptedSidecar } from "./sidecar.ts";

/** Longest a driver may take for one scenario, ms: clients repeat a lost Complete for 30 s. */
const DRIVER_MS_MAX = 60_000;

/** A driver that runs already: makes the calls to the sidecar at the address, and resolves to what it would print. */
export type Drive = (address: string, calls: string) => Promise<string>;

/** A command that is started for each scenario, or one that runs already. */
export type Driver = readonly string[] | Drive;

/** Plays one scenario; what was not as it says, nothing where the client passes. */
export async function play(scenario: Scenario, driver: Driver): Promise<readonly string[]> {
  const sidecar = await openScriptedSidecar(scenario);
  try {
    const printed = await ask(driver, sidecar.address, toJson(scenario.calls));
    return [...sidecar.faults(), ...differencesOf(scenario, printed)];
  } finally {
    sidecar.close();
  }
}

function differencesOf({ results }: Scenario, printed: string): string[] {
  let actual: readonly Message[];
  try {
    actual = JSON.parse(printed);
  } catch {
    return [`the driver printed no JSON: ${printed}`];
  }
  actual = actual.map((result) =>
    typeof result?.response === "string" ? { ...result, ...parseResponse(result.response) } : result,
  );
  const differences = results.map((expected, index) => differenceOf(expected, withDetail(actual[index]), new Map()));
  return differences.flatMap((difference, index) =>
    difference === undefined ? [] : [`result ${index + 1}: ${difference} in ${JSON.stringify(actual[index])}`],
  );
}

/** Adds the `detail` of a problem response, because the clients order the fields of its body differently. */
function withDetail(result: Message | undefined): Message | undefined {
  const [, detail] = /"detail": ?"([^"]*)"/.exec(String(result?.body)) ?? [];
  return detail === undefined ? result : { ...result, detail };
}

/** Has a driver make calls, in JSON, to the sidecar at the address, and resolves to what it prints. */
export function ask(driver: Driver, address: string, calls: string): Promise<string> {
  if (typeof driver === "function") return driver(address, calls);
  const [program = "", ...args] = driver;
  const env = { ...process.env, ONCEWARD_ADDRESS: address };
  const child = spawn(program, args, { env, stdio: "pipe", timeout: DRIVER_MS_MAX, killSignal: "SIGKILL" });
  let [stdout, stderr] = ["", ""];
  child.stdout.on("data", (chunk) => {
    stdout += chunk;
  });
  child.stderr.on("data", (chunk) => {
    stderr += chunk;
  });
  child.stdin.on("error", () => {});
  child.stdin.end(calls);
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve(code === 0 ? stdout : `exit status ${code}: ${stderr}${stdout}`));
  });
}

async function main(driver: readonly string[]): Promise<void> {
  let failed = 0;
  const scenarios = readScenarios([...KINDS, "group", "lease"]);
  for (const scenario of scenarios) {
    const faults = await play(scenario, driver);
    if (faults.length > 0) failed++;
    process.stdout.write(`${faults.length > 0 ? "FAILED" : "ok    "} ${scenario.name}\n`);
    for (const fault of faults) process.stdout.write(`         ${fault}\n`);
  }
  process.stdout.write(`${scenarios.length - failed} passed, ${failed} failed\n`);
  process.exitCode = failed > 0 ? 1 : 0;
}

if (import.meta.main) {
  if (process.argv.length > 2) await main(process.argv.slice(2));
  else process.stderr.write("usage: npx node clients/conformance/src/play.ts DRIVER [ARGUMENTS…]\n");
}
