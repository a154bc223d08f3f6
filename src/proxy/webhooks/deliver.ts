/** Hands an event to the service, and notes whether it has taken it. */
import type { IncomingMessage } from "node:http";
import { sha256 } from "../../base/sha256.ts";
import { sleep } from "../../base/wait.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import type { GuardedAttempt } from "../../service/attempt.ts";
import { ATTEMPT_HEADER, endToEnd, TOKEN_HEADER, without } from "../http/headers.ts";
import { type ServiceAnswer, type ServiceSilence, send } from "../http/send.ts";
import type { Upstream } from "../http/upstream.ts";

/** Longest answer that is passed on, bytes. Senders show the first few thousand. */
const ANSWER_BYTES_MAX = 1024 * 1024;
/** How long the service may take, ms. Its sender has left long before, and comes again. */
const SERVICE_MS_MAX = 10 * 60_000;
/** How long a sender waits for its answer because that cannot be recorded yet, ms. */
const RECORDING_MS_MAX = 1000;
const NOT_SENT_ON: ReadonlySet<string> = new Set(["content-length", "expect"]);
/** Digest of the payload in a record's metadata. */
const DIGEST = "webhook-sha256";

interface Passing {
  readonly request: IncomingMessage;
  readonly body: Buffer;
  readonly webhook: WebhookSettings;
  readonly attempt: GuardedAttempt;
}

/** What the service said; undefined = nothing. Its status counts, also where the rest of the answer is cut. */
export async function deliver(
  upstream: Upstream,
  { request, body, webhook, attempt }: Passing,
): Promise<ServiceAnswer | undefined> {
  const { method = "POST", url = "", rawHeaders } = request;
  const token = attempt.token === undefined ? [] : [TOKEN_HEADER, attempt.token];
  const headers = [...without(endToEnd(rawHeaders), NOT_SENT_ON), ...token, ATTEMPT_HEADER, String(attempt.number)];
  const asked = { method, path: servicePath(webhook, url), headers };
  const answer = await within(SERVICE_MS_MAX, send(upstream, asked, { body, answerMax: ANSWER_BYTES_MAX }));
  await within(RECORDING_MS_MAX, record(attempt, { answer, body, rememberMs: webhook.remember }));
  return answer !== undefined && "status" in answer ? answer : undefined;
}

interface Ended {
  /** Undefined = the service took too long. */
  readonly answer: ServiceAnswer | ServiceSilence | undefined;
  readonly body: Buffer;
  readonly rememberMs: number;
}

/** Whatever is no 2xx is a failure to the sender, who comes again: then the service is called again. */
async function record(attempt: GuardedAttempt, { answer, body, rememberMs }: Ended): Promise<void> {
  if (answer === undefined) await attempt.letRetry("the service took too long");
  else if ("sent" in answer) await (answer.sent ? attempt.letRetry("the service gave no answer") : attempt.release());
  else if (!wasTaken(answer)) await attempt.letRetry(`the service answered ${answer.status}`);
  else {
    const metadata = { status: String(answer.status), [DIGEST]: digestOf(body) };
    await attempt.succeed({ body: Buffer.alloc(0), contentType: "", metadata }, { rememberMs });
  }
}

/** What a promise resolves with; undefined = it takes longer than `ms`, and goes on. */
async function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  const over = new AbortController();
  try {
    return await Promise.race([work, sleep(ms, over.signal).then(() => undefined)]);
  } finally {
    over.abort();
  }
}

export function wasTaken({ status }: Pick<ServiceAnswer, "status">): boolean {
  return status >= 200 && status < 300;
}

/** Whether a record is that of this payload, as far as it still says so. */
export function isOfPayload(metadata: Readonly<Record<string, string>> | null | undefined, body: Buffer): boolean {
  const digest = metadata?.[DIGEST];
  return digest === undefined || digest === digestOf(body);
}

/** With the query that the sender has been given. */
export function servicePath({ upstream }: WebhookSettings, url: string): string {
  const [query = ""] = /\?[^#]*/.exec(url) ?? [];
  return upstream + query;
}

function digestOf(body: Buffer): string {
  return sha256(body).toString("hex");
}
