/** The faults that a payment endpoint must survive in every framework. README.md specifies the application. */

import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { freshFolder, startProcess } from "../../support/sidecar.ts";
import { type App, type AppCommand, startApp } from "./app.ts";
import { type Callbacks, type Step, startCallbacks } from "./callbacks.ts";
import { type Ledger, startLedger } from "./ledger.ts";
import { Payment } from "./payment.ts";

const CONTROL = "/control";
const PATHS = ["/payments", "/nested", CONTROL];
const PREPARE_MS_MAX = 900_000;
const TEST_MS_MAX = 300_000;
/** Time for a request or a disconnect to reach the application. A slower machine weakens the fault, but passes. */
const ARRIVAL_MS = 300;

interface Lab {
  app: App;
  readonly command: AppCommand;
  readonly ledger: Ledger;
  readonly callbacks: Callbacks;
}

/** Sends the first request and resolves when it is paused at the step. */
async function sendUntil(step: Step, { app, callbacks }: Lab, payment: Payment, signal?: AbortSignal) {
  const reached = callbacks.pauseAt(step, payment.ref);
  const response = payment.send(app, signal);
  const resume = await Promise.race([reached, response]);
  if (typeof resume === "boolean") throw new Error(`${step} was not reached`, { cause: payment.failure(app) });
  return { resume, response };
}

const errorAt = (step: Step) => async (lab: Lab, payment: Payment) => {
  const { resume, response } = await sendUntil(step, lab, payment);
  resume(500);
  expect(await response).toBe(false);
};

async function failingCommit({ app, ledger }: Lab, payment: Payment) {
  await ledger.setCommitFault(payment.ref, "fail");
  await payment.send(app);
  expect(await ledger.ids(payment.ref)).toEqual([]);
  await ledger.clearCommitFault(payment.ref);
}

async function disconnect(lab: Lab, payment: Payment) {
  const connection = new AbortController();
  const { resume } = await sendUntil("after-write", lab, payment, connection.signal);
  connection.abort();
  await sleep(ARRIVAL_MS);
  resume(200);
}

async function duplicates(lab: Lab, payment: Payment) {
  const reached = lab.callbacks.pauseAt("after-write", payment.ref);
  void reached.then((resume) => setTimeout(resume, ARRIVAL_MS, 200));
  await Promise.all(Array.from({ length: 16 }, () => payment.retry(lab.app)));
}

/** One SIGKILL hits payments before their COMMIT, and payments whose COMMIT the database has already received. */
async function crash(lab: Lab) {
  const { ledger } = lab;
  const before = PATHS.map((path) => new Payment(path, "killed before commit"));
  const after = PATHS.map((path) => new Payment(path, "killed after commit"));
  for (const payment of before) await sendUntil("after-write", lab, payment);
  for (const { ref } of after) await ledger.setCommitFault(ref, "wait");
  const responses = after.map((payment) => payment.send(lab.app));
  await eventually(async () => (await ledger.waitingCommits()) === after.length);
  await lab.app.kill();
  await Promise.all([ledger.releaseCommits(), ...responses]);
  for (const { ref } of after) await eventually(async () => (await ledger.ids(ref)).length === 1);
  for (const { ref } of before) expect(await ledger.ids(ref)).toEqual([]);
  lab.app = await startApp(lab.command);
  const guarded = before.filter(({ path }) => path !== CONTROL);
  await Promise.all([...guarded, ...after].map((payment) => retryAndCheck(lab, payment)));
}

/** With onceward there is one row, and every receipt names it. The control must have paid more than once. */
async function retryAndCheck({ app, ledger }: Lab, payment: Payment) {
  await payment.retry(app);
  if (payment.path === CONTROL) {
    expect((await ledger.ids(payment.ref)).length, `rows of ${payment.ref}`).toBeGreaterThan(1);
    return;
  }
  await payment.retry(app); // The replay must return the same receipt.
  const rows = await ledger.ids(payment.ref);
  expect(rows, `rows of ${payment.ref}`).toHaveLength(1);
  expect([...payment.receipts], `receipts of ${payment.ref}`).toEqual(rows);
}

const GUARDED = PATHS.filter((path) => path !== CONTROL);
/** The control runs only where the first request is certain to commit. */
const FAULTS = [
  { name: "an error before the write", inject: errorAt("before-write"), paths: GUARDED },
  { name: "an error after the write", inject: errorAt("after-write"), paths: GUARDED },
  { name: "an error after once returned", inject: errorAt("after-once"), paths: PATHS },
  { name: "a failing commit", inject: failingCommit, paths: GUARDED },
  { name: "a client that disconnects", inject: disconnect, paths: GUARDED },
].flatMap(({ name, inject, paths }) => paths.map((path) => [path, name, inject] as const));

async function openLab(app: AppCommand, closing: (() => unknown)[]): Promise<Lab> {
  const folder = freshFolder();
  const ledger = await startLedger();
  const callbacks = await startCallbacks(ledger);
  closing.push(folder.remove, ledger.stop, callbacks.stop);
  const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}`, ONCEWARD_LEASE: "6s" });
  closing.push(() => {
    sidecar.signal("SIGKILL");
    return sidecar.exited;
  });
  const env = { ...app.env, ...ledger.env, ONCEWARD_ADDRESS: sidecar.ready.listen, MATRIX_URL: callbacks.url };
  const command = { ...app, env };
  const lab = { app: await startApp(command), command, ledger, callbacks };
  closing.push(() => lab.app.kill());
  return lab;
}

interface MatrixOptions {
  readonly skip?: boolean;
  prepare(): Promise<AppCommand>;
  /** Defines further tests on the same application. */
  more?(lab: () => Lab): void;
}

export function faultMatrix(stack: string, options: MatrixOptions): void {
  describe.skipIf(options.skip)(`${stack} pays once, and its control twice`, { timeout: TEST_MS_MAX }, () => {
    const closing: (() => unknown)[] = [];
    let lab: Lab;
    beforeAll(async () => {
      lab = await openLab(await options.prepare(), closing);
    }, PREPARE_MS_MAX);
    afterAll(async () => {
      for (const close of closing.reverse()) await close();
    });

    it.each(PATHS)("%s: 16 concurrent duplicates", async (path) => {
      const payment = new Payment(path, "duplicates");
      await duplicates(lab, payment);
      await retryAndCheck(lab, payment);
    });

    it.concurrent("/provider: a request that lands after its timeout", async () => {
      const payment = new Payment("/provider", "late");
      expect(await payment.send(lab.app)).toBe(false);
      await payment.retry(lab.app);
      expect([...payment.receipts]).toEqual([await lab.callbacks.lateCharges.get(payment.ref)]);
      await retryAndCheck(lab, payment);
    });

    it.concurrent.each(FAULTS)("%s: %s", async (path, name, inject) => {
      const payment = new Payment(path, name);
      await inject(lab, payment);
      await retryAndCheck(lab, payment);
    });

    options.more?.(() => lab);

    it("SIGKILL before and after the commit", () => crash(lab));
  });
}
