/** Explains to an operator why a request to a target failed. */

/** OpenSSL puts the peer's alert between its own error code and a path of its sources. */
const ALERT = /\balert ([a-z ]+):/;
/** Under TLS 1.2, a missing client certificate is only a handshake failure. */
const ABOUT_CLIENT = /certificate|unknown ca|handshake failure|access denied/;
/** The codes of a server's certificate that no trusted CA has signed. */
const UNTRUSTED = /^UNABLE_TO_|SELF_SIGNED/;

export function causeOf(error: unknown): string {
  const { message, code = "" } = error as NodeJS.ErrnoException;
  const alert = ALERT.exec(message)?.[1];
  if (alert !== undefined && ABOUT_CLIENT.test(alert)) {
    // A metric's label shows the system's code.
    const systemCode = code === "EPROTO" ? ` (${code})` : "";
    return `TLS alert: ${alert}${systemCode}. Check the client certificate: this target's certificate and private_key`;
  }
  if (UNTRUSTED.test(code)) return `${message}. Check this target's ca`;
  // Connecting to a name with several addresses fails with an error that has only a code.
  return message || code || "unknown error";
}
