/** Importing this makes the file's property tests repeatable. ONCEWARD_SEED selects other cases. */
import * as fc from "fast-check";

export const SEED = Number(process.env.ONCEWARD_SEED ?? 1);

fc.configureGlobal({ seed: SEED });
