/** Moves a stream that is blocked. */
import { call } from "../lib/api.ts";
import type { Action } from "../ui/action.tsx";
import { Text } from "../ui/text.tsx";

export interface Position {
  readonly namespace: string;
  readonly stream: string;
  /** The last committed sequence, as the operator saw it. Undefined = none. */
  readonly last: string | undefined;
  /** The warning about an event that only seems to be missing. */
  readonly reserved?: string | undefined;
}

const TEXTS = {
  Skip: {
    title: "Skip events of this stream",
    label: "Skip up to and including sequence",
    effect: "The stream continues after this sequence. Later events run when they are delivered again.",
    warning: "A skipped event that arrives later is dropped as stale. So is the retry of an unfinished event.",
  },
  Reset: {
    title: "Reset this stream",
    label: "New position (last committed sequence)",
    effect: "The stream continues after this sequence, which may be ahead of or behind its position.",
    warning:
      "Moving it forward drops the events in between. Moving it back runs events again whose records have expired.",
  },
} as const;

/** @param to the suggested new position */
export function moveAction(
  kind: "Skip" | "Reset",
  { namespace, stream, last, reserved }: Position,
  to: string,
): Action {
  const { label, ...texts } = TEXTS[kind];
  return {
    ...texts,
    warning: [reserved, texts.warning].filter(Boolean).join(" "),
    subject: [
      ["Stream", <Text of={stream} code short />],
      ["Position", last ?? "None yet"],
    ],
    confirm: kind,
    danger: kind === "Reset",
    inputs: [{ name: "to", label, initial: to, required: true, pattern: "[0-9]{1,20}" }],
    command: (values) => ({
      name: `sequence ${kind.toLowerCase()}`,
      argument: stream,
      options: { namespace, "expected-last": last, to: values.to },
    }),
    async run({ values, audit }) {
      const response = await call(`SequenceService/${kind}`, {
        namespace,
        stream,
        expectedLast: last,
        to: values.to,
        ...audit,
      });
      if (response.outcome === "SKIPPED" || response.outcome === "RESET")
        return { tone: "good", text: `The stream is now at sequence ${response.last}.` };
      const why =
        response.outcome === "NOT_FOUND"
          ? "The stream is unknown: reset it instead."
          : `The stream has moved to ${response.last ?? "its start"} meanwhile.`;
      return { tone: "warn", text: `Nothing was changed. ${why}` };
    },
  };
}
