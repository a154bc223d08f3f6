/** Proxy settings that are valid but probably wrong. `serve` logs these warnings, and `onceward config` prints them. */
import type { Settings } from "./settings.ts";
import type { Hint } from "./suggest-setting.ts";

/** @param isNamespaceSet whether `http_namespace` is set explicitly, even if to `default` */
export function proxyWarnings(settings: Settings, isNamespaceSet: boolean): readonly Hint[] {
  const warnings: Hint[] = [];
  const warn = (name: string, text: string) => warnings.push({ name, text: `${name} ${text}` });
  if (settings.http_observations !== "" && !settings.http.routes.some(({ mode }) => mode === "observe")) {
    warn("ONCEWARD_HTTP_OBSERVATIONS", "is of no use yet: no route in http.routes has mode: observe");
  }
  if (settings.http_listen !== "" && settings.store.kind === "redis" && !isNamespaceSet) {
    warn(
      "ONCEWARD_HTTP_NAMESPACE",
      "is not set, so services that share this Redis also share idempotency keys and webhook events. Give each " +
        "service its own namespace, or set it to default to keep this service's existing records",
    );
  }
  return warnings;
}
