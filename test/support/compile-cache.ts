import { fileURLToPath } from "node:url";

/** Environment for a process that runs the TypeScript sources. It saves about two thirds of the CPU of each start. */
export const COMPILE_CACHE = {
  NODE_COMPILE_CACHE: fileURLToPath(new URL("../../node_modules/.cache/compiled", import.meta.url)),
};
