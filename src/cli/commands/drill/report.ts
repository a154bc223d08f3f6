/** The drill's report for people: what was done, what it means for a customer, and how to fix it. */
import {
  type DrillCase,
  type DrillPlan,
  type DrillResult,
  isFailure,
  ON_REQUEST,
  SCENARIOS,
  type Scenario,
  type Verdict,
  whyUnavailable,
} from "../../../drill/plan.ts";
import { printable } from "../../format.ts";
import { formatFields, paint, type Tone, table } from "../../output.ts";
import { conclude } from "./conclusion.ts";

/** From the worst to the best. */
const VERDICTS: readonly Verdict[] = ["duplicated", "lost", "wrong", "blocked", "held", "not-reached", "once"];

const WORDS_SHOWN = 12;

const TESTS: Readonly<Record<Scenario, string>> = {
  retry: "the same request again",
  concurrent: "copies of a request at the same time",
  disconnect: "the client disconnects and retries",
  "changed-body": "the same key with another body",
  "bad-signature": "a wrong or missing signature",
  "stale-signature": "a signature that is an hour old",
  "out-of-order": "every order of the events, with duplicates",
  restart: "the same request after a restart",
  crash: "the service is killed; the client retries until it succeeds",
  "lost-reply": "a dependency's reply, or the request to it, is lost; the client retries",
  "error-reply": "an HTTP dependency responds 429, 503 or 500; the client retries",
};

interface Advice {
  readonly means: string;
  readonly fix: string;
  readonly page?: string;
}

const EXACTLY_ONCE = "docs/guarantees.md#exactly-once-effects";
const ONE_TRANSACTION = "Commit the key and the effect in one transaction, or pass the key on to the provider.";
const CLAIM_FIRST = "Claim the key atomically before the effect, with a unique constraint or onceward's once().";
const DUPLICATE_FIXES: Readonly<Partial<Record<Scenario, string>>> = {
  "changed-body": "Identify a request by its key alone, and reject a used key that comes with another body.",
  restart: "Store the keys in a database, not in the memory of the process.",
  crash: ONE_TRANSACTION,
  "lost-reply": `A failed call may still have taken effect, so do not release the key.\n${ONE_TRANSACTION}`,
  "error-reply": [
    "Send the provider the same idempotency key in every retry: a call that got a 500 may have taken effect.",
    "Respond to a provider's error with 502, not its status, and keep the key.",
    "Put a retry loop around the transaction, not inside it, where each try adds its writes.",
  ].join("\n"),
};
const REJECTED_AFTER_EFFECT: Advice = {
  means: "The effect happened, but the client got a rejection: a customer would pay again with a new key.",
  fix: [
    "Look up the key before any check of data that the effect changes, such as a balance: check inside inTx.",
    "Respond with a 5xx if a call to a dependency fails, because it may have taken effect.",
  ].join("\n"),
  page: "docs/once.md#an-effect-row",
};
const WRONG: Readonly<Partial<Record<Scenario, Advice>>> = {
  "bad-signature": {
    means: "Anyone who knows the URL can forge an event, such as a payment that was never made.",
    fix: "Verify the signature over the raw body before you do anything else.",
    page: "docs/webhooks.md",
  },
  "stale-signature": {
    means: "Anyone who has captured a delivery can replay it later.",
    fix: "Reject a signature whose timestamp is more than a few minutes old.",
    page: "docs/webhooks.md",
  },
};

function adviceFor({ scenario, verdict, step }: DrillCase): Advice | undefined {
  switch (verdict) {
    case "duplicated": {
      const means = "One request took effect more than once: a customer would be charged twice.";
      return { means, fix: DUPLICATE_FIXES[scenario] ?? CLAIM_FIRST, page: EXACTLY_ONCE };
    }
    case "lost": {
      const means =
        "The client got a 2xx but nothing happened: a customer's order would be confirmed and then missing.";
      if (scenario === "error-reply") {
        const fix = "Check the status of the provider's response, and throw a failure that its SDK returns as a value.";
        return { means, fix, page: "docs/once.md#outcomes" };
      }
      return {
        means,
        fix: `Return a 2xx only after the effect or its job is committed, and a 5xx on errors.\n${ONE_TRANSACTION}`,
        page: EXACTLY_ONCE,
      };
    }
    case "wrong":
      if (step !== null) return REJECTED_AFTER_EFFECT;
      return (
        WRONG[scenario] ?? {
          means: "A late or repeated event corrupts the state: a customer's shipped order could become unpaid again.",
          fix: "Store the last applied version with the state. Ignore older events, and reject early ones.",
          page: "docs/ordering.md",
        }
      );
    case "blocked":
      return {
        means: "Nothing failed in the service, yet no retry succeeds: a customer could not make this payment.",
        fix: "Release the key if the request ends before its effect, and do not store the error of a disconnect.",
      };
    case "held":
      return {
        means: [
          "No retry succeeded, so a customer would wait until the key expires or someone resolves it.",
          "If it expires after the effect has happened, a retry may repeat the effect. That is untested.",
        ].join("\n"),
        fix: [
          "If the key expires, set --settle above its lifetime. If it must never stay held, pass --fail-on-held.",
          "If that response is how the service replays a success, pass its status as --success-status.",
        ].join("\n"),
        page: EXACTLY_ONCE,
      };
    case "not-reached":
      return {
        means: "This step did not occur again as traced, so it is untested. A heartbeat or a login can do that.",
        fix: "Run one worker, and turn off background traffic to the dependency during the drill.",
      };
    case "once":
      return undefined;
  }
}

