/** The sidecar's CPU with encryption, beside the same build without it. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { KEY_BYTES, keyIdOf } from "../../src/config/encryption/key-file.ts";
import { PATHS } from "../latency/report.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { runRounds } from "../side-by-side/run.ts";
import { startVariants } from "../side-by-side/running-variants.ts";
import { relativeCpu, summarize } from "../side-by-side/summary.ts";
import { type Variant, variantsNamed } from "../side-by-side/variants.ts";
import { describeWarmUp, warmUpAll } from "../side-by-side/warm-up.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { ratio, table, whole } from "../table.ts";

const LOOPS = 64;
/** Variants with the sizes of their results. Only the client's can differ from 100 bytes. */
const CASES = [
  ["client", 100],
  ["client", 1000],
  ["client-replay", 1000],
  ["embedded-client", 1000],
  ["redis", 100],
  ["guard", 100],
] as const;

export async function encryption(options: Options, { workspace, progress, signal }: SuiteDeps): Promise<SuiteResult> {
  const { size, seed, loops = LOOPS } = options;
  const { rounds, burstMs, warmUp } = size;
  progress.show("building this checkout");
  buildBundle();
  const machine = describeMachine(workspace.directory);
  const env = writeKeyFile(workspace.directory);
  const pairs = CASES.flatMap(([name, resultBytes]) =>
    variantsNamed([name]).map((path) => {
      const plain: Variant = {
        ...path,
        name: `${name}, ${resultBytes} bytes`,
        resultBytes,
        program: BUNDLE,
        database: 0,
      };
      const shared = `${path.shared ?? name}-encrypted`;
      const encrypted: Variant = { ...plain, name: `${plain.name}, encrypted`, shared, env, database: 1 };
      return { labels: [...(PATHS[name] ?? []), whole(resultBytes)], plain, encrypted };
    }),
  );
  const all = pairs.flatMap(({ plain, encrypted }) => [plain, encrypted]);
  const { runningVariants } = await startVariants(workspace, all, options);
  await warmUpAll(runningVariants, { warmUp, loops, signal, progress });
  const run = { before: 0, inAll: rounds, rounds, endsAt: Number.POSITIVE_INFINITY, burstMs, loops, seed };
  const measured = await runRounds(runningVariants, { ...run, signal, progress });
  const cpuUs = ({ name }: Variant): number => summarize(measured, name).serverUsPerCall.median;
  const variants = pairs.map(({ labels, plain, encrypted }) => ({
    name: plain.name,
    labels,
    plainUs: cpuUs(plain),
    encryptedUs: cpuUs(encrypted),
    ratio: relativeCpu(measured, encrypted.name, plain.name),
  }));
  const rows = variants.map((variant) => [...variant.labels, ratio(variant.ratio)]);
  return {
    heading: [
      ...machineLines(machine),
      `run       ${rounds} rounds, bursts of ${burstMs} ms, ${loops} callers, seed ${seed}`,
      `warm-up   ${describeWarmUp(warmUp)}`,
    ],
    tables: [table(["Store", "Path", "Result, bytes", "Relative sidecar CPU (quartiles)"], rows, 2)],
    results: resultsOf({ suite: "encryption", machine, budgets: [], variants, run: { rounds, burstMs, loops, seed } }),
  };
}

/** Returns the settings that use it. */
function writeKeyFile(directory: string): Record<string, string> {
  const key = randomBytes(KEY_BYTES);
  const path = join(directory, "encryption.keys");
  writeFileSync(path, key.toString("base64"));
  return { ONCEWARD_ENCRYPTION_KEYS: path, ONCEWARD_ENCRYPTION_KEY_ID: keyIdOf(key) };
}
