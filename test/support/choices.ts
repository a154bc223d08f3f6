/** What a guard needs at start. A test spreads it, and overrides the choices that it is about. */
export const GUARD_CHOICES = {
  ONCEWARD_HTTP_SCOPE: "header:authorization",
  ONCEWARD_HTTP_RETRY_ON: "none",
  ONCEWARD_HTTP_NAMESPACE: "default",
};
