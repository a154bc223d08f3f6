import { Command } from "commander";
import { withExample } from "../../options.ts";
import { discardCommand, redriveCommand, replayCommand } from "./actions.ts";
import { enqueueCommand } from "./enqueue.ts";
import { gapsCommand } from "./gaps.ts";
import { inboxListCommand } from "./list.ts";
import { pauseCommand } from "./pause.ts";
import { showCommand } from "./show.ts";
import { statusCommand } from "./status.ts";

export function inboxCommand(): Command {
  const command = new Command("inbox")
    .description("Adds events to the inbox, and inspects and repairs their delivery.")
    .addCommand(enqueueCommand().summary("add an event to a topic"))
    .addCommand(statusCommand().summary("show the size of each queue"))
    .addCommand(inboxListCommand().summary("list unfinished deliveries"))
    .addCommand(showCommand().summary("show a stored event and its deliveries"))
    .addCommand(gapsCommand().summary("show the missing events and dead letters that block streams"))
    .addCommand(pauseCommand("pause").summary("hold a queue while its events keep arriving"))
    .addCommand(pauseCommand("resume").summary("continue a paused queue"))
    .addCommand(redriveCommand().summary("retry dead letters or waiting deliveries now"))
    .addCommand(discardCommand().summary("permanently discard deliveries"))
    .addCommand(replayCommand().summary("send stored events to a target"));
  return withExample(
    command,
    "onceward inbox list --state dead",
    'onceward inbox redrive /hooks/github --reason "the service is fixed"',
  );
}
