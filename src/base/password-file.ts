/** Editors add one line end. Anything else may be part of the password, so it stays. */
export function passwordIn(text: string | undefined): string | undefined {
  return text?.replace(/\r?\n$/, "");
}

const FLAWS: readonly (readonly [RegExp, string])[] = [
  [/^\s*$/, "is blank"],
  [/\n[^\S\n]*$/, "has a blank line after the password, which is sent as part of it: remove the line"],
  [/\n/, "has more than one line, and all are sent: keep only the password"],
  [/^[\s\p{C}]|[\s\p{C}]$/u, "has a space or an invisible character around the password, which is sent as part of it"],
];

/**
 * A sentence to append to the error of a failed login, or "" if the file looks right. It never quotes the password.
 * @param password from {@link passwordIn}; undefined if the login used no file
 */
export function passwordFileHint(password: string | undefined): string {
  const flaw = FLAWS.find(([pattern]) => password !== undefined && pattern.test(password))?.[1];
  return flaw === undefined ? "" : `. The password file ${flaw}`;
}
