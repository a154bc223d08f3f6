/** The service with onceward: however often a webhook comes, its effect happens once, and in order if that matters. */
import {
  type BeginOutcome,
  type CompleteOutcome,
  type Onceward,
  RunError,
} from "../../clients/typescript/src/index.ts";
import type { Ledger } from "./ledger.ts";
import type { Answer, Webhook } from "./webhooks.ts";

/** How long a killed worker blocks its event, ms. Short, so that one can watch another worker take over. */
const LEASE_MS = 600;
/** How long an event that is out of turn waits, ms, for each event that has to come before it. */
const TURN_MS = 40;

export interface GuardedService {
  readonly onceward: Onceward;
  readonly namespace: string;
  readonly ledger: Ledger;
}

export async function handle(webhook: Webhook, { onceward, namespace, ledger }: GuardedService): Promise<Answer> {
  const { id, body, place, hold } = webhook;
  try {
    const { result } = await onceward.run(
      { namespace, operation: "append-to-ledger", stream: place?.stream, key: id },
      {
        fingerprint: { json: body },
        ordering: place && { mode: "strictNext", sequence: BigInt(place.number) },
        lapsePolicy: hold ? "hold" : "takeOver",
        leaseMs: LEASE_MS,
        waitMs: 0, // the sender comes again, and this worker is free for another event
      },
      async ({ token, attempt }) => {
        // An earlier attempt may have appended the line and died. The ledger refuses that attempt from here on, since
        // this one has a higher token: what is not there cannot come later.
        const found = attempt.maybeExecuted ? await ledger.find(id, token) : undefined;
        const receipt = found ?? (await ledger.append(webhook, token));
        return { body: JSON.stringify({ receipt }) };
      },
    );
    return { kind: "done", receipt: JSON.parse(result.body.toString()).receipt };
  } catch (error) {
    const answer = error instanceof RunError ? answerTo(error.outcome, place?.number) : undefined;
    if (answer === undefined) throw error;
    return answer;
  }
}

/** What the sender is told when there is no result; undefined = something went wrong, and it should come again. */
function answerTo(outcome: BeginOutcome | CompleteOutcome | undefined, number = 0): Answer | undefined {
  switch (outcome?.kind) {
    case "inProgress": // another worker is at it
      return { kind: "again", afterMs: outcome.retryAfterMs };
    case "fenced": // this worker took too long, and another one has taken over
      return { kind: "again", afterMs: 0 };
    case "gap": // an earlier event is missing
      return { kind: "again", afterMs: TURN_MS * (number - Number(outcome.expectedSequence)) };
    case "stale": // a later event has been applied
      return { kind: "done" };
    case "mismatch": // the id was used for another payload
      return { kind: "refused" };
    case "unresolved": // nobody knows whether it happened
      return { kind: "unresolved" };
    default:
      return undefined;
  }
}
