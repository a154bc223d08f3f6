import { Command } from "commander";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { withExitCode } from "../exit.ts";
import { printable } from "../format.ts";
import { type ConnectionOptions, withConnection, withExample } from "../options.ts";
import { formatFields, print, printJson } from "../output.ts";
import { withClient } from "../sidecar.ts";

/** What a sidecar without access control grants. */
const ANYONE = { name: "", role: "operator", namespaces: ["*"] };

export function whoamiCommand(): Command {
  const command = new Command("whoami").description(
    "Shows the name, role and namespaces that the sidecar grants to your token or certificate.",
  );
  return withExample(withConnection(command), "ONCEWARD_TOKEN_FILE=payments.token onceward whoami").action(
    withExitCode(whoami),
  );
}

async function whoami(options: ConnectionOptions): Promise<ExitCode> {
  const { caller } = await withClient(options, (call) => call("AdminService/GetServerInfo", {}));
  const { name, role, namespaces } = caller ?? ANYONE;
  if (options.json) printJson({ authenticated: caller !== undefined, name, role, namespaces });
  else {
    print(
      formatFields([
        ["name", caller === undefined ? "none: this sidecar has no access control" : printable(name)],
        ["role", printable(role)],
        ["namespaces", printable(namespaces.join(", "))],
      ]),
    );
  }
  return EXIT_CODE.done;
}
