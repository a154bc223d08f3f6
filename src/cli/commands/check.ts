import { Command } from "commander";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { printError, withExitCode } from "../exit.ts";
import { printable } from "../format.ts";
import { checkHealth, type SidecarHealth } from "../health.ts";
import { type ConnectionOptions, withConnection, withExample } from "../options.ts";
import { print, printJson } from "../output.ts";
import { connected } from "../sidecar.ts";

interface CheckOptions extends ConnectionOptions {
  readonly service: string;
}

export function checkCommand(): Command {
  const command = new Command("check")
    .description(
      "Checks a sidecar's readiness with grpc.health.v1. Exit status: 0 if ready, 1 if it reports not ready.",
    )
    .option("--service <name>", "a service's full name, such as onceward.v1.LeaseService", "");
  return withExample(withConnection(command), "onceward check --address unix:/run/onceward/onceward.sock").action(
    withExitCode(check),
  );
}

async function check({ address, service, timeout, json }: CheckOptions): Promise<ExitCode> {
  const condition = await checkHealth({ address, service, timeoutMs: timeout });
  const reasons = condition.kind === "unreachable" ? [] : await reasonsOf(address, timeout);
  if (json) printJson({ address, service, condition: condition.kind, ...(reasons.length > 0 && { reasons }) });
  else if (condition.kind !== "unreachable") print([condition.kind, ...reasons.map(printable)].join("\n"));
  if (condition.kind === "unreachable") printError(`no response from ${address}: ${printable(condition.why)}`);
  return exitCodeOf(condition);
}

/** Warnings that say why something is not served. */
const NOT_SERVED: ReadonlySet<string> = new Set(["NOT_SERVED", "WRITES_REFUSED", "INBOX_PERMISSION"]);

/** What is not served, and what mends it; nothing where the sidecar does not say. */
async function reasonsOf(address: string, timeoutMs: number): Promise<readonly string[]> {
  try {
    const { warnings, leases } = await connected(address, timeoutMs, (call) => call("AdminService/GetServerInfo", {}));
    const reasons = warnings.filter(({ code }) => NOT_SERVED.has(code)).map(({ message }) => message);
    // In the store of the records they are as that is.
    return leases?.kind === "quorum" && !leases.serving ? [...reasons, `leases: ${leases.reason}`] : reasons;
  } catch {
    return [];
  }
}

function exitCodeOf({ kind }: SidecarHealth): ExitCode {
  if (kind === "serving") return EXIT_CODE.done;
  return kind === "unreachable" ? EXIT_CODE.unavailable : EXIT_CODE.no;
}
