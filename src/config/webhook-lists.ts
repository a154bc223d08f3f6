/** The webhook settings `id` and `stream` as lists. Their further fields separate events that share the first one. */

import { isCredentialHeader } from "../base/credential-header.ts";
import { rawSchema, trimInput } from "./input-schema.ts";
import { checkValue, setting } from "./setting.ts";
import { parseEventField } from "./webhook-custom.ts";
import { showSource } from "./webhook-fields.ts";
import { type EventField, type Sender, senderHeaders, signatureHeaders } from "./webhook-senders.ts";

type Section = Readonly<Record<string, unknown>>;

/** The settings that say where a request identifies and orders its event. */
export interface EventFields {
  readonly sender: Sender;
  /** The fields after the first one in `id` and `stream`. */
  readonly further: Readonly<Record<"id" | "stream", readonly EventField[]>>;
  /** The event's position in its stream. It is set if `stream` is. */
  readonly sequence: EventField | undefined;
}

/** Parses the further fields. `given` is the entry with only the first field of each list. */
export function splitLists(
  entry: Section,
  label: string,
  problems: string[],
): Pick<EventFields, "further"> & { readonly given: Section } {
  const given = { ...entry };
  const field = setting(rawSchema(parseFurtherField), "", "");
  const split = (name: "id" | "stream"): EventField[] => {
    const list = entry[name];
    if (!Array.isArray(list)) return [];
    if (!list[0]) problems.push(`${label}.${name}: must start with a field, as in [json:/id, header:X-Shop]`);
    given[name] = list[0] ?? "";
    return list.slice(1).flatMap((one, n) => checkValue(field, one, `${label}.${name}[${n + 1}]`, problems) ?? []);
  };
  return { further: { id: split("id"), stream: split("stream") }, given };
}

function parseFurtherField(given: unknown): EventField {
  const text = typeof given === "string" ? trimInput(given) : "";
  if (/^(json|header):/i.test(text)) return parseEventField(text);
  throw new Error("must be json:/POINTER or header:NAME, without a space after the colon");
}

/** Lowercase names of the headers that sign, identify or order an event. */
export function eventHeaders({ sender, further, sequence }: EventFields): readonly string[] {
  return [...senderHeaders(sender), ...headerNames([...further.id, ...further.stream, sequence])];
}

/** @param firstId the first field of `id`, as it is written */
export function* listConflicts({ sender, further, sequence }: EventFields, firstId: unknown): Generator<string> {
  const { layout } = sender;
  const tokenHeader = layout.kind === "token" && layout.location !== "query" ? layout.name.toLowerCase() : "";
  for (const [name, fields] of Object.entries({ ...further, sequence: [sequence] })) {
    for (const header of headerNames(fields)) {
      if (header !== tokenHeader && !signatureHeaders(sender).includes(header) && !isCredentialHeader(header)) continue;
      yield `${name}: header:${header} may authenticate the request, and would be stored and logged. Use another field`;
    }
  }
  if (further.id.length === 0) return;
  if (sender.id.kind === "none") yield "id: none cannot have further fields. Remove them, or start with the event's id";
  // A list must not give one id to two events that the sender distinguishes.
  const own = showSource(sender.id);
  if (!sender.isCustom && trimInput(String(firstId)).toLowerCase() !== own.toLowerCase()) {
    yield `id: must start with the sender's own id, ${own}`;
  }
}

function headerNames(fields: readonly (EventField | undefined)[]): string[] {
  return fields.flatMap((field) => (field?.kind === "header" ? field.names.map((name) => name.toLowerCase()) : []));
}
