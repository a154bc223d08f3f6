/** The tool for the AI SDK and the jobs for BullMQ and Celery, with the real libraries and their default timers. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, type TestContext, vi } from "vitest";
import { LIBRARIES_MS_MAX, runIn } from "../../clients/typescript/libraries.ts";
import { DAY } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { openClient } from "../../support/grpc.ts";
import { reserveAddress } from "../../support/ports.ts";
import { COMPILE_CACHE } from "../../support/program.ts";
import { freshFolder, startProcess } from "../../support/sidecar.ts";
import { page, ROOT } from "../followed.ts";
import { type Lab, openLab, RECIPES, type Recipe } from "./lab.ts";
import manifest from "./libraries/package.json" with { type: "json" };

/** A lease and BullMQ's lock must expire, on a machine that may be busy. */
const TEST_MS_MAX = 600_000;
/** Below the 10 s for which a duplicate waits by default. */
const SOFT_LIMIT = JSON.stringify({ soft_time_limit: 9 });

// The tests mostly wait for timers.
vi.setConfig({ maxConcurrency: 8, testTimeout: TEST_MS_MAX });

type Run = ReturnType<Lab["open"]>;

const folder = freshFolder();
let lab: Lab;
let address: string;
let orders = 0;

function startSidecar(store: string, env: Record<string, string> = {}) {
  return startProcess({ ONCEWARD_STORE: `embedded:${join(folder.path, store)}`, ...env });
}

/** Starts a sidecar whose clock a test can set ahead. */
async function startSidecarWithClock(store: string) {
  const CLOCK_FILE = join(folder.path, `${store}.clock`);
  function setAhead(ms: number): void {
    writeFileSync(`${CLOCK_FILE}.next`, String(ms));
    renameSync(`${CLOCK_FILE}.next`, CLOCK_FILE);
  }
  setAhead(0);
  const clock = JSON.stringify(join(import.meta.dirname, "../receiver/shared-clock.cjs"));
  const NODE_OPTIONS = `${COMPILE_CACHE.NODE_OPTIONS} --require=${clock}`;
  return { sidecar: (await startSidecar(store, { CLOCK_FILE, NODE_OPTIONS })).ready.listen, setAhead };
}

interface Setup {
  readonly sidecar?: string;
  readonly workerArgs?: readonly string[];
}

function start(recipe: Recipe, test: TestContext, { sidecar = address, workerArgs = [] }: Setup = {}) {
  const run = lab.open(recipe, `order-${++orders}`, sidecar);
  test.onTestFailed(() => console.error(run.output()));
  test.onTestFinished(run.close);
  run.startWorker(...workerArgs);
  return run;
}

const until = (check: () => boolean) => eventually(check, { timeout: TEST_MS_MAX / 2 });
const untilPaid = ({ order }: Run) => until(() => lab.provider.refundsOf(order).length > 0);
const failure = (text: string) => [{ error: expect.stringContaining(text) }];

/** Checks that the provider has paid once, and that each of `count` callers got that refund. */
function expectOneRefund({ order }: Run, endings: unknown, count = 1): void {
  const refunds = lab.provider.refundsOf(order);
  expect(refunds).toHaveLength(1);
  expect(endings).toEqual(Array(count).fill({ id: refunds[0]?.id }));
}

/** Starts an attempt that stays in progress. */
async function occupy(operation: string, key: string): Promise<void> {
  const client = openClient(address);
  await client.begin({ address: { namespace: "shop", operation, key }, leaseMs: TEST_MS_MAX });
  client.close();
}

beforeAll(async () => {
  lab = await openLab();
  address = (await startSidecar("shared")).ready.listen;
}, LIBRARIES_MS_MAX);

afterAll(async () => {
  await lab?.close();
  folder.remove();
});

