/** Prints the accuracy on generated traffic: `node test/telemetry/retries/accuracy.ts FIRST_SEED LAST_SEED`. */
import { findingsOf, POPULATIONS } from "./populations.ts";
import { plantedAbusers } from "./traffic.ts";

const [first = 1001, last = 1100] = process.argv.slice(2).map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, n) => first + n);
const print = (line: string) => process.stdout.write(`${line}\n`);

for (const [name, population] of Object.entries(POPULATIONS)) {
  const wrong = seeds
    .map((seed) => findingsOf(population, seed))
    .filter((all) => !(population.finds ?? /^$/).test(all));
  print(`${seeds.length - wrong.length} of ${seeds.length} right: ${name}${wrong.length > 0 ? ` [${wrong[0]}]` : ""}`);
}
const runs = seeds.map(plantedAbusers);
for (const group of ["abusers", "others"] as const) {
  const counts = runs.map((run) => run[group].length);
  const total = counts.reduce((sum, count) => sum + count);
  print(`busy callers, ${group} flagged: ${Math.min(...counts)} to ${Math.max(...counts)} per seed, ${total} in all`);
}
