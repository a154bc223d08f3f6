import { setTimeout as pause } from "node:timers/promises";
import type { Browser } from "playwright-core";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { addUnknown, launchChromium } from "../../test/console/lab.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { QUICK } from "../size.ts";
import { spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { ensureRedis, startRedis, startSidecar, untilServed } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";

const RECORDS = 100_000;
const LOADS = 9;
/** Longer than the sidecar reuses a count of that many records, so that a recount is included. */
const OPEN_MS = 240_000;
const OPEN_MS_QUICK = 30_000;

/** Runs in the page. Notes the time of the first frame that shows the unknown records. */
const NOTE_APPEARANCE = `new MutationObserver((_, observer) => {
  if (!document.querySelector(".findings")?.textContent.includes("unknown outcome")) return;
  observer.disconnect();
  requestAnimationFrame(() => setTimeout(() => (document.documentElement.dataset.appearedMs = performance.now())));
}).observe(document, { childList: true, subtree: true })`;
const TRANSFERRED = `performance.getEntries()
  .filter(({ name, encodedBodySize }) => encodedBodySize && !name.includes("Service/"))
  .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0)`;

/** How fast the console's overview appears over a large backlog, and what an open console costs the sidecar. */
export async function consoleSuite(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(deps.workspace.directory);
  const openMs = options.size === QUICK ? OPEN_MS_QUICK : OPEN_MS;
  deps.progress.show("building the bundle");
  buildBundle();
  ensureRedis();
  await using browser = await launchChromium();
  const embedded = await measureLoads("embedded", { ...deps, browser, openMs });
  const redis = await measureLoads("redis", { ...deps, browser, openMs });
  deps.progress.show("measuring the CPU");
  const variants = await Promise.all([embedded(), redis()]);
  const row = (title: string, cell: (variant: (typeof variants)[number]) => string) => [title, ...variants.map(cell)];
  const rows = [
    row("overview with its counts, empty browser cache, median, ms", ({ appearedMs }) => whole(appearedMs)),
    row("the same on the first visit, if the count must be waited for, ms", ({ firstMs }) => whole(firstMs)),
    row("HTML, scripts and styles of the overview, compressed, kB", ({ bytes }) => whole(bytes / 1000)),
    row("sidecar's CPU without a console, % of a core", ({ idle }) => decimals(idle, 1)),
    row("sidecar's CPU with the overview open, % of a core", ({ open }) => decimals(open, 1)),
  ];
  return {
    heading: [
      ...machineLines(machine),
      `run       ${LOADS} loads in Chromium ${browser.version()}, then open for ${openMs / 1000} s`,
    ],
    tables: [table([`${whole(RECORDS)} unknown records`, "embedded", "Redis"], rows)],
    results: resultsOf({ suite: options.suite, machine, budgets: [], variants, run: { records: RECORDS, openMs } }),
  };
}

/** Returns a function that measures the CPU. That is mostly waiting, so both stores do it concurrently. */
async function measureLoads(name: string, deps: SuiteDeps & { readonly browser: Browser; readonly openMs: number }) {
  const { workspace, progress, signal, browser, openMs } = deps;
  progress.show(`${name}: writing ${whole(RECORDS)} records`);
  const store =
    name === "redis"
      ? `redis+unix://${(await startRedis(workspace, "redis")).address}`
      : `embedded:${workspace.directory}/store`;
  const env = { ONCEWARD_WEB_LISTEN: "127.0.0.1:0" };
  const sidecar = await startSidecar(workspace, name, { store, program: BUNDLE, flags: [], env });
  await untilServed(name, sidecar.ops);
  const client = openOnceward({ address: sidecar.address });
  await addUnknown((rpc, message) => client.call(rpc, message, { timeoutMs: 60_000 }), RECORDS);
  client.close();
  const load = async () => {
    const page = await browser.newPage();
    await page.addInitScript(NOTE_APPEARANCE);
    await page.goto(`http://${sidecar.web}/`);
    await page.locator("html[data-appeared-ms]").waitFor({ timeout: 300_000 });
    const ms = Number(await page.locator("html").getAttribute("data-appeared-ms"));
    await page.locator(".plot canvas").first().waitFor();
    return { page, ms, bytes: await page.evaluate<number>(TRANSFERRED) };
  };
  const cpuShare = async (ms: number) => {
    const [before, from] = [cpuUsedUs(sidecar.pid), performance.now()];
    await pause(ms, undefined, { signal });
    return (cpuUsedUs(sidecar.pid) - before) / 10 / (performance.now() - from);
  };
  progress.show(`${name}: loading the overview`);
  const times: number[] = [];
  while (times.length <= LOADS) {
    const { page, ms } = await load();
    times.push(ms);
    await page.close();
  }
  return async () => {
    const idle = await cpuShare(openMs / 2);
    const { page, bytes } = await load();
    const open = await cpuShare(openMs);
    await page.close();
    return { name, firstMs: times[0] ?? 0, appearedMs: spread(times.slice(1)).median, bytes, idle, open };
  };
}
