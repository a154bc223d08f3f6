import { scenarioCases } from "./scenario-cases.ts";

// The newest runtime has virtual threads. The other tests run on the one that is on the PATH.
scenarioCases((runtimes) => runtimes.slice(0, 1));
