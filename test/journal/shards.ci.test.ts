import { flushCases } from "./shards.cases.ts";

flushCases("shards");
