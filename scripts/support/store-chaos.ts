/** `npm run chaos -- store`: effects and inbox events while a Sentinel group, a Redis Cluster or PostgreSQL fails. */
import { parseArgs } from "node:util";
import { type FaultResult, runStoreChaos, type StoreChaosOptions } from "../../test/simulation/store/chaos.ts";
import { FAULTS, type Fault, STORE_KINDS } from "../../test/simulation/store/faults.ts";

const DURABILITIES = ["replicas:1", "none"] as const;
const RESUME_MS_MAX = 5000;
const PAUSE_MS = 250;
const VIOLATIONS_SHOWN_MAX = 20;

export const STORE_USAGE = `npm run chaos -- store [--store ${STORE_KINDS.join("|")}]
                       [--durability ${DURABILITIES.join("|")}] [--faults a,b] [--rounds 1] [--seed n] [--released]

Runs effects and inbox events through two sidecars while their store fails. Each master has AOF and one replica.
On sentinel-spare it has two, and the only fault is SENTINEL FAILOVER, which is a race: use an idle machine.
With replicas:1 no acknowledged write may be lost, and with none every loss must be reported. An effect may only start
again with a higher token, other lanes must keep serving, and service must resume within 5 s of a repair.
Every result must have one row in the journal, and a lost one must lie in a hole.
On postgres, three sidecars also race on the same keys, streams and queues, and replicas:1 means a synchronous replica.
With --released, the first sidecar is the latest release, as during a rolling upgrade.
Without options it runs all stores at both levels. TEST_REDIS and TEST_POSTGRES select the server. The faults are:
${Object.entries(FAULTS)
  .map(([name, what]) => `  ${name.padEnd(10)}${what}`)
  .join("\n")}
`;

/** @throws {TypeError} for an invalid option. */
export async function runStoreCommand(args: readonly string[]): Promise<boolean> {
  const text = { type: "string" } as const;
  const options = { store: text, durability: text, faults: text, rounds: text, seed: text };
  const { values } = parseArgs({ args: [...args], options: { ...options, released: { type: "boolean" } } });
  const [rounds, seed] = [Number(values.rounds ?? 1), Number(values.seed ?? Math.floor(Math.random() * 2 ** 31))];
  if (!Number.isSafeInteger(rounds) || rounds < 1) throw new TypeError("--rounds must be a positive integer");
  if (!Number.isSafeInteger(seed)) throw new TypeError("--seed must be an integer");
  const faults = choose("--faults", values.faults, Object.keys(FAULTS) as Fault[]);
  const durabilities = choose("--durability", values.durability, DURABILITIES);
  const run = { faults, rounds, seed, pauseMs: PAUSE_MS, released: values.released === true };
  let isGood = true;
  for (const store of choose("--store", values.store, STORE_KINDS)) {
    for (const durability of durabilities) {
      isGood = (await runOne({ ...run, store, durability })) && isGood;
    }
  }
  process.stdout.write(`${isGood ? "nothing went wrong" : "FAILED"}; repeat with --seed ${seed}\n`);
  return isGood;
}

/** Returns the comma-separated choices, or all if the option is absent. */
function choose<Name extends string>(option: string, given: string | undefined, all: readonly Name[]): Name[] {
  const names = given?.split(",") ?? all;
  const chosen = all.filter((name) => names.includes(name));
  if (chosen.length < new Set(names).size) throw new TypeError(`${option} must be one of ${all.join(", ")}`);
  return chosen;
}

async function runOne(options: StoreChaosOptions): Promise<boolean> {
  const print = (line: string) => process.stdout.write(`${options.store}, ${options.durability}: ${line}\n`);
  const onFault = ({ fault, resumedMs, failedElsewhere }: FaultResult) => {
    print(`${fault}: resumed after ${resumedMs} ms (at ${Date.now()}), ${failedElsewhere} calls failed on other lanes`);
  };
  try {
    const { effects, events, lost, gaps, faults, violations } = await runStoreChaos({ ...options, onFault });
    const slow = faults.filter(({ resumedMs }) => resumedMs > RESUME_MS_MAX);
    const problems = [...slow.map(({ fault }) => `service resumed too late after ${fault}`), ...violations];
    print(`effects ${effects}  events ${events}  lost ${lost}  gap windows ${gaps}  problems ${problems.length}`);
    for (const problem of problems.slice(0, VIOLATIONS_SHOWN_MAX)) print(`  ${problem}`);
    return problems.length === 0;
  } catch (error) {
    print(error instanceof Error ? error.message : String(error));
    return false;
  }
}
