/** What a run is judged by, and the tables and sentences that close the demo. */
import { FAULT_NAMES, FAULTS } from "./faults.ts";
import type { EffectCount } from "./ledger.ts";
import type { MirrorCheck } from "./mirror.ts";
import { COUNT_NAMES, COUNTS, type Count, type RunLog } from "./run-log.ts";
import { paint, table } from "./terminal.ts";
import type { Plan } from "./webhooks.ts";

/** The ways to handle a webhook that are compared; each gets the same deliveries and the same faults. */
export const APPROACHES = {
  unguarded: { title: "no guard", does: "run it" },
  "look-first": { title: "check, run, mark", does: "skip it if its id is marked; run it; mark the id" },
  "mark-first": { title: "mark, run", does: "skip it if its id is marked; mark the id, atomically; run it" },
  onceward: { title: "onceward", does: "Begin; run it only if STARTED; Complete" },
  "as-they-come": { title: "arrival order", does: "apply it" },
  "skip-older": { title: "skip older", does: "skip it if a later event is recorded; record its number; apply it" },
  "in-order": {
    title: "onceward",
    does: "Begin with its number; apply, requeue or drop it, depending on the outcome; Complete",
  },
} as const;

export type Approach = keyof typeof APPROACHES;

export interface RunReport {
  readonly approach: Approach;
  readonly ms: number;
  readonly log: RunLog;
  /** The file of effects, and what was read back from it after the last worker was gone. */
  readonly file: string;
  readonly effects: EffectCount;
  /** Where order matters. */
  readonly mirror?: MirrorCheck;
}

/** A part of the demo: the same plan for each approach, the one with onceward last. */
export interface ActReport {
  readonly name: "once" | "order";
  readonly plan: Plan;
  readonly workers: number;
  readonly runs: readonly RunReport[];
}

/** What the sender was told about events that are done, compared with the file. */
function checkAnswers({ log, effects }: RunReport) {
  const own = log.done.filter(({ changed }) => !changed);
  const named = own.filter(({ receipt }) => receipt !== undefined);
  const right = named.filter(({ event, receipt }) => receipt === effects.receipts.get(event.webhook.id));
  return {
    right: right.length,
    /** They name another effect than the event's first. */
    wrong: named.length - right.length,
    withoutResult: own.length - named.length,
    /** Another payload was answered with "done". */
    changedAccepted: log.done.length - own.length,
  };
}

/** What is wrong with a run, a sentence each; none = every event had its effect exactly once, and in order. */
export function problemsOf(run: RunReport): string[] {
  const { effects, log, mirror } = run;
  const answers = checkAnswers(run);
  const found: [count: number, problem: string][] = [
    [effects.moreThanOnce, "ran more than once"],
    [effects.never, "never ran"],
    [effects.changedPayload, "effects carry a changed payload"],
    [effects.strange, "lines of the file belong to no event"],
    [log.unanswered, "deliveries got no response"],
    [log.refusedWrongly, "valid deliveries were rejected"],
    [answers.changedAccepted, "changed payloads were accepted"],
    [answers.wrong, "responses have a duplicate's result"],
    [answers.withoutResult, "responses lack the result"],
    [mirror?.overtaken ?? 0, "effects came after a later one"],
    [mirror?.tokensNotRisen ?? 0, "effects have a token that did not increase"],
    [mirror?.wrong.length ?? 0, "fields of the mirror are wrong"],
  ];
  return found.filter(([count]) => count > 0).map(([count, problem]) => `${count} ${problem}`);
}

/** The run with onceward. */
export function guardedRun({ runs }: ActReport): RunReport {
  const run = runs.find(usesOnceward);
  if (run === undefined) throw new Error("an act without its main run");
  return run;
}

export function usesOnceward({ approach }: { readonly approach: Approach }): boolean {
  return approach === "onceward" || approach === "in-order";
}

type Row = readonly [label: string, cell: (run: RunReport) => string | number];

/** All runs side by side: what the files say, which faults struck, what the workers were answered. */
export function actTable({ name, plan, runs }: ActReport, crashes: number): string {
  const inOrder = name === "order";
  const [place, did] = inOrder ? ["MIRROR", "applied"] : ["FILE", "that ran"];
  const sent = plan.events.length;
  const changes: Row[] = [
    ["changed payload: rejected", ({ log }) => log.refusedChanged],
    ["changed payload: done", (run) => bad(checkAnswers(run).changedAccepted)],
  ];
  const sections: readonly (readonly [title: string, rows: readonly Row[]])[] = [
    [
      `READ BACK FROM THE ${place}`,
      [
        ["events sent", () => sent],
        ["effects", ({ effects }) => effects.effects],
        [`events ${did} once`, ({ effects }) => good(effects.once, sent)],
        [`events ${did} more than once`, ({ effects }) => bad(effects.moreThanOnce)],
        [inOrder ? "events never applied" : "events that never ran", ({ effects }) => bad(effects.never)],
        ...(inOrder ? MIRROR_ROWS : PAYLOAD_ROWS),
      ],
    ],
    [
      "RESPONSES TO THE SENDER",
      [
        ["deliveries sent to a client", ({ log }) => log.handed],
        ["done, with the result of the effect", (run) => checkAnswers(run).right],
        ["done, with a duplicate's result", (run) => bad(checkAnswers(run).wrong)],
        ["done, without a result", (run) => bad(checkAnswers(run).withoutResult)],
        ...(inOrder ? [] : changes),
        ["no response", ({ log }) => bad(log.unanswered)],
      ],
    ],
    [
      "FAULTS INJECTED",
      [
        ...faultRows(plan),
        ...(inOrder ? [] : [["sidecar killed", (run) => orNone(usesOnceward(run) ? crashes : 0)] satisfies Row]),
      ],
    ],
    ["SIDECAR OUTCOMES", countRows(runs, "sidecar")],
    [inOrder ? "AT THE MIRROR" : "AT THE LEDGER", countRows(runs, "ledger")],
    ["ELSEWHERE", [...countRows(runs, "sender"), ["seconds", ({ ms }) => (ms / 1000).toFixed(1)]]],
  ];
  const empty = runs.map(() => "");
  const head = ["", ...runs.map(({ approach }) => APPROACHES[approach].title.toUpperCase())];
  const rows = sections.flatMap(([title, cells], index) => [
    ...(index === 0 ? [] : [["", ...empty]]),
    [paint("quiet", title), ...empty],
    ...cells.map(([label, cell]) => [`  ${label}`, ...runs.map((run) => String(cell(run)))]),
  ]);
  return table([head.map((name) => paint("quiet", name)), ...rows]);
}

