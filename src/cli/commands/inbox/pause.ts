/** `pause` and `resume`. */
import { Command } from "commander";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { usageError, withExitCode } from "../../exit.ts";
import { withConnection, withExample, withNamespace } from "../../options.ts";
import { printAnswer } from "../../output.ts";
import { withClient } from "../../sidecar.ts";
import { whoAmI } from "../../whoami.ts";
import { findQueues, nameOf, nonEmpty, type SelectionOptions, SOURCE_HELP, TYPED } from "./selection.ts";

const KINDS = {
  pause: {
    rpc: "InboxService/PauseQueue",
    description: "Stops all sidecars from delivering a queue until it is resumed. Its events are still accepted.",
    example: 'onceward inbox pause --target audit --reason "database migration"',
    unchanged: "already paused",
  },
  resume: {
    rpc: "InboxService/ResumeQueue",
    description: "Continues the deliveries of a paused queue.",
    example: 'onceward inbox resume --target audit --reason "the migration is done"',
    unchanged: "not paused",
  },
} as const;

interface PauseOptions extends SelectionOptions {
  readonly reason: string;
  readonly actor: string;
}

export function pauseCommand(name: keyof typeof KINDS): Command {
  const { rpc, description, example, unchanged } = KINDS[name];
  const command = new Command(name)
    .description(description)
    .argument("[source]", `${SOURCE_HELP}; all if only --target is given`, nonEmpty)
    .option("--target <name>", "only this target", nonEmpty)
    .requiredOption("--reason <text>", "reason for the audit log")
    .option("--actor <name>", "operator name for the audit log", whoAmI());
  const run = async (named: string | undefined, options: PauseOptions) => {
    const { namespace, reason, actor } = options;
    if (named === undefined && options.target === undefined) throw usageError("name a source, or pass --target");
    const queues = await withClient(
      options,
      async (call) => {
        const changes = (await findQueues(call, named, options)).map(async ({ source, target }) => {
          return { source, target, ...(await call(rpc, { namespace, source, target, reason, actor })) };
        });
        return Promise.all(changes);
      },
      { typed: TYPED },
    );
    printAnswer({ queues }, options, () =>
      queues.map((queue) => `${nameOf(queue)}: ${queue.changed ? `${name}d` : unchanged}`).join("\n"),
    );
    return EXIT_CODE.done;
  };
  return withExample(withConnection(withNamespace(command)), example).action(withExitCode(run));
}
