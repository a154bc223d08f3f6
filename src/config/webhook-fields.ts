/** Parsers for the webhook settings that point into a request. */
import { formatJsonPointer, type JsonPointer, parseJsonPointer } from "../base/json-pointer.ts";
import type { EventIdSource } from "./webhook-senders.ts";

/** Parses `json:/POINTER`. The error suggests the pointer for a path such as `issue.id`. */
export function parsePayloadField(text: string): JsonPointer {
  if (/[,\s](json:\/|header:)|,\s+\//i.test(text)) {
    throw new Error(
      "must be one field. For id and stream, write a list in brackets, with commas: [json:/id, header:X-Shop]",
    );
  }
  const pointer = parseJsonPointer(/^json:\s*(.*)$/is.exec(text)?.[1] ?? "");
  if (pointer !== undefined) return pointer;
  if (/^header:/i.test(text)) throw new Error("must be json:/POINTER, because only the body is signed");
  const meant = /^(?:json:)?(?:\$\.|\.|\/)?([\w-]+(?:[./][\w-]+)*)$/i.exec(text)?.[1];
  const example = meant === undefined ? ", such as json:/order/id" : `: use json:/${meant.replaceAll(".", "/")}`;
  throw new Error(`must be json: followed by a JSON pointer${example}`);
}

/** Parses `header:NAME` and returns the name. */
export function parseHeaderField(text: string): string {
  const [, name] = /^header:\s*([!#$%&'*+.^`|~\w-]+)$/i.exec(text) ?? [];
  if (name !== undefined) return name;
  throw new Error("must be header: followed by a header name");
}

/** Formats a field as it is written in the settings file. */
export function showSource(source: EventIdSource): string {
  if (source.kind === "json") return `json:${formatJsonPointer(source.names)}`;
  return source.kind === "header" ? `header:${source.names[0]}` : source.kind;
}
