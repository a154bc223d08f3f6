import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../../scripts/support/run.ts";
import { CLIENT, pythonFor } from "../../test/clients/python/python.ts";
import { NODE_FLAGS } from "../support/servers.ts";

/** Compiling gRPC the first time takes that long on a busy machine. */
const BUILD_MINUTES_MAX = 10;

/** The programs that make pairs, by the language of the client. */
export const LANGUAGES = ["go", "java", "python", "typescript"] as const;
export type Language = (typeof LANGUAGES)[number];

/** What starts a language's program; the way it makes pairs and the address follow. */
export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

const HERE = fileURLToPath(new URL(".", import.meta.url));
/** What each language's program is built with, if anything. */
const TOOLS: Readonly<Record<Language, string | undefined>> = {
  go: "go",
  java: "mvn",
  python: "python3",
  typescript: undefined,
};

/** Whether the machine has what a language's program is built with. */
export function hasTools(language: Language): boolean {
  const tool = TOOLS[language];
  return tool === undefined || spawnSync("which", [tool]).status === 0;
}

/** Builds a language's program in `directory`, or where the language wants it. */
export async function buildCaller(language: Language, directory: string): Promise<Command> {
  const folder = join(HERE, language);
  switch (language) {
    case "go": {
      const file = join(directory, "caller-go");
      build("go", ["build", "-o", file, "."], folder);
      return { file, args: [] };
    }
    case "java": {
      const maven = ["--batch-mode", "--quiet", "-Pbench", "-pl", ":onceward-bench", "-am", "package"];
      build("mvn", maven, join(HERE, "../../clients/java"));
      const path = ["classes", "lib/*"].map((name) => join(folder, "target", name)).join(":");
      return { file: "java", args: ["-cp", path, "io.github.onceward.bench.Main"] };
    }
    case "python":
      return { file: await pythonFor(), args: [join(folder, "offer.py")], env: CLIENT };
    case "typescript":
      return { file: process.execPath, args: [...NODE_FLAGS, join(folder, "main.ts")] };
  }
}

function build(command: string, args: readonly string[], cwd: string): void {
  const env = { GOWORK: "off" };
  const { ok, output } = run(command, args, { cwd, env, output: "pipe", minutesMax: BUILD_MINUTES_MAX });
  if (!ok) throw new Error(output.trimEnd());
}
