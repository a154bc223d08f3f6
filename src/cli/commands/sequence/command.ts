import { Command } from "commander";
import { withExample } from "../../options.ts";
import { sequenceGetCommand } from "./get.ts";
import { sequenceListCommand } from "./list.ts";
import { resetCommand } from "./reset.ts";
import { skipCommand } from "./skip.ts";

export function sequenceCommand(): Command {
  const command = new Command("sequence")
    .description("Lists blocked streams, shows a stream's position, or moves it to unblock the stream.")
    .addCommand(sequenceListCommand().summary("list the blocked streams"))
    .addCommand(sequenceGetCommand().summary("show a stream's position"))
    .addCommand(skipCommand().summary("skip sequence numbers that will never be committed"))
    .addCommand(resetCommand().summary("move a stream's position forward or back"));
  return withExample(
    command,
    "onceward sequence get order-17",
    'onceward sequence skip order-17 --expected-last 41 --to 42 --reason "event 42 was never sent"',
  );
}
