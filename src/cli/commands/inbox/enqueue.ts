import { Command, Option } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { usageError, withExitCode } from "../../exit.ts";
import { printable } from "../../format.ts";
import { readInput } from "../../input.ts";
import { type ConnectionOptions, withConnection, withExample, withNamespace } from "../../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../../outcome-text.ts";
import { formatFields, printAnswer } from "../../output.ts";
import { withClient } from "../../sidecar.ts";
import { parseSequence } from "../sequence/options.ts";
import { nonEmpty, TYPED } from "./selection.ts";

interface EnqueueOptions extends ConnectionOptions {
  readonly namespace: string;
  readonly body?: string;
  readonly bodyFile?: string;
  readonly contentType?: string;
  readonly stream?: string;
  readonly sequence?: string;
}

const TEXTS = {
  ACCEPTED: success("the event is stored and will be delivered"),
  DUPLICATE: success("the event was already stored"),
  MISMATCH: failure("the key was already used with a different body: this event was not stored"),
} satisfies OutcomeTexts<Messages["EnqueueResponse"]["outcome"]>;

export function enqueueCommand(): Command {
  const command = new Command("enqueue")
    .description("Stores an event and queues it for every target of a topic. Safe to repeat with the same key.")
    .argument("<topic>", "a topic in the sidecar's settings")
    .argument("<key>", "the idempotency key")
    .addOption(new Option("--body <text>", "the event's body").conflicts("bodyFile"))
    .option("--body-file <path>", "read the body from a file, - for stdin; it is sent unchanged")
    .option("--content-type <type>", "media type (default: application/json for JSON, else application/octet-stream)")
    .option("-s, --stream <value>", "deliver events with this value in the topic's order", nonEmpty)
    .option("--sequence <number>", "position in the stream, for order next or newer", parseSequence);
  withConnection(withNamespace(command)).addHelpText("after", exitHelp(TEXTS));
  return withExample(command, `onceward inbox enqueue orders order-17-paid --body '{"cents":100}'`).action(
    withExitCode(enqueue),
  );
}

async function enqueue(topic: string, key: string, options: EnqueueOptions) {
  const { namespace, stream, sequence } = options;
  const body = await bodyOf(options);
  const contentType = options.contentType ?? (isJson(body) ? "application/json" : "");
  const request = { namespace, topic, key, body, contentType, stream, sequence };
  const typed = { ...TYPED, key: "<key>" };
  const response = await withClient(options, (call) => call("InboxService/Enqueue", request), { typed });
  const text = explainOutcome(TEXTS, response.outcome);
  const fields = formatFields([
    ["key", printable(key)],
    ["event id", printable(response.eventId)],
  ]);
  printAnswer(response, options, () => `${headline(response.outcome, text)}\n${fields}`);
  return text.exit;
}

async function bodyOf({ body, bodyFile }: EnqueueOptions): Promise<Buffer> {
  if (bodyFile !== undefined) return readInput(bodyFile);
  if (body !== undefined) return Buffer.from(body);
  throw usageError("the event has no body: pass --body or --body-file (- for stdin)");
}

function isJson(body: Buffer): boolean {
  try {
    JSON.parse(body.toString().replace(/^\ufeff/, ""));
    return true;
  } catch {
    return false;
  }
}
