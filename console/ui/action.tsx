/** The dialog of every action: says what will happen, asks for a reason, and shows the equivalent command. */
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, call } from "../lib/api.ts";
import { type Command, commandLine } from "../lib/command.ts";
import { formatCount, message } from "../lib/format.ts";
import { type LoadContext, refreshAll, useQuery } from "../lib/query.ts";
import { route } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { createStore, savedStore, useStore } from "../lib/store.ts";
import type { Tone } from "./badge.tsx";
import { Fields, Form, type Input, initialValues, type Values } from "./form.tsx";
import { type Fact, Facts, Loaded, Notice } from "./layout.tsx";
import { CopyButton, Text } from "./text.tsx";

export interface Outcome {
  readonly tone: Tone;
  readonly text: ComponentChildren;
}

export interface RunContext {
  readonly values: Values;
  readonly audit: { readonly reason: string; readonly actor: string };
  /** Aborted by the Stop button, which is shown once `progress` has been called. */
  readonly signal: AbortSignal;
  readonly progress: (done: number, total: number) => void;
}

/** Resolves with undefined to close the dialog without a message. */
type Run = (context: RunContext) => Promise<Outcome | undefined>;

/** What an action on many items would do. Without `run` it cannot be confirmed. */
interface Preview {
  readonly content: ComponentChildren;
  readonly run?: Run | undefined;
}

/** It is created by the click, so it holds what the operator saw then. Live updates do not change it. */
export interface Action {
  readonly title: string;
  readonly subject: readonly Fact[];
  readonly effect: string;
  readonly warning?: string | false;
  /** Shown below the warning. */
  readonly note?: VNode;
  readonly confirm: string;
  readonly danger?: boolean;
  readonly inputs?: readonly Input[];
  /** A warning that depends on the values of `inputs`. */
  readonly caution?: (values: Values) => string;
  /** Why the action cannot be confirmed with these values of `inputs`, if so. */
  readonly problem?: (values: Values) => string | undefined;
  /** Absent if no single command does the same. */
  readonly command?: ((values: Values) => Command | undefined) | undefined;
  readonly run?: Run;
  /** Runs again whenever one of the `inputs` changes. */
  readonly preview?: (values: Values, context: LoadContext<Preview>) => Promise<Preview>;
}

const NOT_BLANK = ".*\\S.*";

const current = createStore<Action | undefined>(undefined);
const savedActor = savedStore("actor");
route.subscribe(() => current.set(undefined));

interface ActionButtonProps {
  readonly action: () => Action;
  readonly primary?: boolean;
  /** It changes nothing, so a read-only console offers it too. */
  readonly reads?: boolean;
  readonly children: ComponentChildren;
}

export function ActionButton({ action, primary = false, reads = false, children }: ActionButtonProps): VNode | null {
  const { canAct, isOperator } = useSession();
  if (!(reads ? isOperator : canAct)) return null;
  return (
    <button
      type="button"
      class={`button${primary ? " primary" : ""}`}
      aria-haspopup="dialog"
      onClick={() => current.set(action())}
    >
      {children}
    </button>
  );
}

export function ActionHost(): VNode | null {
  const action = useStore(current);
  return action ? <ActionDialog key={action} action={action} /> : null;
}

type Phase =
  | { readonly is: "asking"; readonly error?: Error }
  | { readonly is: "running"; readonly done?: number; readonly total?: number }
  | { readonly is: "ended"; readonly outcome: Outcome };

function ActionDialog({ action }: { readonly action: Action }): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const stop = useRef(new AbortController());
  const [phase, setPhase] = useState<Phase>({ is: "asking" });
  useLayoutEffect(() => {
    dialog.current?.showModal();
    return () => stop.current.abort();
  }, []);
  // The `close` event comes with the next frame, when the operator may already have opened another action.
  const close = () => {
    if (current.get() !== action) return;
    dialog.current?.close();
    current.set(undefined);
    // The button that opened the dialog may be gone.
    if (!document.activeElement?.closest("main")) document.querySelector("main")?.focus();
  };
  const start = async (run: Run, context: Pick<RunContext, "values" | "audit">) => {
    setPhase({ is: "running" });
    stop.current = new AbortController();
    try {
      const progress = (done: number, total: number) => setPhase({ is: "running", done, total });
      const outcome = await run({ ...context, signal: stop.current.signal, progress });
      if (outcome === undefined) close();
      else setPhase({ is: "ended", outcome });
    } catch (error) {
      setPhase({ is: "asking", error: error as Error });
    }
    await call("AdminService/ListNamespaces", { recount: action.preview !== undefined }).catch(() => undefined);
    refreshAll();
  };
  const onCancel = (event: Event) => {
    event.preventDefault();
    if (phase.is === "running") stop.current.abort();
    else close();
  };
  return (
    <dialog ref={dialog} aria-labelledby="action-title" onCancel={onCancel} onClose={close}>
      <h2 id="action-title">{action.title}</h2>
      <Facts of={action.subject} />
      <div hidden={phase.is !== "asking"}>
        <Question
          action={action}
          error={phase.is === "asking" ? phase.error : undefined}
          onConfirm={start}
          onCancel={close}
        />
      </div>
      {phase.is !== "asking" && <Status phase={phase} onStop={() => stop.current.abort()} onClose={close} />}
    </dialog>
  );
}

