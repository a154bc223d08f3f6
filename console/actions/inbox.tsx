/** Redrive, discard and replay, each previewed by a dry run; and pause and resume. */
import { mayBeTruncated, STALE_RUN, TRUNCATED_STREAM_ADVICE } from "../../src/domain/inbox/advice.ts";
import { OLD_RETRY_RISK } from "../../src/reconcile/advice.ts";
import { allPages, call } from "../lib/api.ts";
import { counted, formatCount } from "../lib/format.ts";
import { AGES, ageMs } from "../lib/record-filter.ts";
import type { Action, Outcome, RunContext } from "../ui/action.tsx";
import type { Input, Values } from "../ui/form.tsx";
import { type Fact, Loading, Notice } from "../ui/layout.tsx";
import { Text } from "../ui/text.tsx";
import { RetryOld } from "./retry-old.tsx";

export interface Selection {
  readonly namespace: string;
  readonly source: string;
  readonly target: string;
  readonly stream?: string | undefined;
  readonly key?: string | undefined;
  /** Narrows Redrive to one event. The equivalent command uses `key` and `stream`. */
  readonly eventId?: string | undefined;
  /** The name of a replay run, if the operator does not choose it. */
  readonly run?: string;
  /** Makes Redrive include the dead letters that the sidecar finds too old. */
  readonly allowOld?: true;
}

const KINDS = {
  Redrive: {
    title: "Redrive dead letters",
    effect: "Each dead letter is delivered again, with a new attempt count.",
    noun: "dead letter",
    done: "queued again",
  },
  Discard: {
    title: "Discard deliveries",
    effect: "The target will not get these events. An ordered stream then has a gap to skip.",
    noun: "delivery",
    done: "discarded",
  },
  Replay: {
    title: "Replay stored events",
    effect:
      "Stored events are queued for the target. " +
      "One that was delivered, or discarded after an attempt, needs a run name.",
    noun: "event",
    done: "queued",
  },
} as const;

const RETRY_NOW = {
  title: "Retry now",
  effect: "Each delivery that has failed and is backing off is sent now, with a new attempt count.",
  noun: "waiting delivery",
  done: "retried",
} as const;

const PAUSES = {
  Pause: {
    effect: "No sidecar starts a delivery until the queue is resumed. Events are accepted until the backlog is full.",
    unchanged: "The queue was already paused.",
  },
  Resume: { effect: "The waiting events are delivered.", unchanged: "The queue was not paused." },
} as const;

const REPLAY_INPUTS: readonly Input[] = [
  {
    name: "from",
    label: "Accepted",
    options: [["", "Any time"], ...Object.keys(AGES).map((age) => [age, `In the last ${age}`] as const)],
  },
  {
    name: "run",
    label: "Run name (optional)",
    placeholder: "rebuild-1",
    hint: "With a name, every selected event is sent, even if it was delivered or discarded, once for each name.",
  },
];

/** Each item costs a write, so a call has to stay short. */
const PAGE_SIZE = 250;

function queueFact({ source, target }: Selection): Fact {
  return [
    "Queue",
    <>
      <Text of={source} code /> to <Text of={target} code />
    </>,
  ];
}

export function pauseAction(kind: keyof typeof PAUSES, selection: Selection): Action {
  const { namespace, source, target } = selection;
  const { effect, unchanged } = PAUSES[kind];
  return {
    title: `${kind} this queue`,
    subject: [queueFact(selection)],
    effect,
    confirm: kind,
    command: () => ({ name: `inbox ${kind.toLowerCase()}`, argument: source, options: { namespace, target } }),
    async run({ audit }) {
      const { changed } = await call(`InboxService/${kind}Queue`, { namespace, source, target, ...audit });
      return { tone: "good", text: changed ? `The queue is ${kind.toLowerCase()}d.` : unchanged };
    },
  };
}

/** Sends one stale event. The selection must have its key and stream, or delivered events would be sent again. */
export function sendStaleAction(selection: Selection & Record<"key" | "stream", string>, risks: string): Action {
  return {
    ...inboxAction("Replay", { ...selection, run: STALE_RUN }),
    title: "Send a stale event",
    effect: `${risks} The event is sent once, and stays in the list of stale events.`,
    confirm: "Send",
    inputs: [],
  };
}

