/** Runs effects and inbox events through sidecars while faults are injected into their store, and checks them. */

import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { seeded } from "../../../src/demo/webhooks.ts";
import { releasedClient } from "../../contract/tree.ts";
import { eventually } from "../../support/eventually.ts";
import { countByKey, journalViolations, type Period } from "../journal.ts";
import { ALL_LANES, type ChaosStore, type Fault, FaultyStore, type StoreKind } from "./faults.ts";
import type { Acknowledged, Loss } from "./ledger.ts";
import { Load } from "./load.ts";
import { FaultyPostgres } from "./postgres.ts";
import { Sidecars } from "./sidecars.ts";

export interface StoreChaosOptions {
  readonly store: StoreKind;
  /** On PostgreSQL, `replicas:1` stands for a synchronous replica and `none` for an asynchronous one. */
  readonly durability: "none" | "replicas:1";
  /** Fixes the order of the faults and their victims, but not their timing. */
  readonly seed: number;
  /** How often each fault is injected. */
  readonly rounds: number;
  /** By default all that the store has. */
  readonly faults?: readonly Fault[] | undefined;
  /** Average pause between two effects of a lane, ms. */
  readonly pauseMs: number;
  /** True if the first sidecar is the latest release. */
  readonly released?: boolean;
  readonly onFault?: (result: FaultResult) => void;
}

export interface FaultResult {
  readonly fault: Fault;
  /** From when every lane had a master and its replica again until all sidecars had served every lane, ms. */
  readonly resumedMs: number;
  /** Calls that failed on lanes that the fault did not concern. */
  readonly failedElsewhere: number;
}

export interface StoreChaosReport {
  readonly effects: number;
  readonly events: number;
  readonly faults: readonly FaultResult[];
  /** Acknowledged writes that were lost, and the gap windows that the sidecars report. */
  readonly lost: number;
  readonly gaps: number;
  /** Whatever must not happen. */
  readonly violations: readonly string[];
}

const SIDECARS = { redis: 2, postgres: 3 };
const LOG_TAIL_LENGTH = 4000;

export async function runStoreChaos(options: StoreChaosOptions): Promise<StoreChaosReport> {
  const { store: kind, durability, pauseMs } = options;
  const isPostgres = kind === "postgres";
  const store = await (isPostgres
    ? FaultyPostgres.start({ isSynchronous: durability !== "none" })
    : FaultyStore.start(kind));
  const sidecars = new Sidecars(options.released);
  const acceptsLag = durability === "none" && { ONCEWARD_DURABILITY: durability };
  let load: Load | undefined;
  try {
    if (isPostgres) await sidecars.start(SIDECARS.postgres, { ONCEWARD_STORE: store.url, ...acceptsLag });
    else await sidecars.start(SIDECARS.redis, { ONCEWARD_STORE: store.url, ONCEWARD_DURABILITY: durability });
    const addresses = sidecars.links.map(({ address }) => address);
    const open = options.released ? (await releasedClient()).openOnceward : openOnceward;
    load = new Load({ open, sidecars: addresses, random: seeded(options.seed + 1), pauseMs, races: isPostgres });
    await served(load, ALL_LANES, "the first effects");
    const random = seeded(options.seed);
    const faults: FaultResult[] = [];
    for (const fault of plan(isPostgres ? [...store.faults, "sidecar"] : store.faults, options, random)) {
      sidecars.isTargetUp = false;
      const result = await injectFault({ store, sidecars, load }, fault, random);
      sidecars.isTargetUp = true;
      faults.push(result);
      options.onFault?.(result);
    }
    return { faults, ...(await check(load, sidecars, durability)) };
  } catch (cause) {
    const logs = sidecars.processes.map(({ stdout, stderr }) => `${stdout()}${stderr()}`.slice(-LOG_TAIL_LENGTH));
    throw new Error([String(cause), ...(load?.ledger.violations ?? []), ...logs].join("\n"), { cause });
  } finally {
    load?.close();
    await sidecars.stop();
    await store.remove();
  }
}

function plan(
  available: readonly Fault[],
  { faults = available, rounds }: StoreChaosOptions,
  random: () => number,
): Fault[] {
  const possible = faults.filter((fault) => available.includes(fault));
  const all = Array.from({ length: rounds }, () => possible).flat();
  return all
    .map((fault) => ({ fault, order: random() }))
    .sort((a, b) => a.order - b.order)
    .map(({ fault }) => fault);
}