export function skippedScenarios(plan: DrillPlan): { scenario: Scenario; reason: string }[] {
  const skipped = SCENARIOS.filter((scenario) => !plan.scenarios.includes(scenario));
  return skipped.map((scenario) => {
    const unselected = scenario === ON_REQUEST ? `needs --only ${scenario}` : "not selected by --only";
    return { scenario, reason: whyUnavailable(scenario, plan) ?? unselected };
  });
}

export function drillReport(plan: DrillPlan, result: DrillResult): string {
  const { cases, steps, notes } = result;
  const conclusion = conclude(plan, result);
  const rows = plan.scenarios.map((scenario) => {
    const own = cases.filter((one) => one.scenario === scenario);
    return [scenario, tally(own), TESTS[scenario]];
  });
  const skipped = skippedScenarios(plan).map(({ scenario, reason }) => [scenario, paint("quiet", "skipped"), reason]);
  const replies = [...Map.groupBy(steps, ({ dependency }) => dependency)].map(([name, own]) => {
    const words = own.slice(0, WORDS_SHOWN).map(({ word }) => word ?? "?");
    const list = `${words.join(", ")}${own.length > WORDS_SHOWN ? ", …" : ""}`;
    return `${own.length} from ${name}${words.every((word) => word === "?") ? "" : ` (${list})`}`;
  });
  const groups = Map.groupBy(cases, ({ scenario, verdict }) => `${scenario} ${verdict}`);
  const sections = [
    steps.length === 0 ? "" : `Each reply from a dependency is a step. One request has ${replies.join(" and ")}.`,
    table(["SCENARIO", "RESULT", "TEST"], [...rows, ...skipped]),
    ...[...groups.values()].map(finding),
    notes.map((note) => `Note: ${note}`).join("\n"),
    paint(conclusion.tone, conclusion.text),
  ];
  return sections.filter((text) => text !== "").join("\n\n");
}

function toneOf(verdict: Verdict): Tone {
  if (isFailure(verdict, { failsOnHeld: false })) return "bad";
  return verdict === "once" ? "good" : "doubtful";
}

function tally(cases: readonly DrillCase[]): string {
  const parts = VERDICTS.flatMap((verdict) => {
    const own = cases.filter((one) => one.verdict === verdict);
    const word = verdict === "once" && own[0]?.effects === 0 ? "rejected" : verdict.replace("-", " ");
    return own.length === 0 ? [] : [paint(toneOf(verdict), `${own.length} ${word}`)];
  });
  return parts.join(", ");
}

/** Explains the first of the cases that share a scenario and a verdict. */
function finding([first, ...others]: readonly DrillCase[]): string {
  const advice = first && adviceFor(first);
  if (first === undefined || advice === undefined) return "";
  const steps = [...new Set(others.flatMap(({ step }) => step ?? []))].sort((a, b) => a - b);
  const where = steps.length === 0 ? "" : `, including ${steps.length === 1 ? "step" : "steps"} ${steps.join(", ")}`;
  const also = `${others.length} more ${others.length === 1 ? "case" : "cases"}${where}`;
  const isReached = first.verdict !== "not-reached";
  const fields = formatFields([
    [isReached ? "  Test" : "  Planned", first.action],
    isReached ? ["  Result", printable(first.observed)] : undefined,
    ["  Key", first.key],
    others.length === 0 ? undefined : ["  Also", also],
    ["  Impact", advice.means],
    ["  Fix", advice.fix],
    advice.page === undefined ? undefined : ["  See", `${advice.page} in the onceward repository`],
  ]);
  return `${paint(toneOf(first.verdict), `${first.scenario}: ${first.verdict.replace("-", " ")}`)}\n${fields}`;
}
