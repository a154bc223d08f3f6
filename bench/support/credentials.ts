import { join } from "node:path";
import { accessFileText, TOKENS, writeCredentials } from "../../test/support/secured.ts";
import type { CallerCredentials } from "../load/protocol.ts";

/** The settings of a sidecar that requires a token, with or without TLS, and what its caller needs. */
export function secure(directory: string, name: string, secured: "token" | "tls") {
  const { ca, server, write } = writeCredentials(join(directory, `${name}-credentials`));
  const access = write("access.yaml", accessFileText([{ name: "bench", role: "caller", tokens: [TOKENS.caller] }]));
  const tls = { ONCEWARD_TLS_CERTIFICATE: server.good.certificate, ONCEWARD_TLS_PRIVATE_KEY: server.good.privateKey };
  const credentials: CallerCredentials = { token: TOKENS.caller, ...(secured === "tls" && { ca }) };
  return { env: { ONCEWARD_ACCESS: access, ...(secured === "tls" && tls) }, credentials };
}
