/** Lets requests pass, and notes what `onceward report` has to know about them. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { monotonicMs } from "../../base/clock.ts";
import { durationMs } from "../../base/units.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import type { Observation } from "../../domain/observation/observation.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { RequestDigest, targetOf } from "../guard/fingerprint.ts";
import { TokenVerifier } from "../guard/jwt.ts";
import { keyInBody, keyInHeader } from "../guard/key.ts";
import { readScope, scopeValue } from "../guard/scope.ts";
import { type ForwardEnd, forward } from "../http/forward.ts";
import { valuesOf } from "../http/headers.ts";
import type { Upstream } from "../http/upstream.ts";
import { Digester } from "./digester.ts";
import { moneyIn } from "./money.ts";
import { ObservationLog } from "./observation-log.ts";
import { routeName } from "./route-name.ts";

/** Longest body in which keys and amounts are looked for, bytes. Longer ones are compared all the same. */
const BODY_BYTES_MAX = 64 * 1024;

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
}

export function openObserver({ settings, clock, logger }: ServiceDeps, upstream: Upstream): Observer {
  const { http_observations: path, http_observations_max: bytesMax, fingerprint_secrets: secrets } = settings;
  const openLog = () => new ObservationLog({ path, bytesMax, logger });
  let log = settings.http.routes.some(({ mode }) => mode === "observe") ? openLog() : undefined;
  const digester = new Digester(secrets[0]?.secret);
  const verifier = new TokenVerifier(settings.http.jwks);

  const scopeOf = (request: IncomingMessage, route: HttpRoute): Pick<Observation, "scope" | "scopeExpires"> => {
    const scope = route.scope ?? settings.http_scope;
    const found = readScope(request, scope, { verifier, nowS: Math.floor(clock.now() / 1000) });
    if (typeof found === "string") return { scope: digester.digest("scope", found) };
    if (found.name !== "scope_expires") return {};
    return { scope: digester.digest("scope", scopeValue(request, scope) ?? ""), scopeExpires: true };
  };

  const toObservation = (request: IncomingMessage, route: HttpRoute, { begun, end }: Ended): Observation => {
    const [pathname = ""] = targetOf(request.url).split("?", 1);
    const key = keyOf(request, route, begun.body);
    return {
      ...{ at: begun.at, took: durationMs(Math.round(monotonicMs() - begun.startedAt)) },
      ...{ route: routeName(request.method ?? "", pathname, route), ended: endOf(end) },
      request: digester.digest("request", begun.digest.fingerprint()?.payload ?? ""),
      ...scopeOf(request, route),
      ...(key !== undefined && { key: digester.digest("key", key) }),
      ...moneyIn(request, begun.body, route),
    };
  };

  return {
    observe(request, response, route) {
      const begun = { at: clock.now(), startedAt: monotonicMs(), digest: new RequestDigest(request) };
      const needsBody = [route.key, route.amount, route.currency].some(
        (one) => typeof one === "object" && one.kind === "json",
      );
      const pieces: Buffer[] = [];
      let length = 0;
      const onBody = (piece: Buffer) => {
        begun.digest.update(piece);
        length += piece.length;
        if (length > BODY_BYTES_MAX) pieces.length = 0;
        else if (needsBody) pieces.push(piece);
      };
      void forward(request, response, upstream, { onBody }).then((end) => {
        const body = needsBody && length <= BODY_BYTES_MAX ? Buffer.concat(pieces) : undefined;
        // What broke off on its way here cannot be compared.
        if (!request.complete) return;
        log ??= openLog();
        try {
          log.add(toObservation(request, route, { begun: { ...begun, body }, end }));
        } catch (error) {
          // Other requests must not suffer from what is odd about this one.
          log.fail(error);
        }
      });
    },
    close: async () => log?.close(),
  };
}

function keyOf({ rawHeaders }: IncomingMessage, { key }: HttpRoute, body: Buffer | undefined): string | undefined {
  const isHeader = key.kind === "header";
  const found = isHeader
    ? keyInHeader(valuesOf(rawHeaders, key.names[0] ?? ""), key)
    : body && keyInBody(body.toString(), key);
  return typeof found === "string" ? found : undefined;
}

function endOf({ status, isSent }: ForwardEnd): Observation["ended"] {
  return status ?? (isSent ? "broken" : "unreachable");
}
