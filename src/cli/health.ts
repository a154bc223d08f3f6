import { OncewardError } from "../../clients/typescript/src/index.ts";
import { tlsFailure } from "./failure.ts";
import { connected } from "./sidecar.ts";

/** The health that a sidecar reports; `unreachable` = there is no answer. */
export type SidecarHealth =
  | { readonly kind: "serving" | "not serving" | "no such service" }
  | { readonly kind: "unreachable"; readonly why: string };

interface HealthCheck {
  readonly address: string;
  /** A service's full name; empty = the process as a whole. */
  readonly service: string;
  readonly timeoutMs: number;
}

/** Asks once over a connection of its own. Rejects only if the client's credential settings are invalid. */
export async function checkHealth({ address, service, timeoutMs }: HealthCheck): Promise<SidecarHealth> {
  try {
    const { status } = await connected(address, timeoutMs, (call) => call("Health/Check", { service }));
    return { kind: status === "SERVING" ? "serving" : "not serving" };
  } catch (error) {
    if (!(error instanceof OncewardError)) throw error;
    if (error.code === "NOT_FOUND") return { kind: "no such service" };
    return { kind: "unreachable", why: tlsFailure(error) ?? error.message };
  }
}
