/**
 * A webhook's sequence is stored as it is if it is a whole number, and in ns if it has a fraction. A sender that omits
 * a fraction of zero therefore mixes two units in one stream. Whole numbers cannot all be converted on arrival, because
 * stored positions and older sidecars count them in seconds. So they are converted when two positions are compared.
 */
export const NANOS = 1_000_000_000n;

/** True for the years 2001 to 2286. */
export function isSeconds(sequence: bigint): boolean {
  return sequence >= NANOS && sequence < 10n * NANOS;
}

export function isNanos(sequence: bigint): boolean {
  return isSeconds(sequence / NANOS);
}

/** `sequence` in the unit of `other`, rounded down. It is unchanged unless one is in seconds and the other in ns. */
export function inUnitOf(sequence: bigint, other: bigint): bigint {
  if (isSeconds(sequence) && isNanos(other)) return sequence * NANOS;
  return isNanos(sequence) && isSeconds(other) ? sequence / NANOS : sequence;
}

/** A number for `sequence` that is below `other` exactly if its time is earlier. A later time keeps its fraction. */
export function comparableTo(sequence: bigint, other: bigint): bigint {
  const converted = inUnitOf(sequence, other);
  return converted < other || converted > sequence ? converted : sequence;
}