interface QuestionProps {
  readonly action: Action;
  readonly error: Error | undefined;
  readonly onConfirm: (run: Run, context: Pick<RunContext, "values" | "audit">) => Promise<void>;
  readonly onCancel: () => void;
}

function Question({ action, error, onConfirm, onCancel }: QuestionProps): VNode {
  const { settings, info } = useSession();
  const auditInputs: readonly Input[] = [
    { name: "reason", label: "Reason", required: true, pattern: NOT_BLANK, placeholder: "For the audit log" },
    {
      name: "actor",
      label: "Your name",
      required: true,
      pattern: NOT_BLANK,
      initial: savedActor.get() || settings.actor || info.caller?.name || "",
    },
  ];
  const [values, setValues] = useState(initialValues(action.inputs ?? []));
  const [typed, setAudit] = useState(initialValues(auditInputs));
  const [reason, actor] = [typed.reason ?? "", typed.actor?.trim() ?? ""];
  const problem = action.problem?.(values);
  const caution = action.caution?.(values);
  const preview = useQuery<Preview | undefined, Preview>(
    values,
    async (context) => action.preview?.(values, context),
    "once",
  );
  const run = problem ? undefined : (action.run ?? (preview.loading ? undefined : preview.data?.run));
  const confirm = () => {
    savedActor.set(actor);
    if (run) void onConfirm(run, { values, audit: { reason, actor } });
  };
  const command = action.command?.(values);
  const line =
    command &&
    commandLine({
      ...command,
      options: { ...command.options, reason: reason || "…", actor, address: settings.address },
    });
  return (
    <Form class="stack" onSubmit={confirm}>
      <p>{action.effect}</p>
      {action.warning && <Notice tone="warn">{action.warning}</Notice>}
      {action.note}
      <Fields inputs={action.inputs ?? []} values={values} onChange={setValues} />
      {caution && !problem && (
        <div role="status">
          <Notice tone="warn">{caution}</Notice>
        </div>
      )}
      {problem && (
        <div role="alert">
          <Notice tone="bad">{problem}</Notice>
        </div>
      )}
      {action.preview && (
        <div class="stack">
          <Loaded query={preview}>{(data) => data?.content}</Loaded>
        </div>
      )}
      <div class="audit-fields">
        <Fields inputs={auditInputs} values={typed} onChange={setAudit} />
      </div>
      {error && <ActionError error={error} />}
      <div class="buttons end">
        <button type="button" class="button" onClick={onCancel}>
          Cancel
        </button>
        <button type="submit" class={`button ${action.danger ? "danger" : "primary"}`} disabled={!run}>
          {action.confirm}
        </button>
      </div>
      {line && (
        <div class="command">
          <div>
            <small class="muted">Equivalent command</small>
            <code>
              {line
                .split(/(?<= )(--[\w-]+)/)
                .map((part, index) => (index % 2 === 1 ? <span class="unbroken">{part}</span> : part))}
            </code>
          </div>
          <CopyButton text={line} label="Copy the command" />
        </div>
      )}
    </Form>
  );
}

const REJECTIONS = ["INVALID_ARGUMENT", "PERMISSION_DENIED", "UNAUTHENTICATED", "MISSING_SECRET", "UNIMPLEMENTED"];

function ActionError({ error }: { readonly error: Error }): VNode {
  const isRejected = error instanceof ApiError && REJECTIONS.includes(error.code);
  return (
    <div role="alert">
      <Notice tone="bad">
        <Text of={message(error.message)} />{" "}
        {!isRejected && "The action may have taken effect. It is safe to try again."}
      </Notice>
    </div>
  );
}

interface StatusProps {
  readonly phase: Exclude<Phase, { readonly is: "asking" }>;
  readonly onStop: () => void;
  readonly onClose: () => void;
}

function Status({ phase, onStop, onClose }: StatusProps): VNode {
  const button = useRef<HTMLButtonElement>(null);
  const label = phase.is === "ended" ? "Close" : phase.total === undefined ? undefined : "Stop";
  useLayoutEffect(() => void (label && button.current?.focus()), [label]);
  return (
    <div class="stack">
      <div role="status">{phase.is === "ended" && <Notice tone={phase.outcome.tone}>{phase.outcome.text}</Notice>}</div>
      {phase.is === "running" && (
        <label class="progress">
          {phase.total === undefined ? "Working…" : `${formatCount(phase.done ?? 0)} of ${formatCount(phase.total)}`}
          <progress value={phase.done} max={phase.total} />
        </label>
      )}
      <div class="buttons end">
        {label && (
          <button key={label} ref={button} type="button" class="button" onClick={label === "Stop" ? onStop : onClose}>
            {label}
          </button>
        )}
      </div>
    </div>
  );
}
