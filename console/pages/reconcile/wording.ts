/** The comparison's notes name the CLI's options. The console has a control for each. */

export const IGNORE_CASE = "The provider changes the letter case of keys";
export const KEY_IN_TEXT = "The export has keys inside a text";

const CONTROLS: readonly (readonly [option: string, control: string])[] = [
  ["--key-in-text --ignore-case", `"${KEY_IN_TEXT}" and "${IGNORE_CASE}" under More options`],
  ["--key-in-text", `"${KEY_IN_TEXT}" under More options`],
  ["--ignore-case", `"${IGNORE_CASE}" under More options`],
  ["--retry-missing with", "the period of"],
  ["add --trust-key-column", "confirm that below"],
];

export function withControls(note: string): string {
  return CONTROLS.reduce((text, [option, control]) => text.replaceAll(option, control), note);
}
