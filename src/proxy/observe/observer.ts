/** Lets requests pass, and notes what `onceward report` has to know about them. */

import { createHash, createHmac } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { monotonicMs } from "../../base/clock.ts";
import { RawJson } from "../../base/raw-json.ts";
import { durationMs } from "../../base/units.ts";
import type { HttpField } from "../../config/http-routes.ts";
import { type HttpRoute, showField } from "../../config/http-routes.ts";
import { showScope } from "../../config/http-scope.ts";
import { formatDecimal, parseDecimal } from "../../domain/observation/decimal.ts";
import type { Observation, ObservedSettings } from "../../domain/observation/observation.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { throttledWarnings } from "../../telemetry/throttled-warnings.ts";
import { RequestDigest, targetOf } from "../guard/fingerprint.ts";
import { keyInBody, keyInHeader } from "../guard/key.ts";
import { scopeReader } from "../guard/scope.ts";
import { bodyContent } from "../http/content.ts";
import { formField, isUrlencoded } from "../http/form.ts";
import { type ForwardEnd, forward } from "../http/forward.ts";
import { valuesOf } from "../http/headers.ts";
import { routeName } from "../http/route-name.ts";
import type { Upstream } from "../http/upstream.ts";
import { ObservationLog } from "./observation-log.ts";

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
  const contentOf = bodyReader(settings.http.body_max, logger);

  const scopeOf = async (request: IncomingMessage, route: HttpRoute): Promise<Ended["scope"]> => {
    const found = await readScope(request, route).catch((error: unknown) => log?.fail(error));
    if (found === undefined || "detail" in found) return {};
    const scope = digester.digest("scope", found.first + found.further);
    return found.unstable === undefined ? { scope } : { scope, scopeExpires: true };
  };

  const toObservation = (request: IncomingMessage, route: HttpRoute, { begun, end, scope }: Ended): Observation => {
    const [pathname = ""] = targetOf(request.url).split("?", 1);
    const body = contentOf(request, route, begun.body);
    const key = keyOf(request, route, body);
    return {
      at: begun.at,
      took: durationMs(Math.round(monotonicMs() - begun.startedAt)),
      route: routeName(request.method ?? "", pathname, route),
      ended: endOf(end),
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

function keyOf({ rawHeaders }: IncomingMessage, { key }: HttpRoute, body: Buffer): string | undefined {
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

/** `body` is undefined if it was not kept. The result is empty if the body is not needed or too large. */
type BodyReader = (request: IncomingMessage, route: HttpRoute, body: Buffer | undefined) => Buffer;

const EMPTY: Buffer = Buffer.alloc(0);

/** @param maxBytes limit after decompression */
function bodyReader(maxBytes: number, logger: Logger): BodyReader {
  const warn = throttledWarnings(logger);
  return ({ headers }, route, body) => {
    const kinds = bodyKindsOf(route);
    if (kinds.length === 0 || body?.length === 0) return EMPTY;
    const decoded = body && bodyContent(headers, body, maxBytes);
    const content = Buffer.isBuffer(decoded) ? decoded : EMPTY;
    const canRead = (kind: string) => (kind === "form" ? isUrlencoded(headers) : RawJson.of(content) !== undefined);
    if (content.length === 0 || !kinds.some(canRead)) {
      const isTooLarge = decoded === undefined || ("name" in decoded && decoded.name === "body_too_long");
      const reason = isTooLarge ? "it is too large" : "its format does not match the route's json: or form: fields";
      warn(route.path, { route: route.path }, `cannot read the key or amount from an observed body: ${reason}`);
    }
    return content;
  };
}

/** The formats in which a route reads the body. */
function bodyKindsOf({ key, amount, currency }: HttpRoute): HttpField["kind"][] {
  return [key, amount, currency].flatMap((one) => (typeof one === "object" && one.kind !== "header" ? [one.kind] : []));
}

/** Length of a digest in a log, hexadecimal digits. */
const DIGITS = 16;

/** Makes digests for a log. With a secret nobody can find out what they stand for by trying. */
class Digester {
  readonly #secret: Uint8Array | undefined;

  constructor(secret: Uint8Array | undefined) {
    this.#secret = secret;
  }

  /** The digest of a text or of bytes. `kind` keeps equal ones of different meaning apart. */
  digest(kind: "request" | "scope" | "key", value: string | Uint8Array): string {
    const hash = this.#secret === undefined ? createHash("sha256") : createHmac("sha256", this.#secret);
    return hash.update(`${kind}:`).update(value).digest("hex").slice(0, DIGITS);
  }
}

/** Finds the amount that a request is about, digit by digit: a sum of rounded numbers would not be believed. */
const CURRENCY = /^[a-z]{3,8}$/i;

interface Money {
  readonly amount?: string;
  readonly currency?: string;
}

/** What a route's `amount` and `currency` find in a request; nothing where the request has none. */
function moneyIn(
  { rawHeaders }: IncomingMessage,
  body: Buffer,
  { amount, currency }: Pick<HttpRoute, "amount" | "currency">,
): Money {
  if (amount === undefined) return {};
  const find = ({ kind, names }: HttpField) => {
    const [name = ""] = names;
    if (kind === "json") return RawJson.of(body)?.at(names)?.text()?.trim();
    return (kind === "form" ? formField(body, name)?.value.toString() : valuesOf(rawHeaders, name)[0])?.trim();
  };
  const decimal = parseDecimal(find(amount) ?? "");
  if (decimal === undefined) return {};
  const code = typeof currency === "object" ? find(currency) : currency;
  return {
    amount: formatDecimal(decimal),
    ...(code !== undefined && CURRENCY.test(code) && { currency: code.toUpperCase() }),
  };
}
