import { join } from "node:path";
import { describeMachine, machineLines } from "../machine.ts";
import { INBOX_PARTS, INBOX_STORES, type Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle, checkBuilt, copyBundle } from "../support/bundle.ts";
import { ensureRedis, startRedis } from "../support/servers.ts";
import { BACKLOG_CALLERS, type Backlog, backlogTable, measureBacklog } from "./backlog.ts";
import { measureStoreCalls, type StoreCalls, storeCallsTable } from "./store-calls.ts";
import { Traffic } from "./traffic.ts";

/** What the inbox costs per event with a small and a large backlog, and how often it calls Redis. */
export async function inbox(options: Options, suiteDeps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = suiteDeps;
  const { only = INBOX_PARTS, size, against } = options;
  if (against !== undefined) checkBuilt(against);
  const machine = describeMachine(workspace.directory);
  progress.show("building the bundle");
  buildBundle();
  ensureRedis();
  const { version, end } = await startRedis(workspace, "redis");
  await end();
  using traffic = await Traffic.start(signal);
  const deps = { ...suiteDeps, traffic };
  const backlogs: Backlog[] = [];
  for (const store of INBOX_STORES) {
    if (only.includes(store)) backlogs.push(await measureBacklog(store, options, deps));
  }
  const calls: StoreCalls[] = [];
  if (only.includes("calls")) {
    calls.push(await measureStoreCalls("This build", BUNDLE, deps));
    const other = against && copyBundle(against, join(workspace.directory, "other"));
    if (other) calls.push(await measureStoreCalls("The other build", other, deps));
  }
  return {
    heading: [
      ...machineLines(machine),
      `redis     ${version}, on a Unix socket, without persistence`,
      `backlog   ${BACKLOG_CALLERS} senders, concurrency ${BACKLOG_CALLERS}`,
    ],
    tables: [
      ...(backlogs.length > 0 ? [backlogTable(backlogs, options)] : []),
      ...(calls.length > 0 ? [storeCallsTable(calls)] : []),
    ],
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: [...backlogs, ...calls],
      run: { backlog: size.backlog, redis: version },
    }),
  };
}
