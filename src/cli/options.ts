/** The options that commands share, declared once, and the checks of what is typed. Nothing is sent unchecked. */

import { type Command, InvalidArgumentError, Option } from "commander";
import type * as z from "zod";
import type { Messages } from "../../clients/typescript/src/index.ts";
import { RETENTION_MS_MIN, TOMBSTONE_MS_MAX } from "../base/limits.ts";
import { type DurationMs, durationMs } from "../base/units.ts";
import { trimInput } from "../config/input-schema.ts";
import { duration, listenAddress, oneOf } from "../config/values.ts";
import { OLD_RETRY_RISK } from "../reconcile/advice.ts";
import { JSON_HELP } from "./json.ts";
import { whoAmI } from "./whoami.ts";

/** Where the sidecar is, how long it may take, and how to print what it says. */
export interface ConnectionOptions {
  readonly address: string;
  readonly timeout: DurationMs;
  readonly json?: true;
}

/** The parts of a record's address besides its key. */
export interface AddressOptions {
  readonly namespace: string;
  readonly operation: string;
  readonly stream: string;
}

export const DEFAULT_ADDRESS = "127.0.0.1:7600";
const DEFAULT_TIMEOUT = durationMs(5000);
export const TIMEOUT_MS_MAX = 600_000;
/** Highest uint64. */
const TOKEN_MAX = 2n ** 64n - 1n;

/** What a schema of the settings makes of an argument; its complaint becomes commander's. */
export function parseWith<T>(schema: z.ZodType<T>): (text: string) => T {
  return (text) => {
    const result = schema.safeParse(text);
    if (result.success) return result.data;
    const why = result.error.issues.map(({ message }) => message).join(", and ");
    throw new InvalidArgumentError(/^(must|has) /.test(why) ? `It ${why}.` : `${why}.`);
  };
}

/** A fencing token stays a decimal string: it does not fit a number. */
export function parseToken(given: string): string {
  const text = trimInput(given);
  if (/^\d{1,20}$/.test(text) && BigInt(text) > 0n && BigInt(text) <= TOKEN_MAX) return String(BigInt(text));
  throw new InvalidArgumentError("It must be the decimal number that begin or list shows.");
}

/** What a list can be narrowed to, as people write it. */
const UNFINISHED_STATES = {
  "in-progress": "IN_PROGRESS",
  unknown: "UNKNOWN",
  retryable: "RETRYABLE",
  "dead-lettered": "DEAD_LETTERED",
} as const;
export type UnfinishedState = (typeof UNFINISHED_STATES)[keyof typeof UNFINISHED_STATES];

/** One more state; a misspelt one would be dropped on the way and list everything. */
export function parseState(text: string, before: readonly UnfinishedState[] = []): readonly UnfinishedState[] {
  const name = parseWith(oneOf(Object.keys(UNFINISHED_STATES) as (keyof typeof UNFINISHED_STATES)[]))(text);
  return [...before, UNFINISHED_STATES[name]];
}

/** A whole set of options of which exactly one has to be given. */
export function withOneOf(command: Command, choices: Readonly<Record<string, string>>): Command {
  const names = Object.keys(choices);
  for (const [name, meaning] of Object.entries(choices)) {
    command.addOption(new Option(`--${name}`, meaning).conflicts(names.filter((other) => other !== name)));
  }
  return command;
}

/** The client validates an https:// address. */
export function parseAddress(given: string): string {
  const text = trimInput(given);
  return /^https:\/\/[^@]+$/i.test(text) ? text : parseWith(listenAddress)(given);
}

export function withConnection(command: Command): Command {
  return command
    .addOption(
      new Option("--address <host:port>", "sidecar address, https://host:port or unix:/path")
        .env("ONCEWARD_ADDRESS")
        .default(DEFAULT_ADDRESS)
        .argParser(parseAddress),
    )
    .addOption(
      new Option("--timeout <duration>", "request timeout")
        .default(DEFAULT_TIMEOUT, "5s")
        .argParser(parseWith(duration({ min: 1, max: TIMEOUT_MS_MAX }))),
    )
    .option("--json", `print ${JSON_HELP}`);
}

export function withNamespace(command: Command): Command {
  return command.option("-n, --namespace <name>", "namespace, which selects the policies", "default");
}

/** What a lease is of. */
export interface ResourceOptions {
  readonly namespace: string;
  readonly resource: string;
}

export function withResource(command: Command): Command {
  return withNamespace(
    command.requiredOption("-r, --resource <name>", "resource to lease, such as a job, account or file"),
  );
}

/** `<key>` and the other parts of a record's address: all four are its identity. */
export function withAddress(command: Command): Command {
  return withNamespace(command.argument("<key>", "the idempotency key"))
    .addOption(new Option("-o, --operation <name>", "the effect's name, part of the address").default("", "none"))
    .addOption(new Option("-s, --stream <name>", "the stream, part of the address").default("", "none"));
}

export function addressOf(key: string, { namespace, operation, stream }: AddressOptions): Messages["RecordAddress"] {
  return { namespace, operation, stream, key };
}

export function withToken(command: Command): Command {
  return command.addOption(
    new Option("-t, --token <number>", "the attempt's fencing token").argParser(parseToken).makeOptionMandatory(),
  );
}

/** The token of the record that an operator has seen. If the record has another one by now, it is not changed. */
export function lookedAtOption(what: string): Option {
  return new Option("-t, --token <number>", what).argParser(parseToken);
}

/** How long an effect that has ended is known, for every command that ends one. */
export function tombstoneOption(note = ""): Option {
  const length = parseWith(duration({ min: RETENTION_MS_MIN, max: TOMBSTONE_MS_MAX }));
  return new Option("--tombstone-retention <duration>", `how long a second run is prevented${note}`).argParser(length);
}

export function allowOldOption(): Option {
  return new Option("--allow-old", "also retry work so old that its finished steps and effect rows may have expired");
}

/** Follows the news that a retry was not allowed because of its age. */
export const ALLOW_OLD_ADVICE = `${OLD_RETRY_RISK} If none would repeat, pass --allow-old`;

/** Why and by whom an operator decides, for the audit log. */
export function withAudit(command: Command): Command {
  return command
    .requiredOption("--reason <text>", "reason for the audit log")
    .option("--actor <name>", "operator name for the audit log", whoAmI());
}

export function withExample(command: Command, ...lines: readonly string[]): Command {
  return command.addHelpText("after", ["", "Example:", ...lines.map((line) => `  $ ${line}`)].join("\n"));
}
