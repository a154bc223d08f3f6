import { drainCases } from "./streams.cases.ts";

drainCases({ streams: 240, kills: 3 });
