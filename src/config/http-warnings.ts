/** Proxy settings that are valid but probably wrong. `serve` logs these warnings, and `onceward config` prints them. */

import { X509Certificate } from "node:crypto";
import { systemClock } from "../base/clock.ts";
import { readKeyFile } from "./jwks.ts";
import type { Settings } from "./settings.ts";
import type { Hint } from "./suggest-setting.ts";
import { isKeyHeader } from "./target-headers.ts";
import { WITHOUT_EVENT_ID } from "./webhook-custom.ts";

export interface ConfigWarning extends Hint {
  /** `config --check` fails. `serve` starts anyway, because the cause can be fixed without a restart. */
  readonly failsCheck?: boolean;
}

export function proxyWarnings(settings: Settings): readonly ConfigWarning[] {
  const warnings = [...keyFileWarnings(settings.http.jwks), ...tokenWarnings(settings), ...keyWarnings(settings)];
  warnings.push(...certificateWarnings(settings));
  const warn = (name: string, text: string) => warnings.push({ name, text: `${name} ${text}` });
  if (settings.http_observations !== "" && !settings.http.routes.some(({ mode }) => mode === "observe")) {
    warn("ONCEWARD_HTTP_OBSERVATIONS", "has no effect: no route in http.routes has mode: observe");
  }
  for (const [index, { sender, secrets, targets }] of settings.webhooks.entries()) {
    const keepsSignature = targets.some((name) => settings.targets.get(name)?.sign === "sender");
    if (keepsSignature && secrets.some(({ kind }) => kind === "public")) {
      warn(
        `webhooks[${index}].secrets`,
        "has a public key, so the inbox cannot re-sign these webhooks, and a target that checks the timestamp " +
          "rejects late deliveries. Give the target sign: standard and a secret of its own",
      );
    }
    if (sender.id.kind === "body" && sender.type.kind === "header") {
      warn(
        `webhooks[${index}].id`,
        `is body, which does not cover the type in ${sender.type.names[0]}, so an event with the same body and ` +
          `another type gets 422. ${WITHOUT_EVENT_ID}`,
      );
    }
    const { layout } = sender;
    if (layout.kind === "single" && layout.timestamp !== undefined && !layout.signed.includes("{timestamp}")) {
      warn(`webhooks[${index}].timestamp`, "does not prevent replays, because signed does not contain {timestamp}");
    }
  }
  return warnings;
}

function keyFileWarnings(path: string): readonly ConfigWarning[] {
  if (path === "") return [];
  const name = "http.jwks";
  const { error, warnings } = readKeyFile(path);
  if (error !== undefined) return [{ name, text: `${name}: ${error}`, failsCheck: true }];
  return warnings.map((text) => ({ name, text: `${name}: ${text}` }));
}

function tokenWarnings({ http, http_scope: fallback }: Settings): readonly ConfigWarning[] {
  const claimsByRoute = http.routes
    .map(({ scope = fallback }) => scope.flatMap((part) => (part.kind === "jwt" ? [part.name] : [])))
    .filter((claims) => claims.length > 0);
  if (claimsByRoute.length === 0) return [];
  const warnings: ConfigWarning[] = [];
  if (http.issuer.length === 0) {
    const text = "http.issuer is not set, so a token with any issuer can read stored responses. Set yours";
    warnings.push({ name: "http.issuer", text });
  }
  if (http.issuer.length > 1 && claimsByRoute.some((claims) => !claims.includes("iss"))) {
    const text = "http.issuer lists several issuers, whose user ids may collide. Add jwt:iss to the scope";
    warnings.push({ name: "http.issuer", text });
  }
  return warnings;
}

/** A topic's key is unique only within its stream, and the other values are not unique at all. */
function keyWarnings({ targets }: Settings): readonly ConfigWarning[] {
  return [...targets.values()].flatMap((target) =>
    target.headers.flatMap((header) => {
      const isUnique = header.kind === "event" && (header.field === "delivery" || header.field === "id");
      if (isUnique || !isKeyHeader(header.name)) return [];
      const name = `targets.${target.name}.headers.${header.name}`;
      return { name, text: `${name} can be equal for two events, and the target would drop one. Use event:delivery` };
    }),
  );
}

function certificateWarnings({ targets }: Settings): readonly ConfigWarning[] {
  return [...targets.values()].flatMap((target) => {
    const end = target.tls.cert && new X509Certificate(target.tls.cert).validToDate;
    if (!end || end.getTime() > systemClock.now()) return [];
    const name = `targets.${target.name}.certificate`;
    return { name, text: `${name} expired at ${end.toISOString()}: renew it`, failsCheck: true };
  });
}
