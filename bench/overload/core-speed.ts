/**
 * A shared core can change its speed by a factor of two within seconds. A fixed rate of twice the measured peak would
 * then be anything from one to four times the current peak, so the rate follows the speed of the sidecar's core.
 */
import { fileURLToPath } from "node:url";
import { lineOf, type Started, type Workspace } from "../support/workspace.ts";

const PROBE = fileURLToPath(new URL("speed-probe.ts", import.meta.url));
/** The current speed is the mean of this many samples. */
const RECENT = 4;

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value) / values.length;

/** Without samples, the speed is always 1. */
export class CoreSpeed {
  /** Gets the current speed after each sample. */
  onChange: (speed: number) => void = () => {};
  readonly #samples: number[] = [];

  async startProbe(workspace: Workspace): Promise<Started> {
    const probe = await workspace.start("speed probe", process.execPath, [PROBE], { role: "server" });
    await lineOf(probe, (line) => {
      this.add(Number(line));
      return true;
    });
    return probe;
  }

  add(sample: number): void {
    this.#samples.push(sample);
    this.onChange(mean(this.#samples.slice(-RECENT)));
  }

  /** The result of `work`, and the mean speed until it ends. */
  async during<T>(work: Promise<T>): Promise<[result: T, speed: number]> {
    const first = this.#samples.length;
    const result = await work;
    const samples = this.#samples.slice(Math.min(first, this.#samples.length - 1));
    return [result, samples.length === 0 ? 1 : mean(samples)];
  }
}
