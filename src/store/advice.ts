/** Advice for the operator of a store that is not serving. The stores share these sentences. */

export const CONFIRM = "run onceward accept-loss";

/**
 * Advice to print before {@link CONFIRM}. Once the loss is accepted, retries run the effects whose records were lost.
 * Merging a backup first restores those records.
 */
export const MERGE_FIRST = 'first merge a backup with "onceward copy file:BACKUP STORE --merge --pause"';

/** The start of a sentence that ends with {@link CONFIRM}. */
export const EMPTY_STORE = `it is empty. If it had data, ${MERGE_FIRST}. If it is new, or you accept the loss`;

export function movedReason(to: string): string {
  const unfinished = 'If it does not serve yet, run "onceward copy" again with --finish or --abort';
  return `its data has been moved to ${to}: set ONCEWARD_STORE to that store. ${unfinished}`;
}

/** Why a sidecar without a key file does not serve a store. */
export const NEEDS_KEY_FILE =
  "it has format 3, in which payloads may be encrypted: set ONCEWARD_ENCRYPTION_KEYS to the key file";

/** Why a sidecar that encrypts does not serve a store. */
export const NEEDS_FORMAT_3 =
  'ONCEWARD_ENCRYPTION_KEY_ID needs store format 3: give every sidecar a key file and run "onceward upgrade ' +
  '--format 3", or unset the id';

export const FORMAT_1_RAISED = "raised store format 1 to 2: early builds of 0.1.0 can no longer use this store";

/** Why `onceward copy` neither merges into a store in format 1, nor moves it away from Redis. */
export const HAS_FORMAT_1 = "has store format 1: start a sidecar of this version on it first, which raises the format";
