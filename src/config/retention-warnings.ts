/** Retentions that are valid, but may be shorter than their author intended. */
import { valueAtPointer } from "../base/json-pointer.ts";
import { TOMBSTONE_MS_MAX } from "../base/limits.ts";
import { trimInput } from "./input-schema.ts";
import type { Settings } from "./settings.ts";
import type { Hint } from "./suggest-setting.ts";
import { duration, showDuration } from "./values.ts";

/** @param given the settings as they were written, in the layout of the file */
export function retentionWarnings(settings: Settings, given: object): Hint[] {
  const clamped = (["webhooks", "topics"] as const).flatMap((part) =>
    settings[part].flatMap(({ remember }, index) => {
      const text = valueAtPointer(given, [part, String(index), "inbox", "keep"]);
      const keep = duration({ min: 0, max: TOMBSTONE_MS_MAX }).safeParse(text).data ?? 0;
      if (keep <= remember) return [];
      const name = `${part}[${index}].inbox.keep`;
      const problem = `${showDuration(keep)} is clamped to remember, ${showDuration(remember)}`;
      return { name, text: `${name}: ${problem}: raise remember, or lower keep` };
    }),
  );
  return [...clamped, ...Object.entries(given).flatMap(([name, value]) => possibleMonths(name, value))];
}

/** `3M` is rejected, but `1.5M` is a released spelling of 90 seconds. */
function possibleMonths(name: string, value: unknown): Hint[] {
  if (Array.isArray(value)) return value.flatMap((one, index) => possibleMonths(`${name}[${index}]`, one));
  if (typeof value === "object" && value !== null) {
    return Object.entries(value).flatMap(([field, one]) => possibleMonths(`${name}.${field}`, one));
  }
  const text = trimInput(String(value));
  if (!/(retention|remember|keep)$/.test(name) || !/^[\d.,\s]+M,?$/.test(text)) return [];
  return [{ name, text: `${name}: ${text} is read as minutes: write m for minutes, or use days (d) for months` }];
}
