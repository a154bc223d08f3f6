import { describe } from "vitest";
import type { StoreFormat } from "../../src/domain/store-format.ts";
import { openEmbedded } from "../support/embedded-harness.ts";
import { openRedis } from "../support/redis-harness.ts";
import { differentialCases } from "./differential.cases.ts";
import type { Harness } from "./harness.ts";

/** The embedded store sweeps this often during the histories, to show that sweeping changes no outcome. */
const SWEEP_EVERY_MS = 20;

/** The stores that are compared with the reference. */
const STORES: Readonly<Record<string, (format: StoreFormat) => Promise<Harness>>> = {
  embedded: (format) => openEmbedded({ format, sweepEveryMs: SWEEP_EVERY_MS }),
  redis: (format) => openRedis(1, { format }),
};

/** Format 2 runs all the code of format 1 and more, so it gets most of the histories. */
const FORMATS = [
  { format: 1, share: 0.3 },
  { format: 2, share: 0.7 },
] as const;

describe.each(FORMATS)("every store in format $format", (part) => differentialCases(STORES, part));
