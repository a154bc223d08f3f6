/**
 * A long-lived caller in each language, with the client's defaults. For each input line `ADDRESS KEY` it starts a
 * `once` on its client for that address. It prints `ran KEY` in the effect, which takes 1.5 s, and then `ok KEY` or
 * `failed KEY REASON`.
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { ROOT } from "../../scripts/support/run.ts";
import { execute, HAS_GO } from "../clients/go/go.ts";
import { build, HAS_JAVA, javaCommand } from "../clients/java/java.ts";
import { CLIENT, pythonFor } from "../clients/python/python.ts";

export type Command = readonly [string, ...string[]];

export const LANGUAGES = ["TypeScript", "Python", ...(HAS_GO ? ["Go"] : []), ...(HAS_JAVA ? ["Java"] : [])];

/** Builds a language's caller in `folder` if necessary. */
export async function callerCommand(language: string, folder: string): Promise<Command> {
  switch (language) {
    case "TypeScript":
      return [process.execPath, join(ROOT, "test/clients/typescript/steady.ts")];
    case "Python":
      return ["env", `PYTHONPATH=${CLIENT.PYTHONPATH}`, await pythonFor(), join(ROOT, "test/clients/python/steady.py")];
    case "Go":
      await execute({ folder: "test/clients/go" }, "go", "build", "-o", join(folder, "steady"), "./steady");
      return [join(folder, "steady")];
    default:
      await build();
      return javaCommand("Steady");
  }
}

export interface Caller {
  /** Resolves with "ok", or with the reason for the failure. */
  charge(address: string, key: string): Promise<string>;
  /** The ledger: the key of each effect that ran. */
  readonly ran: readonly string[];
  stop(): void;
}

export function startCaller([program, ...args]: Command): Caller {
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  const exited = new Promise<string>((resolve) => child.once("close", () => resolve("the caller has exited")));
  child.stdin.on("error", () => {}); // reported by `exited`
  const ran: string[] = [];
  const waiting = new Map<string, (outcome: string) => void>();
  createInterface(child.stdout).on("line", (line) => {
    const [word, key = ""] = line.split(" ");
    if (word === "ran") ran.push(key);
    else waiting.get(key)?.(word === "ok" ? word : line);
  });
  return {
    ran,
    charge(address, key) {
      child.stdin.write(`${address} ${key}\n`);
      return Promise.race([exited, new Promise<string>((resolve) => waiting.set(key, resolve))]);
    },
    stop: () => void child.kill("SIGKILL"),
  };
}
