/** Why a request's outcome is unknown. It is stored for operators, as the name of a checkpoint. */

/** Marks such a checkpoint, as in every client. It is no recovery point, so the next attempt does not get it. */
export const CAUSE_PREFIX = "onceward:cause ";

const PATH_LENGTH_MAX = 128;
const NAME_BYTES_MAX = 256;

/** Leaves out the parts of the request's target that may hold a secret. @param failure never an error's message */
export function causeName(method: string, target: string, failure: string): string {
  const path = target.replace(/^[a-z]+:\/\/[^/]*|[?#;].*/gis, "").slice(0, PATH_LENGTH_MAX);
  return `${CAUSE_PREFIX}${method} ${path}: ${failure}`.replace(/[^ -~]/g, "?").slice(0, NAME_BYTES_MAX);
}
