/** The crash trial during a rolling upgrade. */
import { join } from "node:path";
import { afterEach, it } from "vitest";
import { LATEST_RELEASE } from "../contract/releases.ts";
import { treeOf } from "../contract/tree.ts";
import { MAIN } from "../support/program.ts";
import { killAll } from "../support/sidecar.ts";
import { crashTrial, STORES } from "./crash-trial.ts";

const tree = treeOf(LATEST_RELEASE);

afterEach(killAll);

it.for(STORES)(
  "delivers exactly the committed rows beside the latest release: %s",
  { timeout: 900_000 },
  (kind, { skip }) => {
    if (tree === undefined) return skip("git's history lacks the release");
    return crashTrial(kind, [MAIN, join(tree.path, "src/main.ts")]);
  },
);
