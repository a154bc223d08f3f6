/** Runs two replicas of a checkout through every scenario. It knows only the example's contract. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { ROOT } from "../../scripts/support/run.ts";
import { reservePort } from "../support/ports.ts";
import { toolEnvironment } from "../support/tools.ts";
import { checkOrder, checkStock, type OrderRow } from "./checks.ts";
import { placeOrders, repeatOrders, sendInvalidOrders } from "./customers.ts";
import { startProviders } from "./faults.ts";
import { checkNewStatus } from "./new-status.ts";
import { LEASE_MS, Operator, TIMEOUT_MS } from "./operator.ts";
import { Replica } from "./replica.ts";
import { CALM, planStories, type Story } from "./scenarios.ts";
import { startShopDatabase, startSidecar } from "./services.ts";

export interface TrialOptions {
  /** It has the `start` script, and its parent has `schema.sql`. */
  readonly folder: string;
  readonly orders: number;
  readonly seed: number;
  /** The trial fails when nothing has changed for this long, not counting the time in which a replica starts. */
  readonly patienceMs: number;
  /** The folder for the replicas' output. */
  readonly logs: string;
  readonly report: (line: string) => void;
  readonly signal: AbortSignal;
}

const ROUND_MS = 500;
/** The sweep postpones an order by its age, so the trial shortens every wait. */
const HURRY = `UPDATE orders SET due_at = now() + interval '1 second'
  WHERE id IN (SELECT id FROM orders WHERE due_at > now() + interval '1 second' FOR UPDATE SKIP LOCKED)`;

type System = Awaited<ReturnType<typeof startSystem>>;

async function startSystem(cleanup: AsyncDisposableStack, options: TrialOptions) {
  const { folder, logs, report } = options;
  const ending = new AbortController();
  const signal = AbortSignal.any([options.signal, ending.signal]);
  const onFailure = (error: unknown) => ending.abort(error);
  const stories = planStories(options.orders, options.seed);
  const replicas: Replica[] = [];

  report("Starting PostgreSQL, a sidecar, and stand-ins for Stripe and the mail API");
  const database = await startShopDatabase(cleanup, join(folder, "../schema.sql"));
  const sidecar = await startSidecar(cleanup, { ONCEWARD_LEASE: `${LEASE_MS}ms`, ONCEWARD_BACKOFF_CAP: "1s" });
  const providers = await startProviders(cleanup, { stories, replicas, database, sidecar, report, onFailure });
  const onceward = openOnceward({ address: sidecar.address });
  cleanup.defer(() => onceward.close());

  report(`Starting two replicas of ${folder}. The first start builds it, which can take a few minutes`);
  const inherited = Object.entries(toolEnvironment()).filter(([name]) => !name.startsWith("ONCEWARD_"));
  for (const index of [0, 1]) {
    const env = {
      ...Object.fromEntries(inherited),
      ...providers.envOf(index),
      ONCEWARD_REPO: process.env.ONCEWARD_REPO ?? ROOT,
      ONCEWARD_ADDRESS: sidecar.address,
      DATABASE_URL: database.unusualUrl,
      TIMEOUT_MS: String(TIMEOUT_MS),
    };
    const log = join(logs, `replica-${index}.log`);
    const replica = new Replica({ start: join(folder, "start"), port: await reservePort(), env, log, onFailure });
    cleanup.defer(() => replica.stop());
    replicas.push(replica);
    signal.throwIfAborted();
    signal.addEventListener("abort", () => void replica.stop()); // also during a build
    await replica.start();
  }
  cleanup.defer(() => ending.abort());
  const operator = new Operator(onceward, providers.crashes, database);
  return { stories, replicas, pool: database.pool, providers, onceward, operator, signal, onFailure };
}

async function readOrders({ pool, stories: all }: System, stories = all) {
  const { rows } = await pool.query<OrderRow>("SELECT * FROM orders");
  const rowOf = new Map(rows.map((row) => [row.customer, row]));
  const about = ({ customer, scenario }: Story, what: string) => `${customer} (${scenario.name}) ${what}`;
  const orders = stories.map((story) => ({ story, row: rowOf.get(story.customer) }));
  return {
    rows,
    storyOf: (id: string) => orders.find(({ row }) => row?.id === id)?.story,
    violations: orders.flatMap(({ story, row }) => (row ? checkOrder(story, row) : []).map((one) => about(story, one))),
    unfinished: orders
      .filter(({ row }) => row?.due_at !== null)
      .map(({ story, row }) => about(story, row ? `is unfinished, and ${row.status}` : "was not saved")),
  };
}

