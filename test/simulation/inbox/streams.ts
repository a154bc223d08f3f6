/**
 * Short streams in every order, with duplicates and restarted counters, a target that hangs and fails, and `kill -9`.
 * Every event must have arrived or be listed, and once the target heals, all streams must drain.
 */
import { writeFileSync } from "node:fs";
import * as fc from "fast-check";
import type { TestContext } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { openReceiver, QUICK } from "../../proxy/inbox/lab.ts";
import { allPages } from "../../service/inbox/lab.ts";
import { eventually } from "../../support/eventually.ts";
import { untilReady } from "../../support/ready.ts";
import { freshFolder, startProcess } from "../../support/sidecar.ts";

const ORDERS = ["arrival", "next", "newer"] as const;
/** Few attempts, so that there are dead letters to redrive. */
const TARGET = { ...QUICK, sign: "none", max_attempts: 3, concurrency: 512, timeout: "10m" };
const TO_SHOP = { target: "shop", reason: "test" };
/** A crash delays its streams by a lease of 10 s. */
const DRAIN_MS_MAX = 180_000;

export interface Event {
  readonly topic: (typeof ORDERS)[number];
  readonly stream: string;
  readonly id: string;
  readonly sequence: number;
}

/** A target, and a function that starts a sidecar with a topic for each order. Without a store it is embedded. */
export async function openSite(context: TestContext, store?: string) {
  const folder = freshFolder();
  context.onTestFinished(folder.remove);
  const target = await openReceiver(context);
  const topics = ORDERS.map((order) => ({ name: order, namespace: "default", order, targets: ["shop"] }));
  const targets = { shop: { url: target.url, ...TARGET } };
  const env = { ONCEWARD_CONFIG: `${folder.path}/settings.yaml`, ONCEWARD_STORE: store ?? `embedded:${folder.path}/s` };
  writeFileSync(env.ONCEWARD_CONFIG, JSON.stringify({ topics, targets }));

  async function start(main: string, settings = {}) {
    const sidecar = await startProcess({ ...env, ...settings }, [process.execPath, main, "serve"]);
    const client = openOnceward({ address: sidecar.ready.listen, timeoutMs: 60_000 });
    const kill = async () => {
      client.close();
      sidecar.signal("SIGKILL");
      await sidecar.exited;
    };
    context.onTestFinished(kill);
    await untilReady(sidecar.ready.ops);
    return {
      client,
      kill,
      enqueue({ topic, stream, id, sequence }: Event) {
        const place = { stream, ...(topic !== "arrival" && { sequence: String(sequence) }) };
        return client.call("InboxService/Enqueue", { topic, key: id, body: Buffer.from(`{"id":"${id}"}`), ...place });
      },
      redrive: () => Promise.all(ORDERS.map((source) => client.call("InboxService/Redrive", { source, ...TO_SHOP }))),
      /** The keys that an operator finds in this state. */
      async listed(state: "STATE_UNSPECIFIED" | "STALE") {
        const read = (source: string) =>
          allPages((pageToken) =>
            client.call("InboxService/ListDeliveries", { source, target: "shop", state, pageToken }),
          );
        const deliveries = (await Promise.all(ORDERS.map(read))).flat().flatMap((page) => page.deliveries);
        return deliveries.filter(({ run }) => run === "").map(({ key }) => key);
      },
      async backlog() {
        const { queues } = await client.call("InboxService/ListQueues", {});
        return queues.reduce(
          (sum, { waiting, parked, dead }) => sum + Number(waiting) + Number(parked) + Number(dead),
          0,
        );
      },
    };
  }
  return { target, start };
}

/** Every number from 1, some of them twice, in any order of arrival. */
const SEQUENCES = fc.integer({ min: 2, max: 4 }).chain((count) => {
  const all = Array.from({ length: count }, (_, n) => n + 1);
  return fc.subarray(all).chain((twice) => {
    const numbers = [...all, ...twice];
    return fc.shuffledSubarray(numbers, { minLength: numbers.length });
  });
});
/** In some streams, the counter then restarts. */
const RESTART = fc.constantFrom([], [], [1], [1, 2, 3]);
const FATE = fc.constantFrom("accepts", "accepts", "fails", "hangs");

