import { describeMachine, machineLines } from "../machine.ts";
import { INBOX_STORES, type Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { buildBundle } from "../support/bundle.ts";
import { ensureRedis, startRedis } from "../support/servers.ts";
import { BACKLOG_CALLERS, type Backlog, backlogTable, measureBacklog } from "./backlog.ts";
import { Traffic } from "./traffic.ts";

/** What the inbox costs per event with a small and a large backlog. */
export async function inbox(options: Options, suiteDeps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = suiteDeps;
  const { only = INBOX_STORES, size } = options;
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
  return {
    heading: [
      ...machineLines(machine),
      `redis     ${version}, on a Unix socket, without persistence`,
      `backlog   ${BACKLOG_CALLERS} senders, concurrency ${BACKLOG_CALLERS}`,
    ],
    tables: [backlogTable(backlogs, options)],
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: backlogs,
      run: { backlog: size.backlog, redis: version },
    }),
  };
}
