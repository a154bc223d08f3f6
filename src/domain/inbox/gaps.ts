/** Finds what blocks an `order: next` stream. */

interface SequenceRange {
  readonly from: bigint;
  /** Inclusive. */
  readonly to: bigint;
}

export interface QueuedSequence {
  readonly sequence: bigint;
  readonly isDead: boolean;
  /** False hides the gap before this entry, and the entry itself if it is dead. */
  readonly isSelected: boolean;
}

export interface Gaps {
  readonly missing: readonly SequenceRange[];
  readonly dead: readonly bigint[];
}

/**
 * @param entries of one stream, ascending. A sequence number may repeat.
 * @param after every sequence number up to this one is accounted for; undefined if the stream starts at any number
 */
export function findGaps(entries: readonly QueuedSequence[], after: bigint | undefined): Gaps {
  const missing: SequenceRange[] = [];
  const dead: bigint[] = [];
  let previous = after;
  for (const { sequence, isDead, isSelected } of entries) {
    if (after !== undefined && sequence <= after) continue;
    if (isSelected && previous !== undefined && sequence > previous + 1n) {
      missing.push({ from: previous + 1n, to: sequence - 1n });
    }
    if (isSelected && isDead && dead.at(-1) !== sequence) dead.push(sequence);
    previous = sequence;
  }
  return { missing, dead };
}
