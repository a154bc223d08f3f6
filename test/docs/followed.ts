/** What a page of documentation tells people to try, and the trying of it. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MAIN } from "../support/program.ts";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** What every page says a sidecar listens on, for gRPC and for JSON; the test's own listens elsewhere. */
const [DEFAULT_ADDRESS, WEB_ADDRESS] = ["127.0.0.1:7600", "127.0.0.1:7602"];
/** A fencing token as a command prints it, and as JSON has it. */
const TOKEN = /^token +(\d+)$|"fencingToken":"(\d+)"/m;

export interface Step {
  readonly command: string;
  /** The lines of output that the page shows for the command. */
  readonly prints: string;
}

/** The end of a shell block, the `output` block after it, and the start of a next shell block without a mark. */
const OUTPUT = /^( *)```\n\n\1```output\n([^`]*?)\1```\n(\n\1```sh\n)?/gm;

/**
 * The text of a page. Shell blocks that only `output` blocks separate are joined into one script, in which each line of
 * output is a comment below its command. The pages have no such comments, because zsh does not accept them when pasted.
 */
export function page(path: string): string {
  return readFileSync(join(ROOT, path), "utf8").replace(OUTPUT, (_, indent: string, output: string, continues) => {
    const comments = output.replace(/^.+/gm, (line) => `${indent}# ${line.slice(indent.length)}`);
    return continues ? `${comments}\n` : `${comments}${indent}\`\`\`\n`;
  });
}

/** The code of each block that is marked with this name. */
export function blocksOf(text: string, name: string): string[] {
  const marked = new RegExp(`<!-- tried: ${name} -->\\n *\`\`\`\\w+\\n([\\s\\S]*?) *\`\`\``, "g");
  return [...text.matchAll(marked)].map(([, code = ""]) => code);
}

/** @throws {Error} if no block is marked with this name. */
export function blockOf(text: string, name: string): string {
  const [code] = blocksOf(text, name);
  if (code === undefined) throw new Error(`the page has no block "${name}"`);
  return code;
}

/** The commands that a page tells people to try, in order. */
export function stepsOf(text: string, name = "begin"): readonly Step[] {
  return blocksOf(text, name)
    .flatMap((block) => [...block.matchAll(/^((?:onceward|buf|curl) [\s\S]*?[^\\])((?:\n# .*)+)$/gm)])
    .map(([, command, prints]) => ({ command: command ?? "", prints: prints?.replaceAll("\n# ", "\n") ?? "" }));
}

/** The lines that a page tells people to run, in the block marked with that name. */
export function linesOf(text: string, name: string): readonly string[] {
  return blockOf(text, name)
    .split("\n")
    .filter((line) => line !== "");
}

/** The program that a page tells people to try. */
export function exampleOf(text: string, language = "ts"): string {
  return new RegExp(`<!-- tried -->\\n\`\`\`${language}\\n([\\s\\S]*?)\`\`\``).exec(text)?.[1] ?? "";
}

/** The SQL that a page tells people to write. */
export function sqlOf(text: string): readonly string[] {
  return [...text.matchAll(/<!-- tried: sql -->\n```sql\n([\s\S]*?)```/g)].map(([, sql]) => sql ?? "");
}

/** Each statement of such SQL, without the comments. */
export function statementsOf(sql: string): readonly string[] {
  const statements = sql.replace(/--.*$/gm, "").split(";");
  return statements
    .map((text) => text.trim())
    .filter((text) => text !== "")
    .map((text) => `${text};`);
}

/** `onceward` as a command of a shell: at the start of a line, after an operator, or after a variable's assignment. */
const COMMAND = /(?<=^ *|[;&|(] *|\b[A-Z_]+=\S* +)onceward(?= [a-z-])/gm;

/** Puts the tested program behind `onceward` and `npm start`, which are slow to start. test/package runs them. */
export function withTestedProgram(command: string): string {
  const program = `"${process.execPath}" "${MAIN}"`;
  return command.replace(COMMAND, () => program).replaceAll("npm start", `${program} serve`);
}

/** Runs a program from the project's folder; what it prints on both its outputs. */
export function run(
  file: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  const options = { cwd: ROOT, env: { ...process.env, ...env } };
  return new Promise((resolve, reject) => {
    execFile(file, args.map(withTestedProgram), options, (error, stdout, stderr) => {
      // The commands whose answer is a no exit with 1: what counts is what they print.
      if (error !== null && error.code !== 1)
        reject(new Error(`${file} ${args.join(" ")}: ${stderr}`, { cause: error }));
      else resolve(stdout + stderr);
    });
  });
}

interface Addresses {
  readonly listen: string;
  readonly web: string;
}

/** Does one step after the other, each `<token>` being the last that was printed; what each printed. */
export async function* follow(steps: readonly Step[], { listen, web }: Addresses) {
  let token = "";
  for (const step of steps) {
    const here = step.command.replaceAll(DEFAULT_ADDRESS, listen).replaceAll(WEB_ADDRESS, web);
    const asked = here.replace("<token>", token);
    const printed = await run("bash", ["-c", asked], { ONCEWARD_ADDRESS: listen });
    yield { ...step, asked, printed };
    const [, shown, inJson] = TOKEN.exec(printed) ?? [];
    token = shown ?? inJson ?? token;
  }
}
