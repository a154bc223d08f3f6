import { expiryCases, flushCases } from "./shards.cases.ts";

flushCases("cluster");
expiryCases("shards");
expiryCases("cluster");
