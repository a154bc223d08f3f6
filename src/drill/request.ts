/** Builds, signs and sends the drill's requests. */
import { randomBytes } from "node:crypto";
import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { TLSSocket } from "node:tls";
import { systemClock } from "../base/clock.ts";
import { runAfter } from "../base/wait.ts";
import { SENDERS, signatureHeaders } from "../config/webhook-senders.ts";
import { senderSigner } from "../proxy/inbox/signing.ts";
import { quote, type RequestTemplate, type Webhook } from "./plan.ts";

/** Well beyond the usual tolerance of five minutes. */
const STALE_MS = 3_600_000;
const RESPONSE_LENGTH_KEPT = 1000;

export interface Copy {
  readonly key: string;
  /** Index of the body; the first by default. */
  readonly event?: number;
  readonly flaw?: "changed-body" | "wrong-secret" | "unsigned" | "tampered" | "stale";
  /** Disconnects after the request is written, when this resolves. No response is then reported. */
  readonly disconnect?: () => Promise<unknown>;
  /** Overrides `--timeout`. */
  readonly timeoutMs?: number | undefined;
  /** Called when the request is written. */
  readonly onSent?: () => void;
}

export interface Received {
  /** Undefined without a complete response. */
  readonly status: number | undefined;
  readonly isCertificateRejected?: boolean;
  /** The status with the beginning of the body, or the network error. */
  readonly text: string;
}

function noResponse(reason: string): Received {
  return { status: undefined, text: `no response (${reason})` };
}

/** The header in which a sender identifies an event; undefined if the id is in the body. */
export function keyHeader(webhook: Webhook | undefined): string | undefined {
  if (webhook === undefined) return "idempotency-key";
  const source = SENDERS[webhook.scheme].id;
  return source.kind === "header" ? source.names[0]?.toLowerCase() : undefined;
}

/** Never rejects. Each request has its own connection, so none is lost on a connection to a killed service. */
export function sendCopy(template: RequestTemplate, copy: Copy, timeoutMs: number, signal: AbortSignal) {
  const { url, headers, body } = build(template, copy);
  return new Promise<Received>((resolve) => {
    const open = url.protocol === "https:" ? httpsRequest : httpRequest;
    const request = open(url, { method: template.method, headers, agent: false, signal });
    const cancelTimeout = runAfter(timeoutMs, () => end(noResponse(`timeout after ${timeoutMs / 1000}s`)));
    const end = (reply: Received) => {
      cancelTimeout();
      request.destroy();
      resolve(reply);
    };
    const fail = (error: NodeJS.ErrnoException) => {
      const { socket } = request;
      const isCertificateRejected = socket instanceof TLSSocket && error.code === String(socket.authorizationError);
      end({ ...noResponse(error.code ?? error.message), isCertificateRejected });
    };
    request.on("error", fail).on("response", (response) => {
      const status = response.statusCode ?? 0;
      let kept = "";
      response.setEncoding("utf8").on("error", fail);
      response.on("data", (text: string) => {
        if (kept.length < RESPONSE_LENGTH_KEPT) kept += text;
      });
      response.on("end", () => {
        const text = `HTTP ${status}${kept.trim() === "" ? "" : ` ${quote(kept)}`}`;
        end(copy.disconnect === undefined ? { status, text } : noResponse("disconnected"));
      });
    });
    request.end(body, () => {
      copy.onSent?.();
      void copy.disconnect?.().then(() => end(noResponse("disconnected")));
    });
  });
}

function build({ url, headers: given, bodies, webhook }: RequestTemplate, { key, event = 0, flaw }: Copy) {
  const fill = (text: string) => text.replaceAll("{key}", key);
  const original = bodies[event] ?? "";
  const bytesOf = (isChanged: boolean) => Buffer.from(fill(isChanged ? changeBody(original) : original), "latin1");
  const body = bytesOf(flaw === "changed-body" || flaw === "tampered");
  const headers = new Map([["content-type", "application/json"]]);
  const idHeader = keyHeader(webhook);
  const hasOwnKey = webhook === undefined && [...given.values()].some((value) => value.includes("{key}"));
  if (idHeader !== undefined && !hasOwnKey) headers.set(idHeader, event === 0 ? key : `${key}-${event + 1}`);
  for (const [name, value] of given) {
    if (value === "") headers.delete(name);
    else headers.set(name, fill(value).replaceAll("{event}", String(event + 1)));
  }
  if (webhook !== undefined && flaw !== "unsigned") sign(webhook, headers, bytesOf(flaw === "changed-body"), flaw);
  headers.delete("transfer-encoding");
  headers.set("content-length", String(body.length));
  return { url: new URL(fill(url)), headers: Object.fromEntries(headers), body };
}

function sign({ scheme, secret }: Webhook, headers: Map<string, string>, body: Buffer, flaw: Copy["flaw"]): void {
  // The signer renews the signature headers that a request has.
  const [usual = ""] = signatureHeaders(SENDERS[scheme]);
  const signer = senderSigner(
    SENDERS[scheme],
    [flaw === "wrong-secret" ? { kind: "shared", key: randomBytes(32) } : secret],
    { headers: [usual, "", ...[...headers].flat()], secretId: undefined },
    systemClock.now() - (flaw === "stale" ? STALE_MS : 0),
  );
  signer?.update(body);
  const signed = signer?.headers() ?? [];
  for (let at = 0; at < signed.length; at += 2) headers.set(signed[at]?.toLowerCase() ?? "", signed[at + 1] ?? "");
}

/** A different body that is still valid: its last number changes, or else it gets another field. */
export function changeBody(body: string): string {
  const isJson = /^\s*(\[|\{(?!key\}))/.test(body);
  const tokens = [...body.matchAll(isJson ? /"(?:[^"\\]|\\.)*"|(\d+)/g : /[=>](\d+)(?=[&<\s]|$)/g)];
  const number = tokens.findLast(([, digits]) => digits !== undefined);
  if (number !== undefined) {
    const last = number.index + number[0].length - 1;
    return body.slice(0, last) + (body[last] === "9" ? 8 : Number(body[last]) + 1) + body.slice(last + 1);
  }
  if (/^\s*\{\s*\}\s*$/.test(body)) return '{"drill":1}';
  if (/^\s*\{\s*"/.test(body)) return body.replace("{", '{"drill":1,');
  return /^[^\s=]+=\S*$/.test(body) ? `${body}&drill=1` : `${body}\n`;
}
