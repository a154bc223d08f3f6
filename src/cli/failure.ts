/** Explains a failed call on the command line: what failed, where, and what to do. */
import type { OncewardError } from "../../clients/typescript/src/index.ts";
import { EXIT_CODE, type ExitCode } from "../base/exit-code.ts";
import { CommandFailed } from "./exit.ts";
import { formatDuration, printable } from "./format.ts";
import type { ConnectionOptions } from "./options.ts";

interface FailedCall extends ConnectionOptions {
  /** The call's timeout, ms. */
  readonly deadlineMs: number;
  /** Options that the command generated, and that a retry must pass. */
  readonly repeatWith?: string | undefined;
  /** The command's own arguments and options, by the name of their field. */
  readonly typed?: Readonly<Record<string, string>> | undefined;
  /** False if the command has neither `--address` nor `--timeout`. */
  readonly hasConnectionOptions?: boolean;
}

/** True if the request itself is wrong, so that it would fail again. */
export function isRefusal(error: OncewardError): boolean {
  return exitCodeOf(error) === EXIT_CODE.usage;
}

/** Turns a failed call into the error that ends the command, with an exit code and messages. */
export function failureOf(error: OncewardError, call: FailedCall): CommandFailed {
  const lines = linesOf(error, call).map(printable);
  return new CommandFailed(exitCodeOf(error), lines, error);
}

function exitCodeOf({ code, retryAfterMs }: OncewardError): ExitCode {
  switch (code) {
    case "INVALID_ARGUMENT":
    case "FAILED_PRECONDITION":
    case "UNAUTHENTICATED":
    case "PERMISSION_DENIED":
      return EXIT_CODE.usage;
    case "RESOURCE_EXHAUSTED":
      // Without a retry delay, the status means that the request is too large.
      return retryAfterMs === undefined ? EXIT_CODE.usage : EXIT_CODE.unavailable;
    case "UNAVAILABLE":
    case "DEADLINE_EXCEEDED":
    case "CANCELLED":
    case "UNIMPLEMENTED":
      return EXIT_CODE.unavailable;
    default:
      return EXIT_CODE.defect;
  }
}

function linesOf(error: OncewardError, call: FailedCall): string[] {
  const { address, deadlineMs, repeatWith } = call;
  const again = `retry with the same arguments${repeatWith === undefined ? "" : ` and ${repeatWith}`}`;
  const soon = error.retryAfterMs === undefined ? "" : ` in ${formatDuration(error.retryAfterMs)}`;
  switch (error.code) {
    case "INVALID_ARGUMENT":
      return refusals(error, call);
    case "UNAVAILABLE": {
      // Every error of a sidecar has a reason. Without one, the connection failed.
      if (error.reason === undefined) return [noSidecar(error, call)];
      const where = error.shard === undefined ? "" : `, shard ${error.shard}`;
      return [`the sidecar at ${address} cannot serve the request (${error.message}${where}): ${again}${soon}`];
    }
    case "DEADLINE_EXCEEDED":
    case "CANCELLED": {
      const time = formatDuration(deadlineMs);
      const late = `no response from ${address} within ${time}, whether the call took effect is unknown`;
      return [`${late}: ${again}${call.hasConnectionOptions === false ? "" : ", perhaps with a longer --timeout"}`];
    }
    case "UNIMPLEMENTED":
      if (error.reason === "SIDECAR_TOO_OLD") {
        return [`the sidecar at ${address} is too old: ${error.message}, or use the command of the sidecar's version`];
      }
      return [
        `the server at ${address} does not implement this call: check that it is a sidecar of this version`,
        error.message,
      ];
    case "RESOURCE_EXHAUSTED":
      if (error.reason === "INBOX_FULL") return [`the inbox is full. ${error.message}`];
      if (soon !== "") return [`the sidecar at ${address} is overloaded: ${again}${soon}`];
      return [`the sidecar at ${address} rejected the request: ${error.message}`];
    default: {
      const verb = exitCodeOf(error) === EXIT_CODE.usage ? "rejected the request" : "failed";
      return [`the sidecar at ${address} ${verb}: ${error.message}`];
    }
  }
}

/** The argument or option for each API field with a different name. `address.stream` is `--stream` instead. */
const TYPED: Readonly<Record<string, string>> = {
  key: "<key>",
  fencing_token: "--token",
  ordering: "--sequence",
  "ordering.sequence": "--sequence",
  "fingerprint.json": "--json-file",
  "fingerprint.payload": "--payload",
  last_error: "--error",
  "result.body": "--result",
  expected: "--expected-last",
  stream: "<stream>",
};
/** Fields whose option has the same name, without the suffix `_ms`. */
const SAME_NAME: ReadonlySet<string> = new Set([
  "namespace",
  "operation",
  "stream",
  "resource",
  "attempt_id",
  "owner",
  "reason",
  "actor",
  "lease",
  "wait",
  "retention",
  "tombstone_retention",
  "ttl",
  "retry_after",
  "older_than",
  "max_attempts",
  "name",
  "data",
  "step",
  "to",
  "mode",
  "epoch",
  "tiebreak",
  "metadata",
  "content_type",
  "reference",
]);

function typedFor(field: string): string {
  const own = field.replace(/^(address|ordering|result|checkpoint)\./, "").replace(/_ms$/, "");
  return TYPED[field] ?? (SAME_NAME.has(own) ? `--${own.replaceAll("_", "-")}` : (TYPED[own] ?? field));
}

/** One line for each invalid field, under the name of its argument or option. */
function refusals({ message, violations }: OncewardError, { typed }: FailedCall): string[] {
  if (violations.length === 0) return [`the sidecar rejected the request: ${message}`];
  return violations.map(
    ({ field, problem }) => `the sidecar rejected ${typed?.[field] ?? typedFor(field)}: it ${problem}`,
  );
}

/** Node's TLS errors, each with its fix. */
const TLS_FAILURES: readonly (readonly [message: RegExp, text: string])[] = [
  [/certificate has expired/, "its certificate has expired: renew ONCEWARD_TLS_CERTIFICATE on the sidecar"],
  [/certificate is not yet valid/, "its certificate is not valid yet: check the clocks"],
  [/does not match certificate's altnames/, "its certificate is for another host name: use a name that it lists"],
  [/unable to get issuer certificate/, "ONCEWARD_CALLER_CA has only an intermediate CA: append its root CA"],
  [
    /self.signed certificate|unable to (verify the first|get local issuer) certificate|certificate signature/,
    "its certificate is not signed by a trusted CA: set ONCEWARD_CALLER_CA to the CA's PEM file",
  ],
  [/wrong version number|packet length too long/, "it does not use TLS: remove https:// from the address"],
  [/no application protocol/, "it does not serve gRPC: use the port of ONCEWARD_LISTEN"],
];

/** Explains a failed TLS handshake; undefined for any other error. */
export function tlsFailure({ message }: OncewardError): string | undefined {
  return TLS_FAILURES.find(([pattern]) => pattern.test(message))?.[1];
}

function noSidecar(error: OncewardError, { address, hasConnectionOptions = true }: FailedCall): string {
  const failure = tlsFailure(error);
  if (failure !== undefined) return `cannot connect to the sidecar at ${address}: ${failure}`;
  const why = /\bE[A-Z]{4,}\b/.exec(error.message)?.[0];
  const where = `cannot reach a sidecar at ${address}${why === undefined ? "" : ` (${why})`}`;
  const orElse = hasConnectionOptions ? "set --address or ONCEWARD_ADDRESS" : "correct the address";
  return `${where}: start one with "onceward serve", or ${orElse}`;
}
