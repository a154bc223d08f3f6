import { taskCases } from "./tasks.cases.ts";

taskCases(
  { store: "embedded", device: "keyboard", server: "the sidecar" },
  { store: "Redis", device: "mouse", server: "onceward console" },
  { store: "Redis shards", device: "mouse", server: "the sidecar" },
  { store: "PostgreSQL", device: "mouse", server: "the sidecar" },
);
