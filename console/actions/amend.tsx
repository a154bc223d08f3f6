/** Corrects the state and the result of a finished record. */
import { tombstoneFields } from "../../src/reconcile/bulk.ts";
import { NO_RESULT_RISK } from "../../src/reconcile/decisions.ts";
import { call, type Messages } from "../lib/api.ts";
import { storedPartOf } from "../lib/result.ts";
import type { Action, Outcome, RunContext } from "../ui/action.tsx";
import { lookOf } from "../ui/badge.tsx";
import type { Input, Values } from "../ui/form.tsx";
import { Text } from "../ui/text.tsx";
import { addressOptions, asSeen, FORMAT, NOT_KEPT, resultProblem, subjectOf } from "./record.tsx";

type Stored = Messages["Record"];

const REJECTED = {
  FENCED: "The record has changed since you opened this dialog. Check its timeline before you amend it again.",
  FINISHED:
    "The record is a compact tombstone, which cannot be amended. Its retries still learn that the effect succeeded.",
  NOT_FOUND: "The record has expired or was forgotten.",
};

const IN_STREAM = "A record of a stream cannot be amended, because later events depend on its outcome.";

function rejected(why: string): Outcome {
  return { tone: "warn", text: `Nothing was changed. ${REJECTED[why as keyof typeof REJECTED] ?? why}` };
}

/** An amendment overwrites the result, so its field has no default: the operator must choose. */
function inputsOf(record: Stored): readonly Input[] {
  const isReplaced = ({ change }: Values) => change === "replace";
  return [
    {
      name: "state",
      label: "New state",
      initial: record.state,
      options: ["SUCCEEDED", "FAILED"].map((state) => [state, lookOf(state)[0]]),
    },
    {
      name: "change",
      label: "Result",
      required: true,
      options: [
        ["", "Choose what retries get"],
        ["replace", "Store a new result"],
        ["remove", storedPartOf(record) === "none" ? "Store no result" : "Remove the stored result"],
      ],
    },
    {
      name: "result",
      label: "New result",
      type: "textarea",
      required: true,
      hint: "To store an HTTP status, headers or a reference too, use onceward resolve --amend.",
      when: isReplaced,
    },
    { ...FORMAT, when: isReplaced },
  ];
}

function warningOf(record: Stored, { state, change }: Values): string {
  const loss = storedPartOf(record) !== "none" && "The stored result is deleted permanently, with its metadata.";
  const warnings = [
    state === "FAILED" && record.state !== state && "Its client may repeat a failed effect with a new key.",
    (change === "replace" || change === "remove") && loss,
    change === "remove" && state === "SUCCEEDED" && NO_RESULT_RISK,
  ];
  return warnings.filter(Boolean).join(" ");
}

export function amendAction(record: Stored): Action {
  const common = {
    title: "Amend this record",
    subject: [...subjectOf(record), ["Fencing token", <Text of={record.fencingToken} code />]],
    effect:
      "Corrects the outcome that retries get. The effect does not run again, and is not undone. " +
      "Callers that already have the old outcome are not notified.",
    confirm: "Amend",
  } satisfies Action;
  if (record.address?.stream) return { ...common, problem: () => IN_STREAM };
  return {
    ...common,
    inputs: inputsOf(record),
    caution: (values) => warningOf(record, values),
    problem: (values) => (values.change === "replace" ? resultProblem(values) : undefined),
    command({ state = "", change, result, format }) {
      const isReplaced = change === "replace" && Boolean(result);
      // In any other case, the command would remove a result that the operator has not chosen to remove.
      if (!isReplaced && change !== "remove") return undefined;
      const options = {
        ...addressOptions(record),
        amend: true,
        token: record.fencingToken,
        [state.toLowerCase()]: true,
        result: isReplaced && result,
        "content-type": isReplaced && format,
        "result-not-kept": !isReplaced && state === "SUCCEEDED",
      };
      return { name: "resolve", argument: record.address?.key ?? "", options };
    },
    run: (context) => amend(record, context),
  };
}

async function amend(record: Stored, { values, audit }: RunContext): Promise<Outcome> {
  const resolution = values.state === "FAILED" ? "FAILED" : "SUCCEEDED";
  const result = newResultOf(values);
  const request = { ...asSeen(record), ...audit, amend: true, resolution, result, ...tombstoneFields() } as const;
  const { outcome } = await call("AdminService/Resolve", request);
  if (outcome !== "RESOLVED") return rejected(outcome);
  return { tone: "good", text: `The record is amended. Retries now learn that it ${resolution.toLowerCase()}.` };
}

function newResultOf({ change, state, result, format }: Values) {
  if (change === "replace") return { body: result, contentType: format };
  return state === "SUCCEEDED" ? NOT_KEPT : undefined;
}
