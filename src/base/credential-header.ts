/** Headers that may hold a credential or signature, or repeat a URL whose query may hold one. */
const CREDENTIAL =
  /auth|cookie|token|secret|key|pass|credential|session|jwt|oidc|assertion|cert|sig|hmac|hash|ur[il]|path|referer/i;

/** Such a header is not shown to operators, sent to a `url` target or added to a key. */
export function isCredentialHeader(name: string): boolean {
  return CREDENTIAL.test(name);
}
