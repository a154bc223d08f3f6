import { taskCases } from "./tasks.cases.ts";

// Each store, device and server once. The long test has them in other combinations.
taskCases(
  { store: "embedded", device: "mouse", server: "onceward console" },
  { store: "Redis", device: "keyboard", server: "the sidecar" },
);
