/** The comparison's notes name the CLI's options. The console has a control for each. */

export const IGNORE_CASE = "The provider changes the letter case of keys";
export const KEY_IN_TEXT = "The export has keys inside a text";

const CONTROLS: readonly (readonly [option: string, control: string])[] = [
  ["check --part, --key-in-text and", "check More options and"],
  ["Name fees with --ignore-where", 'Mark fees as "Never a payment or return"'],
  ["returns, with --other-where", 'returns, as "Another kind"'],
  ["name its kind with --ignore-where", 'mark its kind as "Never a payment or return"'],
  ["pass it as --key-column", "choose it as the key column"],
  ["Pass the files of a longer period, or a shorter --margin", "Choose files of a longer period, or a shorter margin"],
  ["--key-in-text --ignore-case", `"${KEY_IN_TEXT}" and "${IGNORE_CASE}" under More options`],
  ["--key-in-text", `"${KEY_IN_TEXT}" under More options`],
  ["--ignore-case", `"${IGNORE_CASE}" under More options`],
  ["--retry-missing with", "the period of"],
  ["add --trust-key-column", "confirm that below"],
];

export function withControls(note: string): string {
  const withMargin = note.replace(/--margin (\d+)h/, (_, hours) => `a margin of ${hours * 60} minutes`);
  return CONTROLS.reduce((text, [option, control]) => text.replaceAll(option, control), withMargin);
}
