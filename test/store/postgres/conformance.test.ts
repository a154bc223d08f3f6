import { inboxConformance } from "../../conformance/inbox/suite.ts";
import { conformance } from "../../conformance/suite.ts";
import { openPostgres, openPostgresInbox } from "../../support/postgres-harness.ts";

conformance("PostgreSQL", () => openPostgres());
inboxConformance("PostgreSQL", () => openPostgresInbox());
