import { afterEach, it } from "vitest";
import { MAIN } from "../support/program.ts";
import { killAll } from "../support/sidecar.ts";
import { crashTrial, STORES } from "./crash-trial.ts";

afterEach(killAll);

it.for(STORES)("delivers exactly the committed rows: %s", { timeout: 900_000 }, (kind) => crashTrial(kind, [MAIN]));
