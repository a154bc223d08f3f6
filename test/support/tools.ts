import { existsSync } from "node:fs";
import { join } from "node:path";
import { BIN, onPath } from "../../scripts/support/apt.ts";

/** The program that the test scripts have linked, or else the one on the PATH. */
export function findTool(name: string): string | undefined {
  return existsSync(join(BIN, name)) ? join(BIN, name) : onPath(name);
}

/** Whether a program is available. Without it `npm test` skips the tests that need it, and `npm run test:all` fails. */
export function hasTool(name: string): boolean {
  return findTool(name) !== undefined;
}