const PAYLOAD_ROWS: readonly Row[] = [
  ["effects with a changed payload", ({ effects }) => bad(effects.changedPayload)],
  ["lines without an event", ({ effects }) => bad(effects.strange)],
];
const MIRROR_ROWS: readonly Row[] = [
  ["effects out of order", ({ mirror }) => bad(mirror?.overtaken ?? 0)],
  ["correct fields", ({ mirror }) => (mirror ? good(mirror.fields - mirror.wrong.length, mirror.fields) : "")],
  ["incorrect fields", ({ mirror }) => bad(mirror?.wrong.length ?? 0)],
];

function faultRows({ events }: Plan): Row[] {
  const planned = (name: string) => events.filter(({ fault }) => fault === name).length;
  return FAULT_NAMES.filter(planned).map((name) => [
    FAULTS[name].label,
    ({ log }) => {
      const struck = log.struck[name] ?? 0;
      return orNone(struck, struck === planned(name) ? String(struck) : `${struck} of ${planned(name)}`);
    },
  ]);
}

/** The counts that any run has. */
function countRows(runs: readonly RunReport[], at: (typeof COUNTS)[Count]["at"]): Row[] {
  const names = COUNT_NAMES.filter((name) => COUNTS[name].at === at && runs.some(({ log }) => log.counts[name]));
  return names.map((name) => [COUNTS[name].label, ({ log }) => orNone(log.counts[name] ?? 0)]);
}

/** A dash where there was nothing to count, such as answers of a sidecar in a run without one. */
function orNone(count: number, text = String(count)): string {
  return count === 0 ? paint("quiet", "–") : text;
}

function bad(count: number): string | number {
  return count === 0 ? 0 : paint("bad", String(count));
}

function good(count: number, all: number): string {
  return paint(count === all ? "good" : "doubtful", String(count));
}

/** What came of it, in sentences. */
export function verdictOf(act: ActReport): string {
  const guarded = guardedRun(act);
  const others = act.runs.filter((run) => !usesOnceward(run));
  const problems = problemsOf(guarded).join("; ");
  const { handed, counts } = guarded.log;
  const sent = act.plan.events.length;
  if (guarded.mirror === undefined) {
    if (problems !== "") return paint("bad", `NOT exactly once with onceward: ${problems}.`);
    const compared = others.map(({ approach, effects: { moreThanOnce, never } }) => {
      return `"${APPROACHES[approach].title}" ran ${moreThanOnce} of them more than once and lost ${never}`;
    });
    const verdict = `With onceward each of the ${sent} events had its effect exactly once, as the file shows.`;
    return `${paint("good", verdict)}\nWithout it, ${compared.join("; ")}.`;
  }
  if (problems !== "") return paint("bad", `NOT in order with onceward: ${problems}.`);
  const how = [
    `${handed} deliveries to clients`,
    `${counts.gap ?? 0} requeued as out of order`,
    `${counts.replayed ?? 0} replayed`,
    `${counts["taken-over"] ?? 0} taken over from a killed client; tokens only rise`,
  ].join(", ");
  const compared = others.map(({ approach, effects, mirror }) => {
    const { overtaken = 0, wrong = [], fields = 0 } = mirror ?? {};
    const did = `applied ${overtaken} after a later one and never applied ${effects.never}`;
    const shown = wrong.length === 0 ? "" : `: ${wrong.slice(0, 2).join("; ")}`;
    return `  "${APPROACHES[approach].title}" ${did}; ${wrong.length} of ${fields} fields end wrong${shown}`;
  });
  const verdict = `With onceward the ${sent} shuffled events were applied in order, each exactly once.`;
  return [paint("good", verdict), `  ${how}`, "Without it:", ...compared].join("\n");
}

/** All numbers of an act, for programs. */
export function actJson({ plan, runs }: ActReport) {
  const planned = FAULT_NAMES.map((name) => [name, plan.events.filter(({ fault }) => fault === name).length] as const);
  return {
    events: plan.events.length,
    deliveries: plan.deliveries.length,
    faults: Object.fromEntries(planned.filter(([, count]) => count > 0)),
    runs: Object.fromEntries(runs.map((run) => [run.approach, runJson(run)])),
  };
}

function runJson(run: RunReport) {
  const { receipts, ...file } = run.effects;
  const { handed, refusedChanged, refusedWrongly, unanswered, failures, struck, counts } = run.log;
  return {
    problems: problemsOf(run),
    ms: Math.round(run.ms),
    file: { ...file, eventsSeen: receipts.size },
    sender: { handed, ...checkAnswers(run), refusedChanged, refusedWrongly, unanswered },
    faults: struck,
    counts,
    failures,
    ...(run.mirror && { mirror: run.mirror }),
  };
}
