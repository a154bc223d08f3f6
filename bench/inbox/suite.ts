import { describeMachine, machineLines } from "../machine.ts";
import { INBOX_PARTS, type Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { buildBundle } from "../support/bundle.ts";
import { ensureRedis, startRedis } from "../support/servers.ts";
import { whole } from "../table.ts";
import { BACKLOG_CALLERS, type Backlog, backlogTable, measureBacklog } from "./backlog.ts";
import { type Comparison, compare, comparisonTable, eventsPerRound } from "./comparison.ts";
import { CONCURRENCY, SENDERS, Traffic } from "./traffic.ts";

const PAYLOAD_BYTES = [1000, 8000];

/** What the inbox costs per event, compared with BullMQ and with a large backlog. */
export async function inbox(options: Options, suiteDeps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = suiteDeps;
  const { only = INBOX_PARTS, size } = options;
  const machine = describeMachine(workspace.directory);
  progress.show("building the bundle");
  buildBundle();
  ensureRedis();
  const { version, end } = await startRedis(workspace, "redis");
  await end();
  using traffic = await Traffic.start(signal);
  const deps = { ...suiteDeps, traffic };
  const comparisons: Comparison[] = [];
  for (const bytes of only.includes("bullmq") ? PAYLOAD_BYTES : [])
    comparisons.push(await compare(bytes, options, deps));
  const backlogs: Backlog[] = [];
  for (const store of ["redis", "embedded"] as const) {
    if (only.includes(store)) backlogs.push(await measureBacklog(store, options, deps));
  }
  const events = eventsPerRound(options);
  const callers = `${SENDERS} senders, concurrency ${CONCURRENCY}`;
  return {
    heading: [
      ...machineLines(machine),
      `redis     ${version}, on a Unix socket, without persistence`,
      `bullmq    ${size.rounds} alternating rounds of ${whole(events)} events, ${callers}`,
      `backlog   ${BACKLOG_CALLERS} senders, concurrency ${BACKLOG_CALLERS}`,
    ],
    tables: [
      ...(comparisons.length > 0 ? [comparisonTable(comparisons)] : []),
      ...(backlogs.length > 0 ? [backlogTable(backlogs, options)] : []),
    ],
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: [...comparisons, ...backlogs],
      run: { rounds: size.rounds, events, backlog: size.backlog, redis: version },
    }),
  };
}
