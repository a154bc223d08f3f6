import { existsSync } from "node:fs";
import { join } from "node:path";
import { BIN, onPath } from "../../scripts/support/apt.ts";

/** Whether a program is available. Without it `npm test` skips the tests that need it, and `npm run test:all` fails. */
export function hasTool(name: string): boolean {
  return existsSync(join(BIN, name)) || onPath(name) !== undefined;
}
