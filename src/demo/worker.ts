/** A worker: a process that handles one webhook after the other, and that can be killed and paused. */
import { flushCompileCache } from "node:module";
import type { BeginOutcome, CompleteOutcome, Onceward } from "../../clients/typescript/src/index.ts";
import type { Ledger } from "./ledger.ts";
import type { Approach } from "./report.ts";
import type { Count } from "./run-log.ts";
import type { Answer, Webhook } from "./webhooks.ts";
import { lookRunMark, Marks, markRun, runIt, skipOlder } from "./without-onceward.ts";

export interface Setup {
  readonly approach: Approach;
  /** Folder of the marks that the workers without onceward share. */
  readonly marks: string;
  /** `host:port`. */
  readonly sidecar: string;
  readonly namespace: string;
}

/** What a worker asks the sender's process, which has the ledger and makes the faults. */
export type Question =
  | { readonly ask: "append"; readonly webhook: Webhook; readonly token: bigint | undefined }
  | { readonly ask: "find"; readonly id: string; readonly token: bigint }
  /** Begin or Complete was answered just now: is the answer lost? */
  | { readonly ask: "begun" | "completed" };

export type FromWorker =
  | { readonly kind: "ready" }
  | { readonly kind: "count"; readonly what: Count }
  | { readonly kind: "question"; readonly id: number; readonly question: Question }
  | { readonly kind: "answer"; readonly answer: Answer };

export type ToWorker =
  | { readonly kind: "webhook"; readonly webhook: Webhook }
  | { readonly kind: "reply"; readonly id: number; readonly value: unknown }
  | { readonly kind: "no-reply"; readonly id: number; readonly why: string };

/** Handles what the sender's process sends, until that is gone. */
export async function work(setup: Setup): Promise<void> {
  // Ctrl-C reaches every process of the terminal; the sender's decides when this one ends.
  process.on("SIGINT", () => undefined);
  process.on("disconnect", () => process.exit(0));
  const handle = await openService(setup);
  process.on("message", (message: ToWorker) => {
    if (message.kind === "webhook") {
      const failed = (error: unknown): Answer => ({ kind: "failed", why: String(error) });
      void handle(message.webhook)
        .catch(failed)
        .then((answer) => tell({ kind: "answer", answer }));
      return;
    }
    const question = questions.get(message.id);
    questions.delete(message.id);
    if (message.kind === "reply") question?.resolve(message.value);
    else question?.reject(new Error(message.why));
  });
  tell({ kind: "ready" });
  // The next worker starts faster; this one may not live to do it at its end.
  flushCompileCache();
}

async function openService({ approach, marks: folder, sidecar, namespace }: Setup) {
  const naive = { ledger, marks: new Marks(folder) };
  switch (approach) {
    case "unguarded":
    case "as-they-come":
      return (webhook: Webhook) => runIt(webhook, naive);
    case "look-first":
      return (webhook: Webhook) => lookRunMark(webhook, naive);
    case "mark-first":
      return (webhook: Webhook) => markRun(webhook, naive);
    case "skip-older":
      return (webhook: Webhook) => skipOlder(webhook, naive);
    case "onceward":
    case "in-order": {
      // Imported here, so that the workers of the other runs start without gRPC.
      const { openOnceward } = await import("../../clients/typescript/src/index.ts");
      const { handle } = await import("./with-onceward.ts");
      const onceward = observed(openOnceward({ address: sidecar }));
      return (webhook: Webhook) => handle(webhook, { onceward, namespace, ledger });
    }
  }
}

function tell(message: FromWorker): void {
  process.send?.(message);
}

const questions = new Map<number, PromiseWithResolvers<unknown>>();
let asked = 0;

function ask<T>(question: Question): Promise<T> {
  const waiting = Promise.withResolvers<unknown>();
  asked += 1;
  questions.set(asked, waiting);
  tell({ kind: "question", id: asked, question });
  return waiting.promise as Promise<T>; // the sender's process answers each question with its type
}

const ledger: Ledger = {
  append: (webhook, token) => ask({ ask: "append", webhook, token }),
  find: (id, token) => ask({ ask: "find", id, token }),
};

/**
 * Counts what the sidecar answers, and loses some answers. The same call is then made again, as the client does by
 * itself when a connection breaks.
 */
function observed(onceward: Onceward): Onceward {
  const begin = onceward.begin.bind(onceward);
  const complete = onceward.complete.bind(onceward);
  const call = async <Outcome>(point: "begun" | "completed", make: () => Promise<Outcome>): Promise<Outcome> => {
    const outcome = await make();
    if (!(await ask<boolean>({ ask: point }))) return outcome;
    tell({ kind: "count", what: "call-repeated" });
    return make();
  };
  const counted = <Outcome>(outcome: Outcome, what: Count | undefined): Outcome => {
    if (what !== undefined) tell({ kind: "count", what });
    return outcome;
  };
  return Object.assign(onceward, {
    begin: async (...given: Parameters<Onceward["begin"]>) => {
      const outcome = await call("begun", () => begin(...given));
      return counted(outcome, countOfBegin(outcome));
    },
    complete: async (...given: Parameters<Onceward["complete"]>) => {
      const outcome = await call("completed", () => complete(...given));
      return counted(outcome, countOfComplete(outcome));
    },
  });
}

function countOfBegin(outcome: BeginOutcome): Count | undefined {
  switch (outcome.kind) {
    case "started":
      return outcome.attempt.takeover ? "taken-over" : outcome.attempt.resumed ? "resumed" : "started";
    case "replay":
      return "replayed";
    case "inProgress":
      return "in-progress";
    case "mismatch":
      return "mismatched";
    case "gap":
    case "stale":
    case "unresolved":
      return outcome.kind;
    default:
      return undefined;
  }
}

function countOfComplete(outcome: CompleteOutcome): Count | undefined {
  switch (outcome.kind) {
    case "stored":
      return outcome.late ? "stored-late" : "stored";
    case "alreadyStored":
      return "already-stored";
    case "fenced":
      return "fenced";
    default:
      return undefined;
  }
}
