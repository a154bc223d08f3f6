/** `npm run chaos -- operations`: the manual's procedures, one after another on one store, under traffic. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { type OperationsResult, runOperations } from "../../test/simulation/operations/campaign.ts";
import { PLANTS, type Plant } from "../../test/simulation/operations/manual.ts";
import { drawPlan, PROCEDURES } from "../../test/simulation/operations/plan.ts";
import { findExcused, findShortfalls, judge } from "../../test/simulation/operations/verdict.ts";
import { print, printVerdict, readSeed, runInFolder } from "./chaos-run.ts";

const PLANT_NAMES = Object.keys(PLANTS) as Plant[]; // it has no other keys

export const OPERATIONS_USAGE = `npm run chaos -- operations [--seed n] [--only procedure]... [--plant name]...
                            [--installation folder]

Installs the package, and runs the manual's procedures from their code blocks, while the four clients, the guard and
the inbox write to one PostgreSQL ledger. The seed draws their order, and an even seed selects strict mode.
It needs the tools that npm run test:all installs, and git's history. --only selects some of the procedures:
${PROCEDURES.join(", ").replace(/(.{1,110})(?: |$)/g, "  $1\n")}\
--installation keeps the installed package in a folder for later runs. Delete it after you change the product.
--plant puts a wrong step into a procedure, which the check must find:
${PLANT_NAMES.map((name) => `  ${name.padEnd(17)}${PLANTS[name].effect}`).join("\n")}
`;

/** @throws {TypeError} for an invalid option. */
export async function runOperationsCommand(args: readonly string[]): Promise<boolean> {
  const [text, list] = [{ type: "string" }, { type: "string", multiple: true }] as const;
  const { values } = parseArgs({
    args: [...args],
    options: { seed: text, installation: text, only: list, plant: list },
  });
  const seed = readSeed(values.seed);
  const plants = readNames("--plant", values.plant ?? [], PLANT_NAMES);
  const plan = drawPlan(seed, readNames("--only", values.only ?? PROCEDURES, PROCEDURES));
  return runInFolder(seed, async (folder, log) => {
    print(`order: ${plan.order.join(", ")}`);
    print(`strict mode: ${plan.isStrict}; clients with a certificate instead of a token: ${plan.certified.join(", ")}`);
    const installation = resolve(values.installation ?? folder);
    return report(await runOperations({ seed, plan, plants, folder, installation, log }));
  });
}

function readNames<Name extends string>(option: string, given: readonly string[], known: readonly Name[]): Name[] {
  const names = known.filter((name) => given.includes(name));
  if (names.length < new Set(given).size) throw new TypeError(`${option} must be one of ${known.join(", ")}`);
  return names;
}

/** Prints the result, and returns whether the run passed. */
function report(result: OperationsResult): boolean {
  const { tallies, gapWindows, ledger, unknown, audit } = result;
  const rows = tallies.map(({ procedure, acknowledged, counts: _, ...others }) => {
    return [procedure, { acknowledged: Object.values(acknowledged).reduce((sum, count) => sum + count), ...others }];
  });
  console.table(Object.fromEntries(rows));
  for (const { procedure, counts } of tallies) {
    for (const [name, count] of Object.entries(counts)) print(`${procedure}: ${name} ${count}`);
  }
  for (const { beganAt, noticedAt } of gapWindows) print(`gap window from ${beganAt} to ${noticedAt}`);
  const inGap = findExcused(result);
  print(`ledger rows ${ledger.length}  duplicates in a gap window ${inGap.length}`);
  print(`unknown and pending at the provider ${unknown.length}  audit entries ${audit.length}`);
  const shortfalls = findShortfalls(tallies);
  if (gapWindows.length > 0 && inGap.length === 0) shortfalls.push("loss: no duplicate in the gap window");
  return printVerdict([...result.incidents, ...judge(result)], shortfalls);
}
