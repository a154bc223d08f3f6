import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { systemClock } from "../../../base/clock.ts";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { withExitCode } from "../../exit.ts";
import { formatDuration, localTime, relative, timestampToMs } from "../../format.ts";
import { withExample } from "../../options.ts";
import { failure, headline, success } from "../../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../../output.ts";
import { withClient } from "../../sidecar.ts";
import { type StreamOptions, streamFields, withStream } from "./options.ts";

export function sequenceGetCommand(): Command {
  const command = withStream(new Command("get")).description("Shows a stream's position without changing it.");
  command.addHelpText("after", "\nExit status: 0 if the stream is known, 1 otherwise.");
  return withExample(command, "onceward sequence get ship/order-17 --namespace shop").action(withExitCode(get));
}

async function get(stream: string, options: StreamOptions) {
  const request = { namespace: options.namespace, stream };
  const response = await withClient(options, (call) => call("SequenceService/Get", request));
  printAnswer(response, options, () => {
    const fields = formatFields([...streamFields(stream, options, lastOf(response)), ...fieldsOf(response)]);
    const known = response.found ? headline("FOUND", success("the stream is known")) : headline("NOT_FOUND", UNKNOWN);
    return `${known}\n${fields}`;
  });
  return response.found ? EXIT_CODE.done : EXIT_CODE.no;
}

const UNKNOWN = failure("the stream was never used, or its state was lost", "quiet");

function lastOf({ found, last }: Messages["SequenceServiceGetResponse"]): string | undefined {
  return found ? (last ?? "none, the stream is before sequence 0") : undefined;
}

function fieldsOf({ found, epoch, reservation, updatedAt }: Messages["SequenceServiceGetResponse"]): OutputField[] {
  if (!found) return [];
  const at = updatedAt === undefined ? undefined : timestampToMs(updatedAt);
  return [
    epoch === "0" ? undefined : ["epoch", epoch],
    reservation === undefined ? undefined : ["held", heldFor(reservation)],
    at === undefined ? undefined : ["changed", `${localTime(at)} (${relative(at, systemClock.now())})`],
  ];
}

function heldFor({ sequence, leaseMs, revoked }: Messages["Reservation"]): string {
  if (revoked)
    return `${sequence}, superseded: it cannot advance the stream; other events wait for its lease to expire`;
  if (leaseMs === "0")
    return `${sequence}, its lease has lapsed: a retry must take it over, or an operator must resolve it`;
  return `${sequence}, its lease ends in ${formatDuration(Number(leaseMs))}`;
}
