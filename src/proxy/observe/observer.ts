/** Lets requests pass, and notes what `onceward report` has to know about them. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { monotonicMs } from "../../base/clock.ts";
import { durationMs } from "../../base/units.ts";
import { type HttpRoute, showField } from "../../config/http-routes.ts";
import { showScope } from "../../config/http-scope.ts";
import type { Observation, ObservedSettings } from "../../domain/observation/observation.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { RequestDigest, targetOf } from "../guard/fingerprint.ts";
import { keyInBody, keyInHeader } from "../guard/key.ts";
import { scopeReader } from "../guard/scope.ts";
import { type ForwardEnd, forward } from "../http/forward.ts";
import { valuesOf } from "../http/headers.ts";
import type { Upstream } from "../http/upstream.ts";
import { bodyKindsOf, bodyReader } from "./body-reader.ts";
import { Digester } from "./digester.ts";
import { moneyIn } from "./money.ts";
import { ObservationLog } from "./observation-log.ts";
import { routeName } from "./route-name.ts";

/** Longest body in which keys and amounts are looked for, bytes. Longer ones are compared all the same. */
const BODY_BYTES_MAX = 64 * 1024;
/** Response headers with which an upstream reports that it deduplicated the request itself. */
const REPLAY_HEADERS = ["idempotent-replayed", "idempotency-replayed"].flatMap((name) => [name, `x-${name}`]);

interface Observer {
  /** Hands a request to the service as it is, and notes how it ended. */
  observe(request: IncomingMessage, response: ServerResponse, route: HttpRoute): void;
  /** Writes down what is not yet written. */
  close(): Promise<void>;
}

/** What is known of a request before it has ended. */
interface Begun {
  readonly at: Observation["at"];
  readonly startedAt: number;
  readonly digest: RequestDigest;
  readonly body: Buffer | undefined;
}

interface Ended {
  readonly begun: Begun;
  readonly end: ForwardEnd;
  readonly scope: Pick<Observation, "scope" | "scopeExpires">;
}

export function openObserver({ settings, clock, logger }: ServiceDeps, upstream: Upstream): Observer {
  const { http_observations: path, http_observations_max: bytesMax, fingerprint_secrets: secrets } = settings;
  const openLog = () => new ObservationLog({ path, bytesMax, logger });
  let log = settings.http.routes.some(({ mode }) => mode === "observe") ? openLog() : undefined;
  const digester = new Digester(secrets[0]?.secret);
  const readScope = scopeReader({ settings, clock, logger });
  const textOf = bodyReader(settings.http.body_max, logger);

  const scopeOf = async (request: IncomingMessage, route: HttpRoute): Promise<Ended["scope"]> => {
    const found = await readScope(request, route).catch((error: unknown) => log?.fail(error));
    if (found === undefined || "detail" in found) return {};
    const scope = digester.digest("scope", found.first + found.further);
    return found.unstable === undefined ? { scope } : { scope, scopeExpires: true };
  };

  const toObservation = (request: IncomingMessage, route: HttpRoute, { begun, end, scope }: Ended): Observation => {
    const [pathname = ""] = targetOf(request.url).split("?", 1);
    const body = textOf(request, route, begun.body);
    const key = keyOf(request, route, body);
    return {
      ...{ at: begun.at, took: durationMs(Math.round(monotonicMs() - begun.startedAt)) },
      ...{ route: routeName(request.method ?? "", pathname, route), ended: endOf(end) },
      request: digester.digest("request", begun.digest.fingerprint()?.payload ?? ""),
      ...scope,
      ...(key !== undefined && { key: digester.digest("key", key) }),
      ...moneyIn(request, body, route),
      replayed: isReplay(end),
      settings: observedSettings(route),
    };
  };

  return {
    observe(request, response, route) {
      const begun = { at: clock.now(), startedAt: monotonicMs(), digest: new RequestDigest(request) };
      const needsBody = bodyKindsOf(route).length > 0;
      const pieces: Buffer[] = [];
      let length = 0;
      const onBody = (piece: Buffer) => {
        begun.digest.update(piece);
        length += piece.length;
        if (length > BODY_BYTES_MAX) pieces.length = 0;
        else if (needsBody) pieces.push(piece);
      };
      const forwarded = forward(request, response, upstream, { onBody });
      void Promise.all([forwarded, scopeOf(request, route)]).then(([end, scope]) => {
        const body = needsBody && length <= BODY_BYTES_MAX ? Buffer.concat(pieces) : undefined;
        // What broke off on its way here cannot be compared.
        if (!request.complete) return;
        log ??= openLog();
        try {
          log.add(toObservation(request, route, { begun: { ...begun, body }, end, scope }));
        } catch (error) {
          // Other requests must not suffer from what is odd about this one.
          log.fail(error);
        }
      });
    },
    close: async () => log?.close(),
  };
}

function keyOf({ rawHeaders }: IncomingMessage, { key }: HttpRoute, body: string): string | undefined {
  const isHeader = key.kind === "header";
  const found = isHeader ? keyInHeader(valuesOf(rawHeaders, key.names[0] ?? ""), key) : keyInBody(body, key);
  return typeof found === "string" ? found : undefined;
}

function observedSettings({ key, scope, preset }: HttpRoute): ObservedSettings {
  const field = showField(key);
  return {
    key: field === "header:idempotency-key" ? undefined : field,
    scope: scope && showScope(scope),
    preset: preset === "ietf" ? undefined : preset,
  };
}

function isReplay({ headers = [] }: ForwardEnd): boolean {
  return REPLAY_HEADERS.some((name) => valuesOf(headers, name).some((value) => value.toLowerCase() === "true"));
}

function endOf({ status, isSent }: ForwardEnd): Observation["ended"] {
  return status ?? (isSent ? "broken" : "unreachable");
}
