/** The service under test: starts, kills and calls it, and owns the relays to its dependencies. */
import { randomUUID } from "node:crypto";
import { monotonicMs } from "../base/clock.ts";
import { sleep } from "../base/wait.ts";
import { type DrillPlan, HarnessError } from "./plan.ts";
import { countEffects, readState } from "./probes.ts";
import { ProcessTree } from "./process-tree.ts";
import { Relays, whyUnreachable } from "./relay.ts";
import { type Copy, type Received, sendCopy } from "./request.ts";

export interface Reply extends Received {
  /** Its status means success. */
  readonly isAcknowledged: boolean;
}

const POLL_MS = 25;
/** What a form gets after a successful POST. */
const REDIRECTS: readonly number[] = [302, 303];
const WARM_UP_REQUESTS = 8;

export class Harness {
  readonly plan: DrillPlan;
  readonly relays = new Relays();
  /** Remarks for the report. */
  readonly notes = new Set<string>();
  /** Reports what the drill is doing. */
  readonly progress: (text: string) => void;
  readonly #signal: AbortSignal;
  readonly #successStatuses: Set<number>;
  #hasSucceeded = false;
  #service: ProcessTree | undefined;

  /** After `signal` is aborted, every method but `kill` and `close` rejects with its reason. */
  constructor(plan: DrillPlan, signal: AbortSignal, progress: (text: string) => void) {
    this.plan = plan;
    this.#signal = signal;
    this.#successStatuses = new Set(plan.successStatuses);
    this.progress = progress;
  }

  async open(): Promise<void> {
    const { dependencies, start, timeoutMs } = this.plan;
    for (const dependency of dependencies) {
      const reason = await whyUnreachable(dependency, timeoutMs, this.#signal);
      if (reason !== undefined) {
        const where = `${dependency.name} at ${dependency.host}:${dependency.port}`;
        throw new HarnessError(`cannot connect to ${where} (${reason}): start it, or correct --dependency`);
      }
      await this.relays.open(dependency);
    }
    if (start === undefined) return;
    if (await this.#isListening()) {
      throw new HarnessError(`another process already listens on ${this.#address}: stop it, or leave out --start`);
    }
    await this.#start(start);
  }

  /** A redirect counts as success only if the service's first successful request got it. */
  async send(copy: Copy): Promise<Reply> {
    const reply = await sendCopy(this.plan.request, copy, copy.timeoutMs ?? this.plan.timeoutMs, this.#signal);
    this.#signal.throwIfAborted();
    const { status = 0 } = reply;
    if (!this.#hasSucceeded && REDIRECTS.includes(status)) this.#successStatuses.add(status);
    const isAcknowledged = (status >= 200 && status < 300) || this.#successStatuses.has(status);
    this.#hasSucceeded ||= isAcknowledged;
    return { ...reply, isAcknowledged };
  }

  count(key: string): Promise<number> {
    return countEffects(this.plan, key, this.#signal);
  }

  state(key: string): Promise<string> {
    return readState(this.plan, key, this.#signal);
  }

  /** Waits until `ms` have passed or `early` is aborted. */
  async pause(ms: number, early?: AbortSignal): Promise<void> {
    await sleep(ms, early === undefined ? this.#signal : AbortSignal.any([this.#signal, early]));
    this.#signal.throwIfAborted();
  }

  /** Sends SIGKILL to the service immediately. {@link restart} waits for the result. */
  kill(): void {
    this.#service?.kill().catch(() => {});
  }

  /** Kills the service that the drill has started, and checks that it is gone. */
  async stop(): Promise<void> {
    if (this.#service === undefined) return;
    await this.#service.kill();
    if (await this.#isListening()) {
      throw new HarnessError(
        `${this.#address} still accepts connections after the --start command was killed`,
        "the command must run the service itself, not through a container daemon or service manager; stop it manually",
      );
    }
  }

  /** Resolves when the new process has served a request. */
  async restart(): Promise<void> {
    await this.stop();
    await this.#start(this.plan.start ?? "");
    const reply = await this.warmUp(this.plan.startTimeoutMs);
    if (!reply.isAcknowledged) throw this.failure(`after a restart, a request with a new key gets ${reply.text}`);
  }

  /** Restarts a service that has exited, as a supervisor would. */
  async ensureRunning(): Promise<void> {
    if (await this.#isListening()) return;
    if (this.#service === undefined) throw new HarnessError(`the service has stopped listening on ${this.#address}`);
    this.notes.add("The service exited although the drill had not killed it, and was restarted.");
    await this.restart();
  }

  /**
   * Sends requests with new keys until one is acknowledged or `ms` have passed, and returns the last reply. The service
   * then has its connections open, so their handshakes do not shift the steps.
   */
  async warmUp(ms: number): Promise<Reply> {
    const deadline = monotonicMs() + ms;
    for (;;) {
      const reply = await this.send({ key: randomUUID() });
      if (reply.isAcknowledged || monotonicMs() >= deadline || !(await this.#isListening())) return reply;
      await this.pause(4 * POLL_MS);
    }
  }

  /** Sends concurrent requests with new keys, so that every worker of the service connects to its dependencies. */
  async warmUpWorkers(): Promise<void> {
    await Promise.all(Array.from({ length: WARM_UP_REQUESTS }, () => this.send({ key: randomUUID() })));
  }

  /** An error that ends with the service's last output. */
  failure(...lines: readonly string[]): HarnessError {
    const output = this.#service?.lastLines() ?? [];
    return new HarnessError(...lines, ...(output.length > 0 ? ["the service's last output:", ...output] : []));
  }

  async close(): Promise<void> {
    try {
      await this.#service?.kill();
    } finally {
      this.relays.close();
    }
  }

  get #address(): string {
    return `${this.plan.service.host}:${this.plan.service.port}`;
  }

  async #isListening(): Promise<boolean> {
    const reason = await whyUnreachable(this.plan.service, this.plan.timeoutMs, this.#signal);
    this.#signal.throwIfAborted();
    return reason === undefined;
  }

  async #start(command: string): Promise<void> {
    const service = new ProcessTree(command, { ...this.plan.env, ...this.relays.env });
    this.#service = service;
    const deadline = monotonicMs() + this.plan.startTimeoutMs;
    let status: number | string | undefined;
    void service.exited.then((ended) => {
      status = ended;
    });
    while (!(await this.#isListening())) {
      // A command that exits with 0 may have left the service running in the background.
      if (status !== undefined && (status !== 0 || !service.isRunning())) {
        await service.kill();
        throw this.failure(`the --start command exited with status ${status} before it listened on ${this.#address}`);
      }
      if (monotonicMs() >= deadline) {
        const late = `the service did not listen on ${this.#address} within ${this.plan.startTimeoutMs / 1000}s`;
        throw this.failure(`${late}: check the URL's port, or raise --start-timeout`);
      }
      await this.pause(POLL_MS);
    }
    service.noteDescendants();
  }
}
