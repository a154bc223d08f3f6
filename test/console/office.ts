import type { paste } from "../cli/process.ts";
import type { Lab } from "./lab.ts";
import type { User } from "./user.ts";

/** What `journalCases` gives its cases. */
export interface Office {
  readonly lab: () => Lab;
  /** Opens a page in a new tab, in the zone UTC+5:45. */
  signIn(role: "operator" | "observer", page: string, params?: Readonly<Record<string, string>>): Promise<User>;
  /** Runs a command line as an operator. */
  run(line: string): ReturnType<typeof paste>;
}