/** Returns when these orders have finished, or with the first violations. */
async function watchOrders(system: System, stories: Story[], { patienceMs, report }: TrialOptions): Promise<string[]> {
  const { replicas, pool, providers, onceward, operator, signal } = system;
  let last = { state: "", atMs: 0, finished: 0 };
  for (; ; await sleep(ROUND_MS)) {
    signal.throwIfAborted();
    const { rows, storyOf, violations, unfinished } = await readOrders(system, stories);
    if (violations.length > 0) return violations;
    const draining = replicas.filter(({ isServing, isStarting }) => !isServing && !isStarting);
    if (unfinished.length === 0 && draining.length === 0) return [];

    const finished = rows.filter((row) => row.due_at === null).length;
    if (finished !== last.finished) report(`${finished} of ${system.stories.length} orders have finished`);
    const state = `${rows.length} ${unfinished}`;
    if (state !== last.state || replicas.some(({ isStarting }) => isStarting))
      last = { state, atMs: Date.now(), finished };
    const mailFault = providers.mailOutage.fault();
    if (Date.now() - last.atMs > patienceMs) {
      const outage = mailFault ? [`no receipt is retried while the mail host ${mailFault}`] : [];
      return [...unfinished, ...outage, ...draining.map(() => "a replica did not exit after SIGTERM")];
    }

    try {
      // The operator waits for the mail API, or it would excuse a receipt that was held after a connect timeout.
      await (mailFault ? providers.mailOutage.advance(onceward) : operator.work(storyOf));
    } catch (error) {
      report(`The operator will retry: ${error}`);
    }
    await pool.query(HURRY);
  }
}

async function checkEnd(system: System, urls: readonly string[], within: () => AbortSignal): Promise<string[]> {
  const { stories, pool } = system;
  for (const story of stories) story.responses.length = 0;
  await repeatOrders(urls, stories, within());
  const invalid = await sendInvalidOrders(urls, stories[0]!, within());
  const { rows, violations } = await readOrders(system);
  const uninformed = stories.filter(({ responses: [last] }) => last === undefined || last.status === "pending");
  return [
    ...violations,
    ...invalid,
    ...uninformed.map(({ customer }) => `${customer} did not get the order's final status`),
    ...(rows.length === stories.length ? [] : [`${stories.length} customers have ${rows.length} orders`]),
    ...checkStock(rows, (await pool.query("SELECT sku, stock FROM products")).rows),
  ];
}

async function summarize(system: System): Promise<string[]> {
  const { stories, providers, operator } = system;
  const { rows } = await readOrders(system);
  const orders = (status: string) => rows.filter((row) => row.status === status).length;
  const total = (count: (story: Story) => number) => stories.reduce((sum, story) => sum + count(story), 0);
  const statuses = ["paid", "declined", "sold_out", "pending"].map((status) => `${orders(status)} ${status}`);
  const doubled = total(({ mailsSent }) => Number(mailsSent > 1));
  const incidents = [...providers.incidents].map(([incident, count]) => `${incident} (${count})`);
  return [
    `Incidents: ${incidents.sort().join(", ")}`,
    `Orders:    ${statuses.join(", ")}`,
    `Charges:   ${total(({ payments }) => payments.length)}`,
    `Mails:     ${total(({ mailsSent }) => mailsSent)} sent, ${doubled} of them twice`,
    `Operator:  ${operator.resolved.charge} replayed 500s, ${operator.resolved.receipt} mails with an unknown outcome`,
  ];
}

export async function runTrial(options: TrialOptions): Promise<{ summary: string[]; violations: string[] }> {
  await using cleanup = new AsyncDisposableStack();
  const system = await startSystem(cleanup, options);
  const urls = system.replicas.map(({ url }) => url);
  const within = () => AbortSignal.any([system.signal, AbortSignal.timeout(options.patienceMs)]);
  const place = async (batches: Story[][]) => {
    for (const batch of batches) await placeOrders(urls, batch, system.signal);
  };
  const play = async (...batches: Story[][]) => {
    const placing = place(batches).catch(system.onFailure);
    const violations = await watchOrders(system, batches.flat(), options);
    if (violations.length > 0) return violations;
    await placing;
    return (await readOrders(system)).violations;
  };
  const firstCalm = -CALM.length - 1;
  let violations = await play(system.stories.slice(0, firstCalm));
  // No crash can excuse a mail that the remaining orders hold. The last one is the graceful deploy.
  system.providers.crashes.length = 0;
  const calm = system.stories.slice(firstCalm, -1).map((story) => [story]);
  if (violations.length === 0) violations = await play(...calm);
  if (violations.length === 0) violations = await play(system.stories.slice(-1));
  if (violations.length === 0) violations = await checkEnd(system, urls, within);
  const summary = await summarize(system);
  if (violations.length === 0) violations = await checkNewStatus(system, urls, within);
  system.signal.throwIfAborted();
  return { summary, violations };
}