export interface Round {
  readonly seed: number;
  readonly streams: number;
  readonly kills: number;
  readonly store: string | undefined;
  /** The program of each sidecar. They are killed in turn. */
  readonly programs: readonly string[];
}

/** Returns a line for each stream that did not get what its order promises. */
export async function runRound(context: TestContext, { seed, streams, kills, store, programs }: Round) {
  const samples = await fc.sample(fc.tuple(SEQUENCES, RESTART), { seed, numRuns: streams });
  const plans = samples.map((sequences, n) => {
    const common = { topic: ORDERS[n % ORDERS.length]!, stream: `s${n}` };
    return sequences.flat().map((sequence, index): Event => ({ ...common, id: `s${n}-${index}`, sequence }));
  });
  const events = new Map(plans.flat().map((event) => [event.id, event]));
  const fates = await fc.sample(FATE, { seed, numRuns: 1000 });
  const { target, start } = await openSite(context, store);
  const accepted: Event[] = [];
  let isHealed = false;
  target.respond = ({ id, headers }) => {
    const fate = isHealed ? "accepts" : fates[target.received.length % fates.length];
    if (fate === "accepts" && headers["onceward-replay"] === undefined) accepted.push(events.get(id)!);
    return { accepts: 200, fails: 503, hangs: undefined }[fate!];
  };

  const sidecars = await Promise.all(programs.map(start));
  // The sender repeats one event of each stream.
  const unsent = plans.map((plan, n) => plan.toSpliced((n % plan.length) + 2, 0, plan[n % plan.length]!));
  const sendNext = (turn: number) =>
    Promise.all(unsent.flatMap((plan) => plan.splice(0, 1)).map(sidecars[turn]!.enqueue));
  for (let kill = 0; kill < kills; kill++) {
    const turn = kill % programs.length;
    // The later events arrive while earlier ones hang.
    for (let wave = 0; wave < Math.ceil(6 / kills); wave++) await sendNext(turn);
    await eventually(() => target.received.length >= streams / 2);
    await sidecars[turn]!.kill();
    const restarted = await start(programs[turn]!);
    sidecars[turn] = restarted;
    await restarted.redrive();
    const replay = { source: ORDERS[(kill + 1) % ORDERS.length]!, run: `run-${kill}`, ...TO_SHOP };
    await restarted.client.call("InboxService/Replay", replay);
  }
  while (unsent.flat().length > 0) await sendNext(0);

  const { redrive, backlog, listed } = sidecars.at(-1)!;
  const unaccounted = async () => {
    const known = [...(await listed("STATE_UNSPECIFIED")), ...(await listed("STALE")), ...accepted.map(({ id }) => id)];
    return [...events.keys()].filter((id) => !known.includes(id));
  };
  // An event can move between two lists while they are read.
  await context.expect.poll(unaccounted).toEqual([]);

  isHealed = true;
  target.server.closeAllConnections();
  const isDrained = async () => (await redrive()) && (await backlog()) === 0;
  const faults = await eventually(isDrained, { timeout: DRAIN_MS_MAX, interval: 500 }).then(
    (): string[] => [],
    async () => [`${await backlog()} events are still queued`],
  );
  faults.push(...(await unaccounted()).map((id) => `${id} has vanished`));
  if ((await listed("STALE")).length === 0) faults.push("no event is listed as stale");
  for (const plan of plans) {
    const got = accepted.filter(({ stream }) => stream === plan[0]?.stream);
    if (!isComplete(plan, got)) faults.push(`${plan[0]?.topic}: sent ${describe(plan)}, accepted ${describe(got)}`);
  }
  return faults;
}

const describe = (events: readonly Event[]): string => events.map(({ id, sequence }) => `${id}@${sequence}`).join(" ");

function isComplete(plan: readonly Event[], got: readonly Event[]): boolean {
  if (plan[0]?.topic === "arrival") return plan.every((event) => got.includes(event));
  const highest = Math.max(...plan.map(({ sequence }) => sequence));
  const numbers = got.map(({ sequence }) => sequence);
  if (plan[0]?.topic === "newer") return numbers.at(-1) === highest;
  return new Set(numbers).size === highest && numbers.every((number, n) => number >= (numbers[n - 1] ?? 0));
}
