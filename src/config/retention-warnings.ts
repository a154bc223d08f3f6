/** Retentions that are valid, but may be shorter than their author intended. */
import { valueAtPointer } from "../base/json-pointer.ts";
import { TOMBSTONE_MS_MAX } from "../base/limits.ts";
import type { Settings } from "./settings.ts";
import type { Hint } from "./suggest-setting.ts";
import { duration, showDuration } from "./values.ts";

/** @param given the content of the settings file */
export function retentionWarnings(settings: Settings, given: object): Hint[] {
  return (["webhooks", "topics"] as const).flatMap((part) =>
    settings[part].flatMap(({ remember }, index) => {
      const text = valueAtPointer(given, [part, String(index), "inbox", "keep"]);
      const keep = duration({ min: 0, max: TOMBSTONE_MS_MAX }).safeParse(text).data ?? 0;
      if (keep <= remember) return [];
      const name = `${part}[${index}].inbox.keep`;
      const problem = `${showDuration(keep)} is clamped to remember, ${showDuration(remember)}`;
      return { name, text: `${name}: ${problem}: raise remember, or lower keep` };
    }),
  );
}
