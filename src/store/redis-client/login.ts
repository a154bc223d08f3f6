/** The part of a logger that is used here. */
export interface Log {
  warn(about: object, what: string): void;
}

/** Returns a function that warns, the first time, that a Redis accepts everybody although a password is set for it. */
export function needlessLogin(log: Log, about: { readonly setting: string; readonly [field: string]: string }) {
  let warned = false;
  return () => {
    if (!warned)
      log.warn(about, "a password is configured, but Redis requires none: anyone who can reach it has access");
    warned = true;
  };
}
