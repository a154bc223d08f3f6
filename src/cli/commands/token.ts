import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { Command, InvalidArgumentError, Option } from "commander";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { readErrorReason } from "../../base/file-text.ts";
import { DEFAULT_NAMESPACE } from "../../base/limits.ts";
import { ENTRY_FIELDS } from "../../config/access/file.ts";
import { type Grant, ROLES, type Role, TOKEN_PREFIX, tokenDigest } from "../../config/access/grant.ts";
import { printError, usageError, withExitCode } from "../exit.ts";
import { printable } from "../format.ts";
import { parseWith, withExample } from "../options.ts";
import { print, printJson } from "../output.ts";

const TOKEN_BYTES = 32;

interface TokenOptions {
  readonly role: Role;
  readonly namespace?: Grant["namespaces"];
  readonly out?: string;
  readonly json?: true;
}

export function tokenCommand(): Command {
  const command = new Command("token")
    .description(
      "Creates a random token. Prints its entry for the access file on stdout, and the token itself on stderr. " +
        "Needs no running sidecar.",
    )
    .argument("<name>", "the caller's name in errors and the audit log", parseWith(ENTRY_FIELDS.name.schema))
    .addOption(
      new Option("--role <role>", ROLES.join(", ")).default("caller").argParser(parseWith(ENTRY_FIELDS.role.schema)),
    )
    .option("--namespace <names>", 'granted namespaces, comma-separated, or "*" (default: default)', addNamespaces)
    .option("--out <file>", "write the token to a new file that only you can read, instead of printing it")
    .option("--json", "print one JSON object with the entry and the token");
  return withExample(command, "onceward token payments-api --out payments.token >> access.yaml").action(
    withExitCode(createToken),
  );
}

function addNamespaces(text: string, before: Grant["namespaces"] | undefined): Grant["namespaces"] {
  const added = parseWith(ENTRY_FIELDS.namespaces.schema)(text);
  if (before === undefined) return added;
  if (before === "*" || added === "*") throw new InvalidArgumentError('"*" cannot be combined with other namespaces.');
  return new Set([...before, ...added]);
}

async function createToken(name: string, { role, namespace, out, json }: TokenOptions): Promise<ExitCode> {
  const token = TOKEN_PREFIX + randomBytes(TOKEN_BYTES).toString("base64url");
  const namespaces = namespace === "*" ? namespace : [...(namespace ?? [DEFAULT_NAMESPACE])];
  const entry = { name, token_sha256: tokenDigest(token), namespaces, role };
  if (out !== undefined) writeToken(out, token);
  if (json) printJson({ entry, ...(out === undefined && { token }) });
  else {
    // JSON values are valid YAML, whatever the name contains.
    const fields = Object.entries(entry).map(([field, value]) => `${field}: ${JSON.stringify(value)}`);
    print(`  - ${fields.join("\n    ")}`);
    if (out === undefined) printError(`the token is shown only once: ${token}`);
  }
  return EXIT_CODE.done;
}

function writeToken(path: string, token: string): void {
  try {
    writeFileSync(path, `${token}\n`, { flag: "wx", mode: 0o600 });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const reason = code === "ENOENT" ? "its directory does not exist" : readErrorReason(error);
    const problem = code === "EEXIST" ? "it exists and may hold a token in use: choose another name" : reason;
    throw usageError(`cannot create ${printable(path)}: ${problem}`, error);
  }
}
