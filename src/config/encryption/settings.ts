import { NOT_A_PATH, showSecretPath } from "../../base/pasted-secret.ts";
import { inputSchema } from "../input-schema.ts";
import { setting } from "../setting.ts";
import { path } from "../values.ts";

const KEY_ID_PATTERN = /^[0-9a-f]{8}$/i;

export const ENCRYPTION_SETTINGS = {
  encryption_keys: setting(
    // A path can look like a key, but hardly ends with "=".
    path.refine((text) => !/[\w+/-]{43}=/.test(text), NOT_A_PATH),
    "",
    "File with the keys that decrypt results, checkpoint data and events, one per line, as `onceward key` prints " +
      "them. It is read only at startup. Store format 3 requires it.",
    showSecretPath,
  ),
  encryption_key_id: setting(
    inputSchema(parseKeyId),
    "",
    "Id of the key in `encryption_keys` that encrypts new data. It requires store format 3, which a new store then " +
      "gets. If unset, new data is stored as plain text.",
  ),
} as const;

/** The error does not quote the text, because it may be the key. */
function parseKeyId(text: string): string {
  if (text === "" || KEY_ID_PATTERN.test(text)) return text.toLowerCase();
  throw new Error("must be the 8 hexadecimal digits that onceward key prints after the key, not the key itself");
}

type Values = { readonly [Name in keyof typeof ENCRYPTION_SETTINGS]?: string };

/** Checks the settings that depend on each other. A value is undefined if it is invalid itself. */
export function checkEncryptionSettings(values: Values, problems: string[]): void {
  if (!values.encryption_key_id) return;
  if (values.encryption_keys === "") {
    problems.push("ONCEWARD_ENCRYPTION_KEYS: is empty: set the file with the key of ONCEWARD_ENCRYPTION_KEY_ID");
  }
}
