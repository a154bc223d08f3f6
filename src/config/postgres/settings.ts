import { showSecretPath } from "../../base/pasted-secret.ts";
import { setting } from "../setting.ts";
import { duration, path } from "../values.ts";

/** What a connection to PostgreSQL needs besides its URL. */
export const POSTGRES_SETTINGS = {
  postgres_timeout: setting(
    duration({ min: 100, max: 60_000 }),
    "2s",
    "PostgreSQL timeout for connecting, including the DNS lookup, and for each statement. A call that exceeds it " +
      "fails with UNAVAILABLE.",
  ),
  postgres_password_file: setting(
    path,
    "",
    "Password file for a PostgreSQL URL that has none. It is reloaded for each connection.",
    showSecretPath,
  ),
} as const;
