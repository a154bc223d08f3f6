import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { freshFolder } from "../support/sidecar.ts";
import { BUILDING, LANGUAGES, useClone } from "./run.ts";
import { SCENARIOS } from "./scenarios.ts";

const { root, example } = useClone();

it.each(LANGUAGES)("the checkout in %s passes with 200 orders", BUILDING, async (language) => {
  const { status, output } = await example(language, "--orders=200", "--patience=300").ended;
  expect(status, output).toBe(0);
  console.log(output.slice(output.indexOf("Incidents:")));
});

it.each([
  {
    mistake: "a repeatable mail",
    file: "effects.ts",
    edit: ["callMailer(order), SWEPT)", "callMailer(order), { ...SWEPT, repeatable: true })"],
    violation: /got 2 mails/,
  },
  {
    mistake: "a 429 taken as a decline",
    file: "effects.ts",
    edit: ["StripeCardError)", "StripeCardError || error instanceof Stripe.errors.StripeRateLimitError)"],
    violation: /429.*\) is declined instead of paid/,
  },
  {
    mistake: "a missing sweep",
    file: "server.ts",
    edit: ["const WORKERS = 4", "const WORKERS = 0"],
    violation: /\(kill -9 after paying\) is unfinished, and pending/,
  },
  {
    mistake: "a rejected payment method that is always a decline",
    file: "effects.ts",
    edit: ["return !attempt.maybeExecuted ||", "return true ||"],
    violation: /is declined, but was charged/,
  },
  {
    mistake: "an HTTP client that resends a request",
    file: "effects.ts",
    edit: ["httpClient:", "// httpClient:"],
    violation: /\(a reset after paying.*\) is declined, but was charged/,
  },
  {
    mistake: "a 400 that declines immediately",
    file: "effects.ts",
    edit: ["DECLINE_AFTER_MS = 15", "DECLINE_AFTER_MS = 0"],
    violation: /(bad deploy|idempotency error)\) is declined instead of paid/,
  },
  {
    mistake: "a connect timeout that holds the mail",
    file: "post.ts",
    edit: ["new Retryable(", 'new (cause.name === "AbortError" ? Error : Retryable)('],
    violation: /no receipt is retried while the mail host drops packets/,
  },
  {
    mistake: "a shutdown that interrupts a mail",
    file: "server.ts",
    edit: ["stopping.abort();", "process.exit();"],
    violation: /\(SIGTERM during the mail\) is unfinished, and paid/,
  },
] as const)("the trial fails for $mistake", BUILDING, async ({ file, edit: [correct, wrong], violation }) => {
  const copy = freshFolder();
  onTestFinished(copy.remove);
  for (const part of ["schema.sql", "typescript"]) {
    cpSync(join(root, "examples/checkout", part), join(copy.path, part), { recursive: true, preserveTimestamps: true });
  }
  const path = join(copy.path, "typescript", file);
  const source = readFileSync(path, "utf8");
  expect(source).toContain(correct);
  writeFileSync(path, source.replace(correct, wrong));
  const trial = example(join(copy.path, "typescript"), `--orders=${SCENARIOS.length}`, "--patience=45");
  const { status, output } = await trial.ended;
  expect(output).toMatch(violation);
  expect(status).toBe(1);
});