/** Waits until all sidecars have served a new call on each of these lanes. */
async function served({ ledger }: Load, lanes: readonly number[], what: string): Promise<void> {
  const since = Date.now();
  await eventually(() => ledger.servedSince(lanes, since), { what });
}

interface World {
  readonly store: ChaosStore;
  readonly sidecars: Sidecars;
  readonly load: Load;
}

async function injectFault({ store, sidecars, load }: World, fault: Fault, random: () => number): Promise<FaultResult> {
  const { failures } = load.ledger;
  await store.settled();
  const failuresBefore = [...failures];
  const affected = new Set<number>();
  const during = (lanes: readonly number[]) => {
    for (const lane of lanes) affected.add(lane);
    const others = ALL_LANES.filter((lane) => !lanes.includes(lane));
    return served(load, others, `the other lanes to be served during "${fault}"`);
  };
  if (fault === "sidecar") {
    const victim = () => Math.floor(random() * sidecars.processes.length);
    await sidecars.restart(victim());
    await served(load, ALL_LANES, "the restarted sidecar");
    await sidecars.restart(victim(), () => store.inject("kill", { random, during }));
  } else await store.inject(fault, { random, during });
  const repairedAt = Date.now();
  await served(load, ALL_LANES, `service to resume after "${fault}"`);
  const elsewhere = failures.map((count, lane) => (affected.has(lane) ? 0 : count - (failuresBefore[lane] ?? 0)));
  return { fault, resumedMs: Date.now() - repairedAt, failedElsewhere: elsewhere.reduce((a, b) => a + b) };
}

async function check(load: Load, sidecars: Sidecars, durability: StoreChaosOptions["durability"]) {
  const { delivered, firstKilledAt } = sidecars;
  const { ledger } = load;
  await load.finish();
  await eventually(async () => (await load.backlog()) === 0, { what: "the inboxes to drain" });
  for (const event of ledger.events.values()) {
    if (!delivered.has(event.key)) ledger.losses.push({ ...event, what: "event" });
  }
  const gaps = await load.gaps();
  // A killed sidecar cannot confirm that its commits survived a recovery, so a later window may be a false alarm.
  const unexpected = gaps.filter(({ to }) => to < firstKilledAt);
  const describe = ({ what, key, lane, sentAt, acknowledgedAt }: Loss) =>
    `the ${what} ${key} in lane ${lane}, sent at ${sentAt} and acknowledged at ${acknowledgedAt}`;
  const windows = gaps.map(({ shard, from, to }) => `${shard} from ${from} to ${to}`).join("; ");
  const violations =
    durability === "none"
      ? ledger.unreported(gaps).map((loss) => `lost outside every gap window: ${describe(loss)} (${windows})`)
      : [
          ...ledger.losses.map((loss) => `lost: ${describe(loss)}`),
          ...unexpected.map(({ shard, from, to }) => `a gap window is reported for ${shard}, from ${from} to ${to}`),
        ];
  return {
    effects: ledger.results.size,
    events: ledger.events.size,
    lost: ledger.losses.length,
    gaps: gaps.length,
    violations: [...ledger.violations, ...violations, ...(await checkJournal(load, sidecars))],
  };
}

/** A result and its row are stored and lost together, so only a result that is lost may lack its row. */
async function checkJournal(load: Load, { isFirstReleased }: Sidecars): Promise<string[]> {
  const { outcomes, holes } = await load.journal();
  const { results, losses } = load.ledger;
  const periodsOf = (...reasons: string[]) =>
    holes
      .filter(({ reason }) => reasons.includes(reason))
      .map(({ from, to }) => ({ from: from ? Date.parse(from) : 0, to: to ? Date.parse(to) : Infinity }));
  const rows = outcomes.map(({ address }) => address?.key ?? "");
  const compare = (acknowledged: readonly Acknowledged[], excused: readonly Period[]) => {
    const successes = acknowledged.map(({ key, sentAt, acknowledgedAt }) => ({
      key,
      from: sentAt,
      to: acknowledgedAt,
    }));
    return journalViolations({ rows, holes: excused, successes, effects: countByKey([...results.values()]) });
  };
  const unwritten = periodsOf("NOT_WRITTEN");
  const kept = compare([...results.values()], isFirstReleased ? periodsOf("NOT_STARTED", "NOT_WRITTEN") : []);
  const lost = compare(
    losses.filter(({ what }) => what === "result"),
    periodsOf("LOST"),
  );
  const falseHoles = isFirstReleased
    ? []
    : unwritten.map(({ from, to }) => `a hole without cause, from ${from} to ${to}`);
  return [...new Set([...kept, ...lost, ...falseHoles])];
}
