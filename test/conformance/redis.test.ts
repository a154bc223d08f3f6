import { openRedis } from "../support/redis-harness.ts";
import { conformance } from "./suite.ts";

conformance("redis", () => openRedis(1));
