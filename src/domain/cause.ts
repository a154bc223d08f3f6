/**
 * A cause is a short text that explains to operators why the outcome of an attempt is unknown. It is stored as the name
 * of a checkpoint.
 */

/**
 * Starts the name of a checkpoint that holds a cause; the client libraries use the same prefix. Such a checkpoint saves
 * no progress, so the next attempt does not receive it.
 */
export const CAUSE_PREFIX = "onceward:cause ";

/** Starts the cause that a client saves if an effect throws. The rest is the error's type. */
export const EFFECT_FAILED = "effect failed with ";

const PATH_LENGTH_MAX = 128;
const NAME_BYTES_MAX = 256;

/**
 * Builds the checkpoint name for a failed request to the URL `target`. The host and everything after a `?` or `;` are
 * left out, because they may hold a secret. For the same reason, `failure` must not be the message of an Error.
 */
export function causeName(method: string, target: string, failure: string): string {
  const path = target.replace(/^[a-z]+:\/\/[^/]*|[?#;].*/gis, "").slice(0, PATH_LENGTH_MAX);
  return `${CAUSE_PREFIX}${method} ${path}: ${failure}`.replace(/[^ -~]/g, "?").slice(0, NAME_BYTES_MAX);
}
