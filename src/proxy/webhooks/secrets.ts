import { monotonicMs } from "../../base/clock.ts";
import { readSecret, type WebhookSecret } from "../../config/webhook-secret.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import type { Logger } from "../../telemetry/logger.ts";

/** How long what a file said is taken for true, ms. */
const FRESH_MS = 10_000;
/** The same after a delivery that no secret fits: its sender may have changed it just now. */
const DOUBTED_MS = 1000;

/** Whose secrets they are: a webhook's, or an inbox target's. `path` names the owner in the log. */
export type SecretOwner = Pick<WebhookSettings, "path" | "scheme" | "secrets" | "secret_places">;

interface Known {
  readonly secrets: readonly WebhookSecret[];
  /** When the files were read, on the monotonic clock, ms. */
  readonly at: number;
}

/** The secrets of all webhooks. Those in files may change without a restart. */
export class SecretFiles {
  readonly #logger: Logger;
  readonly #known = new WeakMap<SecretOwner, Known>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  secretsOf(webhook: SecretOwner): readonly WebhookSecret[] {
    return this.#read(webhook, FRESH_MS).secrets;
  }

  /** The secrets once more, if a file may say something else by now; undefined = they are as they were. */
  newerOf(webhook: SecretOwner): readonly WebhookSecret[] | undefined {
    const before = this.#known.get(webhook);
    const now = this.#read(webhook, DOUBTED_MS);
    return now === before ? undefined : now.secrets;
  }

  /** Reads the files again if that was longer ago. One that cannot be read leaves its secret as it was. */
  #read(webhook: SecretOwner, freshMs: number): Known {
    const { path, scheme, secret_places: places } = webhook;
    const now = monotonicMs();
    const known = this.#known.get(webhook) ?? { secrets: webhook.secrets, at: now };
    this.#known.set(webhook, known);
    if (now - known.at < freshMs || !places.some(({ kind }) => kind === "file")) return known;
    const secrets = known.secrets.map((secret, n) => {
      const place = places[n];
      if (place?.kind !== "file") return secret;
      try {
        return readSecret(place, scheme, {});
      } catch (error) {
        this.#logger.warn({ err: error, webhook: path }, "cannot reload a webhook secret; keeping the previous value");
        return secret;
      }
    });
    const read = { secrets, at: now };
    this.#known.set(webhook, read);
    return read;
  }
}
