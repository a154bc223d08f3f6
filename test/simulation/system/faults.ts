/** The campaign's faults, and their schedule. */
import { setTimeout as sleep } from "node:timers/promises";
import { seeded, shuffled } from "../../../src/demo/webhooks.ts";
import { CLIENTS, type FaultCount } from "./check.ts";
import { type Deployment, LEASE_MS } from "./deployment.ts";
import type { Link } from "./link.ts";
import type { Member } from "./member.ts";
import type { Traffic } from "./traffic.ts";

interface Fault {
  readonly name: string;
  /** Injects and repairs the fault. Returns its hits if the senders may not notice it. */
  readonly inject: (random: () => number) => Promise<number | undefined>;
}

const DOWN_MS = 1000;
const DROP_MS = 1500;
const PAUSE_MS = 1500;
/** How long a fault waits for a request to strike. */
const AIM_MS_MAX = 10_000;
const POLL_MS = 20;
/** About as long as a request takes. */
const REQUEST_MS = 400;

async function aim(isReady: () => boolean): Promise<void> {
  for (const until = Date.now() + AIM_MS_MAX; !isReady() && Date.now() < until;) await sleep(POLL_MS);
}

/** Waits for the aftermath of the previous fault to pass, such as a client's delay before it reconnects. */
async function calm(traffic: Traffic): Promise<void> {
  await aim(() => Date.now() - traffic.disturbedAt > PAUSE_MS);
}

/** `fronts` are the members at which the senders reach `members`. */
function processFaults(kind: string, members: readonly Member[], traffic: Traffic, fronts = members): Fault[] {
  const pick = async (random: () => number) => {
    const index = Math.floor(random() * members.length);
    await sleep(random() * REQUEST_MS);
    await aim(() => traffic.isBusy(fronts[index] as Member)); // an index of both lists
    return members[index] as Member;
  };
  const kill = async (random: () => number) => {
    const victim = await pick(random);
    await victim.kill();
    await sleep(DOWN_MS);
    return void (await victim.start());
  };
  const freeze = async (random: () => number) => {
    const victim = await pick(random);
    victim.signal("SIGSTOP");
    await sleep((0.6 + 1.4 * random()) * LEASE_MS);
    return void victim.signal("SIGCONT");
  };
  return [
    { name: `kill ${kind}`, inject: kill },
    { name: `freeze ${kind}`, inject: freeze },
  ];
}

function cut(what: string, links: readonly Link[]): Fault {
  const dropped = () => links.reduce((sum, link) => sum + link.dropped, 0);
  const inject = async () => {
    const before = dropped();
    for (const link of links) link.dropResponses();
    await sleep(DROP_MS);
    for (const link of links) link.cut();
    return dropped() - before;
  };
  return { name: `cut ${what}`, inject };
}

function storeFaults({ store }: Deployment, traffic: Traffic): Fault[] {
  const faults = store.faults.filter((fault) => fault !== "cut"); // the other faults include it
  const names: Partial<Record<string, string>> = { move: "move slots", lose: "lose commit responses" };
  return faults.map((fault) => ({
    name: names[fault] ?? `${fault} master`,
    async inject(random) {
      await store.settled(); // every master's replica has synced
      const [before, sent] = [traffic.disturbed, traffic.requests.length];
      // Few requests go to a moving lane, so the move stays half done until one has.
      const during = (lanes: readonly number[]) => {
        return fault === "move" && lanes.length > 0 ? aim(() => traffic.disturbed > before) : sleep(DOWN_MS);
      };
      await store.inject(fault, { random, during });
      // A planned failover should disturb nobody, so it counts the requests that were sent meanwhile.
      return fault === "failover" ? traffic.requests.length - sent : undefined;
    },
  }));
}

function otherFaults({ sidecars, services, workers, storeLinks, ledger }: Deployment, traffic: Traffic): Fault[] {
  const linksOf = (members: readonly Member[], port: "http" | "grpc") => members.map((member) => member[port]);
  return [
    ...processFaults("sidecar", sidecars, traffic),
    ...processFaults("service", services, traffic, sidecars),
    ...CLIENTS.flatMap((client) => processFaults(`${client} worker`, workers[client], traffic)),
    cut("sender to proxy", linksOf(sidecars, "http")),
    cut("proxy to service", linksOf(services, "http")),
    cut("worker to sidecar", linksOf(sidecars, "grpc")),
    cut("sidecar to store", storeLinks),
    cut("handler to PostgreSQL", [ledger.link]),
  ];
}

interface Schedule {
  readonly seed: number;
  readonly minutes: number;
  readonly log: (line: string) => void;
}

/**
 * Injects all faults in a random order, round after round. In every other round the store's faults overlap the others.
 * The remaining rounds inject one fault at a time, which shows what each one hits.
 */
export async function injectFaults(deployment: Deployment, traffic: Traffic, { seed, minutes, log }: Schedule) {
  const [random, until] = [seeded(seed), Date.now() + minutes * 60_000];
  const groups = [storeFaults(deployment, traffic), otherFaults(deployment, traffic)];
  const counts = new Map<string, FaultCount>(groups.flat().map(({ name }) => [name, { injected: 0, hits: 0 }]));
  const injectAll = async (faults: readonly Fault[], own: () => number, isAlone: boolean) => {
    for (const { name, inject } of shuffled(faults, own)) {
      if (Date.now() > until) return;
      if (isAlone) await calm(traffic);
      log(name);
      const before = traffic.disturbed;
      const hits = await inject(own);
      await sleep(PAUSE_MS);
      const count = counts.get(name) as FaultCount; // every fault has one
      count.injected++;
      if (isAlone) count.hits += hits ?? traffic.disturbed - before;
    }
  };
  for (let isAlone = false; Date.now() < until; isAlone = !isAlone) {
    const tracks = isAlone ? [groups.flat()] : groups;
    const ends = await Promise.allSettled(
      tracks.map((faults) => injectAll(faults, seeded(random() * 2 ** 32), isAlone)),
    );
    for (const end of ends) if (end.status === "rejected") throw end.reason;
  }
  return counts;
}
