/** What one setting is, and how values from the environment and the settings file are checked against it. */

import type * as z from "zod";
import { showUnknownKey } from "../base/pasted-secret.ts";
import { didYouMean, suggestSetting } from "./suggest-setting.ts";

/** One setting. Its environment variable is `ONCEWARD_` and its name in capitals; in the file it has its own name. */
export interface Setting<T> {
  readonly schema: z.ZodType<T>;
  /** The default, as it would be written in the environment. */
  readonly default: string;
  readonly meaning: string;
  /** Formats a value without its secrets. If absent, the value is shown as it was written. */
  mask?(value: T): string;
}

/** Defines a setting. */
export function setting<T>(
  schema: z.ZodType<T>,
  fallback: string,
  meaning: string,
  mask?: (value: T) => string,
): Setting<T> {
  return { schema, default: fallback, meaning, ...(mask && { mask }) };
}

/** Checks a value and returns it in its type. A mistake is added to `problems`, and undefined returned. */
export function checkValue<T>(one: Setting<T>, raw: unknown, label: string, problems: string[]): T | undefined {
  const result = one.schema.safeParse(raw);
  if (result.success) return result.data;
  problems.push(`${label}: ${result.error.issues.map((issue) => issue.message).join("; ")}`);
  return undefined;
}

/** Returns a mapping of a settings file. Anything else is added to `problems`, and an empty mapping returned. */
export function readMapping(content: unknown, label: string, problems: string[]): Readonly<Record<string, unknown>> {
  if (typeof content === "object" && content !== null && !Array.isArray(content)) return { ...content };
  problems.push(`${label}: must be a mapping of names to values, such as lease: 30s`);
  return {};
}

/** Returns a list of a settings file; undefined is an empty one. Anything else is added to `problems`. */
export function readList(content: unknown, label: string, problems: string[]): readonly unknown[] {
  if (content === undefined || content === null) return [];
  if (Array.isArray(content)) return content;
  problems.push(`${label}: must be a list: begin each entry with a hyphen`);
  return [];
}

type FieldTable = Readonly<Record<string, Setting<unknown>>>;
export type FieldValues<Table extends FieldTable> = { readonly [Name in keyof Table]: z.output<Table[Name]["schema"]> };

/**
 * Reads the fields of one mapping of a settings file; `nested` names members that the caller reads itself. What is
 * wrong or unknown is added to `problems`, and then the result must not be used.
 */
export function readFields<const Table extends FieldTable>(
  table: Table,
  content: Readonly<Record<string, unknown>>,
  { label, nested = [], problems }: { readonly label: string; readonly nested?: readonly string[]; problems: string[] },
): FieldValues<Table> {
  const known = [...Object.keys(table), ...nested];
  for (const name of Object.keys(content).filter((one) => !known.includes(one))) {
    problems.push(`${label}.${showUnknownKey(name)}: is not known here${didYouMean(suggestSetting(name, known))}`);
  }
  const entries = Object.entries(table).map(([name, one]) => {
    const given = Object.hasOwn(content, name) ? content[name] : one.default;
    return [name, checkValue(one, given, `${label}.${name}`, problems)];
  });
  // Each value was checked just above by the schema of its field.
  return Object.fromEntries(entries) as FieldValues<Table>;
}
