import { describe } from "vitest";
import { differentialCases } from "../../conformance/differential.cases.ts";
import { conformance } from "../../conformance/suite.ts";
import { openAlternating, openPostgres } from "../../support/postgres-harness.ts";

conformance("PostgreSQL, serializable, behind PgBouncer and with two sidecars,", () =>
  openAlternating({ isPooled: true, settings: ["default_transaction_isolation = serializable"] }),
);

describe("PostgreSQL, while it is swept,", () =>
  differentialCases({ postgres: () => openPostgres({ sweepMs: 20 }) }, { share: 0.3, mintsAfterLoss: true }));