describe.concurrent.for(RECIPES)("the recipe for %s", (recipe) => {
  it("pays once after its worker is killed", async (test) => {
    const run = start(recipe, test);
    lab.provider.hold(run.order);
    const first = run.call();
    await untilPaid(run);
    await until(() => run.tries().length > 0);
    process.kill(run.tries().at(-1)!, "SIGKILL");
    lab.provider.faults.delete(run.order);
    // Celery replaces its process, and a user asks an agent again.
    if (recipe === "BullMQ") run.startWorker();
    expectOneRefund(run, await (recipe === "the AI SDK" ? run.call() : first));
  });

  it("pays once after a timeout", async (test) => {
    const run = start(recipe, test);
    lab.provider.hold(run.order);
    // The provider never responds. BullMQ has no timeout for a job, so there only the request times out.
    const endings = run.call(1, ...{ "the AI SDK": ["1000"], BullMQ: [], Celery: [SOFT_LIMIT] }[recipe]);
    await untilPaid(run);
    lab.provider.faults.delete(run.order);
    expectOneRefund(run, await endings);
    expect(run.tries().length).toBeGreaterThan(1);
  });

  it("pays once after a lost response", async (test) => {
    const run = start(recipe, test);
    lab.provider.faults.set(run.order, { status: "disconnect" });
    const endings = run.call();
    await untilPaid(run);
    lab.provider.faults.delete(run.order);
    expectOneRefund(run, await endings);
    expect(run.tries().length).toBeGreaterThan(1);
  });

  it("pays once after the sidecar is down before the effect, and again during it", async (test) => {
    const env = { ONCEWARD_LISTEN: await reserveAddress() };
    const run = start(recipe, test, { sidecar: env.ONCEWARD_LISTEN });
    const release = lab.provider.hold(run.order);
    const endings = run.call();
    await until(() => run.tries().length > 4); // Celery's own limit is 3 retries, and BullMQ's is none
    expect(lab.provider.requestsFor(run.order)).toEqual([]);
    const sidecar = await startSidecar(run.order, env);
    await untilPaid(run);
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    release();
    await startSidecar(run.order, env);
    expectOneRefund(run, [...(await endings), ...(await run.call())], 2);
  });

  it("sends one request for a repeated call", async (test) => {
    const run = start(recipe, test);
    expectOneRefund(run, [...(await run.call()), ...(await run.call())], 2);
    expect(lab.provider.requestsFor(run.order)).toHaveLength(1);
  });

  it("sends one request for 20 concurrent calls", async (test) => {
    const run = start(recipe, test);
    const release = lab.provider.hold(run.order);
    const endings = run.call(20);
    await untilPaid(run);
    await until(() => run.tries().length >= 20);
    release();
    expectOneRefund(run, await endings, 20);
    expect(lab.provider.requestsFor(run.order)).toHaveLength(1);
  });
});

describe.concurrent.for([
  ["the AI SDK", "This was refused. Do not try again.", "Do not try again, with these or any other arguments"],
  ["BullMQ", "failed: alice/order-", "review: alice/order-"],
] as const)("the statuses in the recipe for %s", ([recipe, failed, review]) => {
  it("stops after a refusal", async (test) => {
    const run = start(recipe, test);
    lab.provider.faults.set(run.order, { pays: false, status: 402 });
    expect(await run.call()).toEqual(failure(failed));
    expect(lab.provider.requestsFor(run.order)).toHaveLength(1);
  });

  it("stops for a review if the provider does not list the refund", async (test) => {
    const run = start(recipe, test);
    lab.provider.faults.set(run.order, { pays: false, status: 500 });
    expect(await run.call()).toEqual(failure(review));
    expect(lab.provider.requestsFor(run.order)).toHaveLength(1);
  });
});

describe.concurrent("the tool for the AI SDK", () => {
  it("keeps an unknown outcome in the chat's history, although the app hides errors", async (test) => {
    const run = start("the AI SDK", test);
    lab.provider.faults.set(run.order, { status: "disconnect" });
    expect(await run.chat()).toContain("This may have happened. Call again in a minute with the same arguments.");
  });

  it("rejects another user's order", async () => {
    expect(await lab.open("the AI SDK", "foreign", address).call()).toEqual(failure("Invalid input"));
    expect(lab.provider.requestsFor("foreign")).toEqual([]);
  });
});

