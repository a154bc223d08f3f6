/** What the driver does for a gRPC call: it serves a handler behind the interceptor, and calls it. */
import { status } from "@grpc/grpc-js";
import type { Onceward } from "../../../clients/typescript/src/index.ts";
import { retryAfterOf, serveCharges } from "./charges.ts";
import { optionsOf, type Settings } from "./driver-http.ts";

export interface AskedGrpc extends Settings {
  readonly key: string;
  readonly retry_on?: readonly (keyof typeof status)[];
  readonly handler: { readonly returns?: string; readonly status?: keyof typeof status; readonly text?: string };
}

export async function callGrpc(client: Onceward, asked: AskedGrpc): Promise<object> {
  let runs = 0;
  const { returns = "", status: code, text = "" } = asked.handler;
  const charges = await serveCharges(
    client,
    (_call, done) => {
      runs++;
      if (code === undefined) done(null, { value: returns });
      else done({ code: status[code], details: text });
    },
    { ...optionsOf(asked), retryOn: asked.retry_on?.map((name) => status[name]) },
  );
  const { details, isReplayed, ...answer } = await charges.ask(asked.key, asked.scope);
  charges.close();
  return { ...answer, retry_after_ms: retryAfterOf(details), replayed: isReplayed, handler_runs: runs };
}
