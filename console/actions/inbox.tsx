/** Redrive, discard and replay. Each is previewed by a dry run. */
import { allPages, call } from "../lib/api.ts";
import { counted, formatCount } from "../lib/format.ts";
import { AGES, ageMs } from "../lib/record-filter.ts";
import type { Action, RunContext } from "../ui/action.tsx";
import type { Input, Values } from "../ui/form.tsx";
import { Loading, Notice } from "../ui/layout.tsx";
import { Text } from "../ui/text.tsx";

export interface Selection {
  readonly namespace: string;
  readonly source: string;
  readonly target: string;
  readonly stream?: string | undefined;
  readonly key?: string | undefined;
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
    effect: "Stored events that the target has not received are queued for it.",
    noun: "event",
    done: "queued",
  },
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
    hint: "With a name, events that the target has already received are sent again, once for each name.",
  },
];

/** Each item costs a write, so a call has to stay short. */
const PAGE_SIZE = 250;

/** @param state which deliveries Discard selects */
export function inboxAction(
  kind: keyof typeof KINDS,
  selection: Selection,
  state: "DEAD" | "WAITING" | "PARKED" = "DEAD",
): Action {
  const { title, effect, noun, done } = KINDS[kind];
  const { source, ...options } = selection;
  const things = (count: number) =>
    kind === "Discard"
      ? counted(count, `${state.toLowerCase()} delivery`, `${state.toLowerCase()} deliveries`)
      : counted(count, noun);
  const requestOf = ({ from, run }: Values) => ({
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
      [
        "Queue",
        <>
          <Text of={source} code /> to <Text of={selection.target} code />
        </>,
      ],
      !!selection.stream && ["Stream", <Text of={selection.stream} code short />],
      !!selection.key && ["Key", <Text of={selection.key} code short />],
    ],
    effect,
    confirm: kind,
    danger: kind === "Discard",
    inputs: kind === "Replay" ? REPLAY_INPUTS : [],
    command: (values) => ({
      name: `inbox ${kind.toLowerCase()}`,
      argument: source,
      options: { ...options, ...values, state: kind === "Discard" && state.toLowerCase() },
    }),
    async preview(values, { signal, partial }) {
      const request = requestOf(values);
      let total = 0;
      for await (const { count } of pages({ ...request, dryRun: true }, signal)) {
        total += count;
        partial({ content: <Loading>Found {things(total)} so far…</Loading> });
      }
      const run = async ({ audit, signal: stop, progress }: RunContext) => {
        let [count, skipped] = [0, 0];
        progress(0, total);
        for await (const page of pages({ ...request, ...audit })) {
          count += page.count;
          if ("skipped" in page) skipped += Number(page.skipped);
          progress(count, total);
          if (stop.aborted) break;
        }
        const notes = [
          skipped > 0 && ` Skipped ${formatCount(skipped)} being sent.`,
          stop.aborted && " Stopped.",
        ].filter(Boolean);
        const again = notes.length > 0 ? `${notes.join("")} Run the action again to continue.` : "";
        return { tone: again ? "warn" : "good", text: `${things(count)} ${done}.${again}` } as const;
      };
      return {
        content: (
          <Notice tone="info">
            <strong>
              {things(total)} will be {done}.
            </strong>
          </Notice>
        ),
        run: total > 0 ? run : undefined,
      };
    },
  };
}
