/** Keeps a secret out of messages if it was put where a path or a name belongs. */
import { existsSync } from "node:fs";

const HIDDEN = "***";

/** Several lines, JSON, PEM, PEM in base64, a URL with credentials, a token or a signing secret. */
const CONTENTS = /[\r\n]|^\{\s*"|-----BEGIN |^LS0tLS1CRUdJT|:\/\/.*@|^(ow|whsec)_[\w+/=-]{24,}$/;

export const NOT_A_PATH = "must be the path of a file, not its contents: save the value in a file and set its path";

/** Whether a value that should be a path is what the file should contain. */
export function isFileContents(text: string): boolean {
  return CONTENTS.test(text);
}

/** Formats the path of a file with a password. Any text can be a password, so only an evident path is shown. */
export function showSecretPath(path: string): string {
  const isPath = path === "" || /^(\.{0,2}|~)\/|\.[a-z]{3,4}$/.test(path) || existsSync(path);
  return isPath ? path : HIDDEN;
}

/** Formats the name of a variable that is not set. A shell turns `env:$SECRET` into a long, irregular name. */
export function showVariableName(name: string): string {
  return name.length < 16 || /^([A-Z\d]*(_[A-Z\d]*)+|[a-z_]+)$/.test(name) ? name : HIDDEN;
}

/** Formats an unknown key of a YAML file. Without a space after its colon, the key includes the value. */
export function showUnknownKey(key: string): string {
  const name = key.replace(/(?<=[:=]).+/s, HIDDEN);
  return isFileContents(name) ? HIDDEN : name;
}
