/** Deliveries that are signed by the senders' own libraries. */
import { sign } from "@octokit/webhooks-methods";
import { Webhook } from "standardwebhooks";
import Stripe from "stripe";
import { SENDER_SECRETS, type Sent } from "../../support/webhook-senders.ts";

export const FORM = { "content-type": "application/x-www-form-urlencoded" } as const;

/** JSON that is too deep for a recursive parser. */
export const DEEP = "[".repeat(20_000) + "]".repeat(20_000);

const textOf = (payload: object | string) => (typeof payload === "string" ? payload : JSON.stringify(payload));

function sent(body: string, headers: Sent["headers"]): Sent {
  return { headers: { "content-type": "application/json", ...headers }, body: Buffer.from(body) };
}

export function fromStripe(event: object | string): Sent {
  const payload = textOf(event);
  const signature = Stripe.webhooks.generateTestHeaderString({ payload, secret: SENDER_SECRETS.stripe });
  return sent(payload, { "stripe-signature": signature });
}

export async function fromGitHub(id: string, event: object | string, headers: Sent["headers"] = {}): Promise<Sent> {
  const isForm = headers["content-type"] === FORM["content-type"];
  const body = isForm ? String(new URLSearchParams({ payload: textOf(event) })) : textOf(event);
  const signature = await sign(SENDER_SECRETS.github, body);
  return sent(body, {
    "x-github-delivery": id,
    "x-github-event": "issues",
    "x-hub-signature-256": signature,
    ...headers,
  });
}

export function gitHubTarget(type: "integration" | "repository", id: string): Sent["headers"] {
  return { "x-github-hook-installation-target-type": type, "x-github-hook-installation-target-id": id };
}

export function issueAt(id: number, second: number): object {
  return { issue: { id, updated_at: `2026-12-24T20:00:0${second}Z` } };
}

export function fromStandard(id: string, event: object, secret = SENDER_SECRETS.standard): Sent {
  // Tests shift `Date.now`, which `new Date()` does not call.
  const [body, now] = [textOf(event), new Date(Date.now())];
  return sent(body, {
    "webhook-id": id,
    "webhook-timestamp": String(Math.floor(now.getTime() / 1000)),
    "webhook-signature": new Webhook(secret).sign(id, now, body),
  });
}
