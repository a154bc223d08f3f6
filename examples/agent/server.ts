/**
 * An MCP server whose tool refunds once, however often a model or its host repeats the call. It reads SHOP_USER,
 * PROVIDER_URL and ONCEWARD_ADDRESS. docs/agents.md explains the design.
 */
import { McpServer } from "@modelcontextprotocol/server";
import { serveStdio } from "@modelcontextprotocol/server/stdio";
import { z } from "zod";
import {
  Fatal,
  NotRun,
  NotStored,
  type OnceAttempt,
  openOnceward,
  Retryable,
} from "../../clients/typescript/src/index.ts";

const env = z
  .object({ SHOP_USER: z.string().min(1), PROVIDER_URL: z.url({ protocol: /^https?$/ }) })
  .parse(process.env);
const onceward = openOnceward(); // ONCEWARD_ADDRESS, or 127.0.0.1:7600

const KEY_BYTES_MAX = 512; // the sidecar's limit
const PROVIDER_TIMEOUT_MS = 20_000;
const RETENTION_MS = 90 * 86_400_000;
/** After these errors, the provider has certainly received nothing. */
const NOT_CONNECTED = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"];

// The model reads these texts and decides what to do next. Another order or amount would be another refund.
const DESCRIPTION = "Refunds an amount of an order. Calls with the same order and cents are one refund.";
const LATER = "Call again in a minute with the same order and cents. Do not change them.";
const INVALID =
  "This call refunded nothing. Call again with the order's id, cents as a positive integer, and a reason.";
const REFUSED = "This refund was refused. Do not try it again with any arguments. Tell the user.";
const RUNNING = `This refund may still be running. ${LATER}`;
const UNAVAILABLE = `Refunds are unavailable. This call refunded nothing, but an earlier call may have. ${LATER}`;
const UNCONFIRMED = `This refund is not confirmed, but may have happened. ${LATER}`;
const HELD = "This refund may have happened. Do not try it again with any arguments. Tell the user to have it checked.";

const Arguments = z.object({
  order: z
    .string(INVALID)
    .min(1)
    .refine((order) => order.isWellFormed(), INVALID),
  cents: z.int(INVALID).positive(),
  reason: z.string(INVALID),
});
const Refund = z.object({ id: z.string() });

/** It does not get the tool call's signal, because a cancellation must not interrupt a refund. */
async function callProvider(path: string, request?: RequestInit): Promise<unknown> {
  const signal = AbortSignal.timeout(PROVIDER_TIMEOUT_MS);
  const url = env.PROVIDER_URL.replace(/\/$/, "") + path;
  const response = await fetch(url, { ...request, signal, redirect: "error" }).catch((error) => {
    throw NOT_CONNECTED.includes(error.cause?.code) ? new Retryable("the provider is unreachable") : error;
  });
  if (response.status === 402) throw new Fatal("the provider refused the refund");
  if (!response.ok) throw new Error(`the provider responded with ${response.status}`);
  return response.json();
}

async function refund({ order, cents }: z.infer<typeof Arguments>) {
  // The key names the intent. It omits the call's id and the reason, which change on a retry.
  const key = [env.SHOP_USER, order, cents].map(encodeURIComponent).join("/");
  if (key.length > KEY_BYTES_MAX) return failure(INVALID);

  let hasRun = false;
  const send = async (attempt: OnceAttempt) => {
    hasRun = true;
    const body = JSON.stringify({ order, cents, reference: attempt.downstreamKeyOf("refund") });
    const headers = { "content-type": "application/json" };
    return Refund.parse(await callProvider("/refunds", { method: "POST", headers, body }));
  };
  const ask = async (attempt: OnceAttempt) => {
    const found = await callProvider(`/refunds?reference=${attempt.downstreamKeyOf("refund")}`);
    const [result] = Refund.array().parse(found);
    // Finding nothing keeps the key held, because the request may still arrive.
    return result && { happened: true, result };
  };

  try {
    const result = await onceward.once("refund", key, send, { ask, retentionMs: RETENTION_MS });
    return success(result, hasRun);
  } catch (error) {
    console.error(`refund ${key}: ${error}`); // stdout belongs to the protocol
    if (error instanceof NotStored) return success(error.result, hasRun);
    if (error instanceof NotRun && error.outcome === "resultGone") return success(undefined, hasRun);
    return failure(adviceFor(error));
  }
}

function adviceFor(error: unknown): string {
  const outcome = error instanceof NotRun ? error.outcome : undefined;
  if (error instanceof Fatal || outcome === "failed") return REFUSED;
  if (outcome === "inProgress") return RUNNING;
  if (outcome === "unresolved") return HELD;
  return error instanceof Retryable || error instanceof NotRun ? UNAVAILABLE : UNCONFIRMED;
}

/** There is no id if the result has expired, or if an operator resolved the record without one. */
function success(result: unknown, hasRun: boolean) {
  const id = Refund.safeParse(result).data?.id;
  const done = hasRun ? "Refunded." : "An earlier call refunded this. Nothing was refunded again.";
  return { content: [{ type: "text" as const, text: id ? `${done} The refund's id is ${id}.` : done }] };
}

function failure(text: string) {
  return { content: [{ type: "text" as const, text }], isError: true };
}

const connection = serveStdio(() => {
  const server = new McpServer({ name: "shop", version: "1.0.0" });
  server.registerTool("refund", { description: DESCRIPTION, inputSchema: Arguments }, refund);
  return server;
});

// Stop reading, as when stdin closes. Node exits after the running refunds have stored their results.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => void connection.close());