describe.concurrent("a BullMQ job", () => {
  const addedAgo = (ms: number, delay?: number) => JSON.stringify({ timestamp: Date.now() - ms, delay, attempts: 3 });

  it("does not wait behind jobs whose key is in progress", async (test) => {
    const run = start("BullMQ", test, { workerArgs: ["serial"] });
    await occupy("refund", `alice/${run.order}`);
    void run.call(8);
    await until(() => run.tries().length > 0);
    const started = performance.now();
    expectOneRefund(run, await run.call(1, "{}", `${run.order}-healthy`));
    // With the default wait, each of the 8 jobs would block the worker for 10 s.
    expect(performance.now() - started).toBeLessThan(60_000);
  });

  it("stops retrying at its deadline", async (test) => {
    const run = start("BullMQ", test);
    await occupy("refund", `alice/${run.order}`);
    expect(await run.call(1, addedAgo(25 * DAY - 30_000))).toEqual(failure("the deadline has passed"));
    expect(lab.provider.requestsFor(run.order)).toEqual([]);
  });

  it("runs on day 24, but not if it has waited for a worker until day 26", async (test) => {
    const run = start("BullMQ", test);
    expect(await run.call(1, addedAgo(26 * DAY))).toEqual(failure("the deadline has passed"));
    expect(lab.provider.requestsFor(run.order)).toEqual([]);
    expectOneRefund(run, await run.call(1, addedAgo(24 * DAY)));
  });

  it("runs and retries after a delay of 26 days", async (test) => {
    const run = start("BullMQ", test);
    lab.provider.faults.set(run.order, { status: "disconnect" });
    expectOneRefund(run, await run.call(1, addedAgo(26 * DAY, 26 * DAY)));
    expect(run.tries().length).toBeGreaterThan(1);
  });

  it("does not run 26 days after its delay has ended", async (test) => {
    const run = start("BullMQ", test);
    expect(await run.call(1, addedAgo(52 * DAY, 26 * DAY))).toEqual(failure("the deadline has passed"));
    expect(lab.provider.requestsFor(run.order)).toEqual([]);
  });

  it("still holds its key on day 400", async (test) => {
    const { sidecar, setAhead } = await startSidecarWithClock("hold");
    const run = start("BullMQ", test, { sidecar });
    lab.provider.faults.set(run.order, { pays: false, status: 500 });
    expect(await run.call()).toEqual(failure("review"));
    lab.provider.faults.delete(run.order);
    setAhead(400 * DAY);
    expect(await run.call()).toEqual(failure("review"));
    expect(lab.provider.requestsFor(run.order)).toHaveLength(1);
  });

  it("fails with plain once after a lost response, although it has paid", async (test) => {
    // With this lease, the attempts end first on a slow machine too.
    const sidecar = (await startSidecar("plain", { ONCEWARD_LEASE: "30m" })).ready.listen;
    const run = start("BullMQ", test, { sidecar, workerArgs: ["plain"] });
    lab.provider.faults.set(run.order, { status: "disconnect" });
    expect(await run.call(1, addedAgo(0))).toEqual(failure("its lease has not expired"));
    expect(lab.provider.refundsOf(run.order)).toHaveLength(1);
  });

  it("fails with plain once during an outage, although it never ran", async (test) => {
    const run = start("BullMQ", test, { sidecar: await reserveAddress(), workerArgs: ["plain"] });
    expect(await run.call(1, addedAgo(0))).toEqual(failure("the sidecar did not respond"));
    expect(lab.provider.requestsFor(run.order)).toEqual([]);
  });
});

describe.concurrent("a Celery task", () => {
  it("keeps retrying under a soft time limit while its key is in progress", async (test) => {
    const run = start("Celery", test);
    await occupy("charge", run.order);
    const ended = run.call(1, SOFT_LIMIT);
    expect(await Promise.race([ended, until(() => run.tries().length > 2)])).toBe(true);
  });

  it("runs after a countdown of 26 days", async (test) => {
    const run = start("Celery", test);
    expectOneRefund(run, await run.call(1, JSON.stringify({ countdown: 26 * 86_400 }), "26"));
  });

  it.for([
    ["retries inside its retry window", 22, { id: expect.any(String) }, 2],
    ["fails after its retry window instead of charging again", 24, { error: expect.stringContaining("UNRESOLVED") }, 1],
  ] as const)("%s", async ([, hours, ending, requests], test) => {
    const { sidecar, setAhead } = await startSidecarWithClock(`window-${hours}`);
    const run = start("Celery", test, { sidecar });
    const { promise, resolve: loseResponse } = Promise.withResolvers<void>();
    lab.provider.faults.set(run.order, { until: promise, status: "disconnect" });
    const endings = run.call();
    await untilPaid(run);
    lab.provider.faults.delete(run.order);
    setAhead((hours * DAY) / 24);
    loseResponse();
    expect(await endings).toEqual([ending]);
    expect(lab.provider.requestsFor(run.order)).toHaveLength(requests);
  });
});

it("has TypeScript that passes tsc", () => {
  expect(() => runIn(ROOT, "tsc", "-p", lab.path)).not.toThrow();
});

it("names the versions that are tested", () => {
  expect(page("docs/agents.md")).toContain(`AI SDK ${manifest.dependencies.ai}`);
  expect(page("docs/queues.md")).toContain(`BullMQ ${manifest.dependencies.bullmq}`);
});
