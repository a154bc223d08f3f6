/** Why a request's outcome is unknown. It is stored for operators, as the name of a checkpoint. */

/** Marks such a checkpoint, as in every client. It is not a recovery point, so the next attempt does not get it. */
export const CAUSE_PREFIX = "onceward:cause ";

const PATH_LENGTH_MAX = 128;
const NAME_BYTES_MAX = 256;

/** Omits the parts of the target that may hold a secret. `failure` must not be an error's message, which may too. */
export function causeName(method: string, target: string, failure: string): string {
  const path = target.replace(/^[a-z]+:\/\/[^/]*|[?#;].*/gis, "").slice(0, PATH_LENGTH_MAX);
  return `${CAUSE_PREFIX}${method} ${path}: ${failure}`.replace(/[^ -~]/g, "?").slice(0, NAME_BYTES_MAX);
}
