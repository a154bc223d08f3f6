/** Compares a message with what a scenario says of it. */
import { isUtf8 } from "node:buffer";

/** What placeholders such as `$try` stand for: whatever their first use met. No two of them stand for the same. */
export type Bound = Map<string, string>;

/**
 * Undefined where `actual` has everything that `expected` names; otherwise what is different, by its path. Members that
 * are not named may be anything; an empty text, 0 and false expect that nothing was said.
 */
export function differenceOf(expected: unknown, actual: unknown, bound: Bound, path = ""): string | undefined {
  if (expected instanceof RegExp) {
    return expected.test(textOf(actual)) ? undefined : `${path} is "${textOf(actual)}", which is not ${expected}`;
  }
  if (typeof expected === "object" && expected !== null && !(expected instanceof Uint8Array)) {
    for (const [name, member] of Object.entries(expected)) {
      const given = (actual as Record<string, unknown> | null | undefined)?.[name];
      const difference = differenceOf(member, given, bound, path === "" ? name : `${path}.${name}`);
      if (difference !== undefined) return difference;
    }
    return undefined;
  }
  const text = textOf(actual);
  const wanted = textOf(expected);
  if (wanted.startsWith("$")) {
    const known = bound.get(wanted) ?? text;
    bound.set(wanted, known);
    const others = [...bound].filter(([name, value]) => value === text && name !== wanted);
    if (known === text && text !== "" && others.length === 0) return undefined;
    return `${path} is "${text}", which is not ${wanted}: ${JSON.stringify(Object.fromEntries(bound))}`;
  }
  if (actual === undefined && (wanted === "0" || wanted === "false")) return undefined;
  return text === wanted ? undefined : `${path} is "${text}" rather than "${wanted}"`;
}

function textOf(value: unknown): string {
  if (!(value instanceof Uint8Array)) return String(value ?? "");
  const bytes = Buffer.from(value);
  return isUtf8(bytes) ? bytes.toString("utf8") : `base64 ${bytes.toString("base64")}`;
}
