import { EXIT_CODE, type ExitCode } from "../base/exit-code.ts";
import { textFor } from "./terminal.ts";

/** Ends a command early, with messages for people and an exit code. */
export class CommandFailed extends Error {
  readonly exitCode: ExitCode;
  /** One clear line each, without escape codes. */
  readonly lines: readonly string[];

  constructor(exitCode: ExitCode, lines: readonly string[], cause?: unknown) {
    super(lines.join("\n"), { cause });
    this.name = "CommandFailed";
    this.exitCode = exitCode;
    this.lines = lines;
  }
}

/** Ends a command that was called with wrong arguments. */
export function usageError(line: string, cause?: unknown): CommandFailed {
  return new CommandFailed(EXIT_CODE.usage, [line], cause);
}

/** Adapts a command for commander: the result becomes the exit code of the process. */
export function withExitCode<Arguments extends unknown[]>(
  body: (...given: Arguments) => Promise<ExitCode>,
): (...given: Arguments) => Promise<void> {
  return async (...given) => {
    process.exitCode = await body(...given);
  };
}

/** Prints a message for people on stderr, because stdout holds only the answer. */
export function printError(line: string): void {
  process.stderr.write(`onceward: ${textFor(process.stderr, line)}\n`);
}
