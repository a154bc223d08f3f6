import { journalCases } from "./journal.cases.ts";

journalCases("Redis shards", "Redis Cluster", "PostgreSQL");