/** @param state which deliveries Discard or Redrive selects */
export function inboxAction(
  kind: keyof typeof KINDS,
  selection: Selection,
  state: "DEAD" | "WAITING" | "PARKED" = "DEAD",
): Action {
  const isRetryNow = kind === "Redrive" && state === "WAITING";
  const { title, effect, noun, done } = isRetryNow ? RETRY_NOW : KINDS[kind];
  const { source, eventId: _, allowOld, ...options } = selection;
  const things = (count: number) =>
    kind === "Discard" || isRetryNow
      ? counted(count, `${state.toLowerCase()} delivery`, `${state.toLowerCase()} deliveries`)
      : counted(count, noun);
  const summary = (count: number) => `${things(count)} ${done}.`;
  const requestOf = ({ from, run = selection.run }: Values) => ({
    ...selection,
    state,
    run,
    fromMs: from ? Date.now() - ageMs(from) : 0,
    toMs: Date.now(),
  });
  const pages = (request: object, signal?: AbortSignal) =>
    allPages((pageToken) =>
      call(`InboxService/${kind}`, { ...request, pageSize: PAGE_SIZE, pageToken }, signal && { signal }),
    );
  return {
    title,
    subject: [
      queueFact(selection),
      !!selection.stream && ["Stream", <Text of={selection.stream} code short />],
      !!selection.key && ["Key", <Text of={selection.key} code short />],
    ],
    effect,
    warning: allowOld === true && OLD_RETRY_RISK,
    confirm: isRetryNow ? title : kind,
    danger: kind === "Discard",
    inputs: kind === "Replay" ? REPLAY_INPUTS : [],
    command: (values) => ({
      name: `inbox ${kind.toLowerCase()}`,
      argument: source,
      options: {
        ...options,
        ...values,
        "allow-old": allowOld,
        state: (kind === "Discard" || isRetryNow) && state.toLowerCase(),
      },
    }),
    async preview(values, { signal, partial }) {
      const request = requestOf(values);
      let total = 0;
      let stale = 0;
      let tooOld = 0;
      for await (const page of pages({ ...request, dryRun: true }, signal)) {
        total += page.count;
        if ("stale" in page) stale += Number(page.stale);
        if ("tooOld" in page) tooOld += Number(page.tooOld);
        partial({ content: <Loading>Found {things(total)} so far…</Loading> });
      }
      const withOld = () => inboxAction(kind, { ...selection, allowOld: true });
      const run = (context: RunContext) => applyPages(pages({ ...request, ...context.audit }), total, context, summary);
      return {
        content: (
          <Notice tone={stale + tooOld > 0 ? "warn" : "info"}>
            <strong>
              {things(total)} will be {done}.
            </strong>{" "}
            {tooOld > 0 && <RetryOld what={things(tooOld)} action={withOld} />}
            {stale > 0 && ` ${counted(stale, "is", "are")} stale, and will be dropped again. See the stale events.`}
            {total === 0 && kind === "Replay" && !request.run && ` ${runAdvice(selection)}`}
            {total === 0 && mayBeTruncated(selection.stream ?? "") && ` ${TRUNCATED_STREAM_ADVICE}`}
          </Notice>
        ),
        run: total > 0 ? run : undefined,
      };
    },
  };
}

function runAdvice({ key }: Selection): string {
  const narrow = key ? "" : " Filter the queue by the event's key first, or all stored events are sent again.";
  return `To send a discarded or delivered event, enter any run name, such as resend-1.${narrow}`;
}

/** Reads the pages of an action until they end or the operator stops it. */
async function applyPages(
  pages: AsyncIterable<{ readonly count: number; readonly skipped?: number }>,
  total: number,
  { signal, progress }: RunContext,
  summary: (count: number) => string,
): Promise<Outcome> {
  let count = 0;
  let skipped = 0;
  progress(0, total);
  for await (const page of pages) {
    count += page.count;
    skipped += page.skipped ?? 0;
    progress(count, total);
    if (signal.aborted) break;
  }
  const notes = [skipped > 0 && ` Skipped ${formatCount(skipped)} being sent.`, signal.aborted && " Stopped."];
  const note = notes.filter(Boolean).join("");
  if (note === "") return { tone: "good", text: summary(count) };
  return { tone: "warn", text: `${summary(count)}${note} Run the action again to continue.` };
}
