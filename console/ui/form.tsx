import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useState } from "preact/hooks";
import { onOneLine } from "../../src/base/text.ts";
import { TIME_ZONE } from "../lib/format.ts";
import { refreshAll } from "../lib/query.ts";
import { hrefWith, navigate, route } from "../lib/route.ts";

export interface Input {
  readonly name: string;
  readonly label: string;
  readonly hint?: string;
  readonly placeholder?: string;
  readonly initial?: string;
  readonly required?: boolean;
  readonly pattern?: string;
  /** A filter ignores spaces around its value. */
  readonly trim?: boolean;
  /** A `time` is typed in the browser's zone, which its label names. Its value is an ISO string in UTC. */
  readonly type?: "password" | "textarea" | "time";
  /** Makes it a drop-down list. */
  readonly options?: readonly (readonly [value: string, label: string])[];
  /** Among `Fields`, it is shown only while this is true of their values. */
  readonly when?: (values: Values) => boolean;
}

export type Values = Readonly<Record<string, string>>;

interface FieldProps {
  readonly input: Input;
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function Field({ input, value, onChange }: FieldProps): VNode {
  const id = useId();
  const { name, label, hint, placeholder, required, pattern, type, options } = input;
  const onInput = ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
    onChange(currentTarget.value);
  const common = { id, name, value, required, onInput, "aria-describedby": hint && `${id}-hint` };
  const typed = { ...common, placeholder, autocomplete: "off", spellcheck: false };
  const isListed = options?.some(([option]) => option === value);
  return (
    <div class={`field ${type ?? ""}`}>
      <label for={id}>{type === "time" ? `${label} (${TIME_ZONE})` : label}</label>
      {options ? (
        <select {...common}>
          {[...options, ...(isListed ? [] : [[value, value]])].map(([option, text]) => (
            <option key={option} value={option}>
              {onOneLine(text ?? "")}
            </option>
          ))}
        </select>
      ) : type === "textarea" ? (
        <textarea {...typed} rows={2} />
      ) : type === "time" ? (
        <TimeInput {...common} onInput={onChange} />
      ) : type === "password" ? (
        <input {...typed} type="password" />
      ) : (
        <input {...typed} type="text" pattern={pattern} dir="auto" />
      )}
      {hint && (
        <small id={`${id}-hint`} class="muted">
          {hint}
        </small>
      )}
    </div>
  );
}

interface TimeInputProps {
  readonly value: string;
  readonly onInput: (value: string) => void;
}

function TimeInput({ value, onInput, ...attributes }: TimeInputProps): VNode {
  // What was typed is kept while it means `value`, because writing to the field would interrupt typing.
  const [typed, setTyped] = useState("");
  const change = ({ currentTarget }: { readonly currentTarget: HTMLInputElement }) => {
    setTyped(currentTarget.value);
    onInput(toUtc(currentTarget.value));
  };
  const shown = toUtc(typed) === value ? typed : toLocal(value);
  return <input {...attributes} type="datetime-local" max="9999-12-31T23:59" value={shown} onInput={change} />;
}

function toUtc(local: string): string {
  return new Date(local).toJSON()?.replace(".000", "") ?? "";
}

function toLocal(utc: string): string {
  const at = new Date(utc);
  return new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toJSON()?.slice(0, 16) ?? "";
}

interface FieldsProps {
  readonly inputs: readonly Input[];
  readonly values: Values;
  readonly onChange: (values: Values) => void;
}

export function Fields({ inputs, values, onChange }: FieldsProps): VNode {
  const shown = inputs.filter(({ when }) => when?.(values) ?? true);
  return (
    <>
      {shown.map((input) => (
        <Field
          key={input.name}
          input={input}
          value={values[input.name] ?? ""}
          onChange={(value) => onChange({ ...values, [input.name]: value })}
        />
      ))}
    </>
  );
}

export function initialValues(inputs: readonly Input[]): Values {
  return Object.fromEntries(inputs.map(({ name, initial = "" }) => [name, initial]));
}

export function Form({
  onSubmit,
  children,
  ...rest
}: {
  readonly class?: string;
  readonly onSubmit: () => void;
  readonly children: ComponentChildren;
}): VNode {
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit();
  };
  return (
    <form {...rest} onSubmit={submit}>
      {children}
    </form>
  );
}

/** Fields whose values are parameters of the URL. A list applies immediately, a text on Enter. */
export function Filters({
  inputs,
  submit = "Filter",
}: {
  readonly inputs: readonly Input[];
  readonly submit?: string;
}): VNode {
  const { params } = route.get();
  const applied = JSON.stringify(Object.fromEntries(inputs.map(({ name }) => [name, params[name] ?? ""])));
  const [values, setValues] = useState<Values>(JSON.parse(applied));
  useLayoutEffect(() => setValues(JSON.parse(applied)), [applied]);
  const apply = (typed: Values) => {
    const next = Object.fromEntries(inputs.map(({ name, trim }) => [name, trim ? typed[name]?.trim() : typed[name]]));
    if (JSON.stringify(next) === applied) refreshAll();
    else navigate(hrefWith(next));
  };
  const change = (next: Values) => {
    setValues(next);
    if (inputs.some(({ name, options }) => options && next[name] !== values[name])) apply(next);
  };
  return (
    <Form class="filters" onSubmit={() => apply(values)}>
      <Fields inputs={inputs} values={values} onChange={change} />
      <button type="submit" class="button">
        {submit}
      </button>
    </Form>
  );
}
