/** Worker pools that meet a stall or a restart. Every client runs these scenarios, against a real sidecar. */
import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Drive } from "../../clients/conformance/src/play.ts";
import { interposed } from "../support/interposed.ts";
import { RedisServer } from "../support/redis-server.ts";
import { openReference } from "../support/reference-store.ts";
import { freshFolder, serveStore, startReadyProcess } from "../support/sidecar.ts";

/** A stall is real time, because the clients' timeouts are. */
const STALL_MS = 2000;
/** The clients' backoff for reconnects and retries must not use up the rest of their 5 s timeout. */
const SLOW_RESTART_MS = 3000;
/** How much later the rest of the backlog is served, so that some workers continue while the others still wait. */
const BACKLOG_MS = 250;
/** More than a client's 1,000 unanswered Begins, so that some workers wait. */
const WORKERS = 1200;
/** A worker is a workflow. Its first step meets the stall, and its second one the backlog. */
const STEPS = ["first", "second"];

/** A driver in a process of its own, which a scenario can stop and continue. */
export interface DriverProcess {
  readonly drive: Drive;
  signal(name: NodeJS.Signals): void;
}

/** Starts a driver that plays one scenario. */
export function commandDriver(program: string, ...args: readonly string[]): DriverProcess {
  let signal: DriverProcess["signal"] = () => {};
  return {
    drive(address, calls) {
      const env = { ...process.env, ONCEWARD_ADDRESS: address };
      const child = spawn(program, args, { env, stdio: ["pipe", "pipe", "inherit"] });
      signal = (name) => child.kill(name);
      onTestFinished(() => void child.kill("SIGKILL"));
      child.stdin.end(calls);
      return text(child.stdout);
    },
    signal: (name) => signal(name),
  };
}

async function expectPoolToFinish(driver: DriverProcess, address: string, workers: number, repeatable?: true) {
  const steps = STEPS.map((name) => ({ name, effect: { returns: name } }));
  const calls = Array.from({ length: workers }, (_, n) => ({
    workflow: { name: "job", key: `worker-${n}`, repeatable, steps },
  }));
  const results: { returns?: string[]; outcome?: string; effect_runs: number }[] = JSON.parse(
    await driver.drive(address, JSON.stringify(calls)),
  );
  const groups = Map.groupBy(results, (result) => `${result.returns ?? result.outcome}: ${result.effect_runs} runs`);
  const counts = Object.fromEntries(groups.entries().map(([result, group]) => [result, group.length]));
  expect(counts).toEqual({ [`${STEPS}: ${STEPS.length} runs`]: workers });
}

interface Stage {
  readonly driver: DriverProcess;
  /** Lets the store serve the first batch of Begins. */
  openGate(): void;
  stopSidecar(): Promise<void>;
  startSidecar(): Promise<void>;
}

/** Calls `disturb` at the first Begin. The store holds all Begins until that has ended. */
async function play(driver: DriverProcess, workers: number, disturb: (stage: Stage) => Promise<unknown>) {
  const reached = Promise.withResolvers<void>();
  const gate = Promise.withResolvers<void>();
  const backlog = Promise.withResolvers<void>();
  let batches = 0;
  const store = interposed((await openReference()).store, async (call) => {
    if (call !== "begin" && call !== "beginMany") return;
    reached.resolve();
    await (++batches === 1 ? gate : backlog).promise;
  });
  const folder = freshFolder();
  const listen = `unix:${folder.path}/sidecar.sock`;
  let sidecar = await serveStore(store, { listen });
  onTestFinished(async () => {
    await sidecar.stop();
    folder.remove();
  });
  const stage: Stage = {
    driver,
    openGate: gate.resolve,
    stopSidecar: () => sidecar.stop(),
    async startSidecar() {
      sidecar = await serveStore(store, { listen });
    },
  };
  const disturbed = reached.promise.then(async () => {
    await disturb(stage);
    gate.resolve();
    await sleep(BACKLOG_MS);
    backlog.resolve();
  });
  await Promise.all([expectPoolToFinish(driver, listen, workers), disturbed]);
}

export function stallCases(driver: () => DriverProcess): void {
  describe("no call fails, and each effect runs once,", () => {
    it.each([800, 2000])("if the store stalls under %i workers", (workers) =>
      play(driver(), workers, () => sleep(STALL_MS)),
    );

    // The sidecar runs in this thread.
    it("if the sidecar stalls", () =>
      play(driver(), WORKERS, async () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS)));

    it("if the caller stalls", () =>
      play(driver(), WORKERS, async (stage) => {
        stage.driver.signal("SIGSTOP");
        stage.openGate();
        await sleep(STALL_MS);
        stage.driver.signal("SIGCONT");
      }));

    it.each([
      [STALL_MS, WORKERS],
      [SLOW_RESTART_MS, 50],
    ])("if the sidecar restarts in %i ms under %i workers", (restartMs, workers) =>
      play(driver(), workers, async (stage) => {
        await Promise.all([stage.stopSidecar(), sleep(restartMs)]);
        await stage.startSidecar();
      }),
    );

    it("if the store hangs under fail_open", async () => {
      const redis = await RedisServer.start();
      onTestFinished(() => {
        redis.letGo();
        return redis.remove();
      });
      const env = { ONCEWARD_STORE: redis.url(), ONCEWARD_REDIS_COMMAND_TIMEOUT: "1s", ONCEWARD_FAIL_OPEN: "true" };
      const sidecar = await startReadyProcess(env);
      onTestFinished(async () => {
        sidecar.signal("SIGKILL");
        await sidecar.exited;
      });
      redis.hold();
      await expectPoolToFinish(driver(), sidecar.ready.listen, WORKERS, true);
    });
  });
}
