/** What a sender, or whoever reads its log of deliveries, is told about one that is not passed on. */
import type { WebhookSettings } from "../../config/webhooks.ts";
import type { Problem } from "../http/problem.ts";
import type { Distrust } from "./verify.ts";

export type WebhookRefusal =
  | Distrust
  | { readonly kind: "id_missing"; readonly header: string }
  | { readonly kind: "id_reused" | "unordered" };

/** What has happened and what mends it. Nothing here helps to make a signature. */
export function refusalProblem(refusal: WebhookRefusal, { tolerance, sequence = [] }: WebhookSettings): Problem {
  return { name: `webhook_${refusal.kind}`, detail: detailOf(refusal, tolerance, `json:/${sequence.join("/")}`) };
}

function detailOf(refusal: WebhookRefusal, toleranceMs: number, sequence: string): string {
  switch (refusal.kind) {
    case "unsigned":
      return `${refusal.header} is missing: have the sender sign its webhooks, with the secret that is known here.`;
    case "malformed":
      return `${refusal.header} must be ${refusal.form}: look who calls, and whether a proxy changes headers.`;
    case "wrong_signature":
      return "No signature fits: compare the secret with the sender's, and look whether a proxy changes the body.";
    case "too_old":
      return `${apart(refusal.byMs, "ago", toleranceMs)}: set the clock here, or have it delivered again.`;
    case "too_new":
      return `${apart(refusal.byMs, "in the future", toleranceMs)}: set the clock here.`;
    case "id_missing":
      return `${refusal.header} is missing, which tells one event from another: have the proxy in front hand it on.`;
    case "id_reused":
      return "Another event was taken under this id: have the sender give each event an id of its own.";
    case "unordered":
      return `There is no number and no instant at ${sequence}: write in the settings where this payload has it.`;
  }
}

function apart(byMs: number, when: string, toleranceMs: number): string {
  return `It was signed ${Math.ceil(byMs / 1000)} s ${when}, and ${toleranceMs / 1000} s are allowed`;
}
