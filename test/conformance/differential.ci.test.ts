import { describe } from "vitest";
import { openEmbedded } from "../support/embedded-harness.ts";
import { openRedis } from "../support/redis-harness.ts";
import { differentialCases } from "./differential.cases.ts";
import type { Harness } from "./harness.ts";

/** The embedded store sweeps this often during the histories, to show that sweeping changes no outcome. */
const SWEEP_EVERY_MS = 20;

/** The stores that are compared with the reference. */
const STORES: Readonly<Record<string, () => Promise<Harness>>> = {
  embedded: () => openEmbedded({ sweepEveryMs: SWEEP_EVERY_MS }),
  redis: () => openRedis(1),
};

describe("every store", () => differentialCases(STORES, { share: 1 }));
