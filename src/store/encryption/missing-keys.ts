import type { Clock } from "../../base/clock.ts";
import type { EpochMs } from "../../base/units.ts";
import type { Warning } from "../port.ts";

/** A warning lasts as long as the alert OncewardKeyMissing, which refers to it. */
const WARNING_MS = 15 * 60_000;
/** Corrupt values can name any number of ids. */
const IDS_MAX = 16;

/** The keys that this sidecar has recently needed and lacked. */
export class MissingKeys {
  readonly #clock: Pick<Clock, "now">;
  readonly #byId = new Map<string, { readonly warning: Warning; readonly neededAt: EpochMs }>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  readonly note = (id: string, message: string): void => {
    this.#expire();
    const neededAt = this.#clock.now();
    const { warning = { code: "KEY_MISSING", message, since: neededAt } } = this.#byId.get(id) ?? {};
    if (this.#byId.has(id) || this.#byId.size < IDS_MAX) this.#byId.set(id, { warning, neededAt });
  };

  warnings(): Warning[] {
    this.#expire();
    return Array.from(this.#byId.values(), ({ warning }) => warning);
  }

  #expire(): void {
    for (const [id, { neededAt }] of this.#byId) if (this.#clock.now() - neededAt > WARNING_MS) this.#byId.delete(id);
  }
}
