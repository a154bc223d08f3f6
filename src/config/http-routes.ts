/** The part `http` of the settings file: which requests to a service are guarded, and how. */
import { formatJsonPointer, parseJsonPointer } from "../base/json-pointer.ts";
import { OPERATION_BYTES_MAX, WAIT_MS_MAX } from "../base/limits.ts";
import { type DurationMs, durationMs } from "../base/units.ts";
import { type HttpScope, parseScope } from "./http-scope.ts";
import { inputSchema, trimInput } from "./input-schema.ts";
import { readFields, readList, readMapping, type Setting, setting } from "./setting.ts";
import { duration, flag, oneOf, path, size } from "./values.ts";

/** A place in a request: a header, a field of a JSON body, or a field of a urlencoded form. */
export interface HttpField {
  readonly kind: "header" | "json" | "form";
  /** The header's name in lower case, the segments of the JSON pointer, or the form field's name. */
  readonly names: readonly string[];
}

export const HTTP_PRESETS = ["ietf", "stripe", "acp"] as const;
const HTTP_AMBIGUOUS = ["hold", "store", "retry"] as const;
const HTTP_MODES = ["guard", "observe", "off"] as const;

export interface HttpRoute {
  readonly methods: readonly string[];
  /** True if the file does not list the methods. The preset `stripe` then also matches DELETE. */
  readonly hasDefaultMethods: boolean;
  /** Path as it is written: a name in braces stands for one segment, `*` at the end for all that follows. */
  readonly path: string;
  /** Empty = the method. */
  readonly operation: string;
  readonly key: HttpField;
  /** Undefined = the setting `http_scope`. */
  readonly scope: HttpScope | undefined;
  readonly required: boolean;
  readonly preset: (typeof HTTP_PRESETS)[number];
  /** What becomes of a key whose request ended with a status of 500 or above, or without an answer. */
  readonly ambiguous: (typeof HTTP_AMBIGUOUS)[number];
  /** Adds to `http_retry_on`: after these statuses the upstream has done nothing, so a retry may execute. */
  readonly retry_on: readonly number[];
  /** Statuses that leave the outcome unknown and are never stored, such as a provider's that the upstream copies. */
  readonly ambiguous_on: readonly number[];
  readonly wait: DurationMs;
  readonly mode: (typeof HTTP_MODES)[number];
  /** An amount of money that `onceward report` adds up. */
  readonly amount: HttpField | undefined;
  /** Where its currency is, or what it always is, such as `EUR`. */
  readonly currency: HttpField | string | undefined;
}

export interface HttpSettings {
  /** Longest body of a guarded request, bytes. */
  readonly body_max: number;
  /** False if `body_max` is the default, which a webhook scheme may exceed. */
  readonly isBodyMaxSet: boolean;
  /** Most bytes that the bodies of all guarded requests take at once. */
  readonly body_memory: number;
  /** File with the public keys that bearer tokens are verified by; empty = none. */
  readonly jwks: string;
  /** Accepted `iss` claims; empty = any. */
  readonly issuer: readonly string[];
  /** Accepted `aud` claims; empty = any. */
  readonly audience: readonly string[];
  /** The first that matches a request applies. The last one takes every POST and PATCH. */
  readonly routes: readonly HttpRoute[];
}

const MIB = 1024 * 1024;
const METHOD = /^[A-Z][A-Z-]*$/;
const PATH = /^\/(?:[^\s?#{}*]|\{\w+\})*\*?$/;
const ALL_PATHS = "/*";

/** What applies where the file says nothing. It is written out, since reading it would take each start milliseconds. */
const DEFAULTS: HttpSettings = {
  body_max: 10 * MIB,
  isBodyMaxSet: false,
  body_memory: 32 * MIB,
  jwks: "",
  issuer: [],
  audience: [],
  routes: [
    {
      methods: ["POST", "PATCH"],
      path: ALL_PATHS,
      operation: "",
      preset: "ietf",
      mode: "guard",
      key: { kind: "header", names: ["idempotency-key"] },
      scope: undefined,
      required: false,
      ambiguous: "hold",
      wait: durationMs(10_000),
      amount: undefined,
      currency: undefined,
      hasDefaultMethods: true,
      retry_on: [],
      ambiguous_on: [],
    },
  ],
};

/** What a preset means for the other fields of its route. */
export const PRESET_DEFAULTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  stripe: { ambiguous: "store" },
  acp: { ambiguous: "retry", required: "true" },
};

/** Built when it is needed: most sidecars guard no service. */
export function httpFields() {
  return {
    body_max: setting(size({ min: 1, max: 1024 * MIB }), "10MiB", "Maximum size of a request body."),
    body_memory: setting(
      size({ min: 1, max: 4096 * MIB }),
      "32MiB",
      "Total memory for guarded bodies; by default at least `body_max`. Webhooks have a second pool of this size.",
    ),
    jwks: setting(
      path,
      "",
      "File with the public keys for `jwt:` scopes. An RSA signing key needs at least 2048 bits.",
    ),
    issuer: setting(inputSchema(parseClaimValues, { list: true }), "", "Accepted `iss` claims; any by default."),
    audience: setting(
      inputSchema(parseClaimValues, { list: true }),
      "",
      "Accepted `aud` claims. Required for a `jwt:` scope; `[]` accepts any, and tokens without one.",
    ),
  };
}

export function routeFields() {
  return {
    operation: setting(
      inputSchema(parseOperation),
      "",
      "Name of the records in `onceward list`; the method by default.",
    ),
    key: setting(
      inputSchema(parseField),
      "header:idempotency-key",
      "Location of the key: `header:NAME`, `json:/POINTER` or `form:NAME`.",
    ),
    scope: setting(inputSchema(parseRouteScope, { list: true }), "", "Overrides `http_scope` for this route."),
    required: setting(flag, "false", "Reject requests without a key with 400."),
    preset: setting(oneOf(HTTP_PRESETS), "ietf", "Error format and defaults, as listed below."),
    ambiguous: setting(
      oneOf(HTTP_AMBIGUOUS),
      "hold",
      "After a 5xx or no response: `hold` the key for an operator, `store` the error, or allow a `retry`.",
    ),
    retry_on: setting(
      inputSchema(parseStatuses, { list: true }),
      "",
      "Adds to `http_retry_on` for this route. List only statuses that are returned before any side effect.",
    ),
    ambiguous_on: setting(
      inputSchema(parseStatuses, { list: true }),
      "",
      "Statuses that leave the outcome unknown, even if `http_retry_on` lists them. They are never stored, and hold " +
        "the key unless `ambiguous` is `retry`.",
    ),
    wait: setting(
      duration({ min: 0, max: WAIT_MS_MAX }),
      "10s",
      "How long a concurrent duplicate waits for the first response.",
    ),
    mode: setting(
      oneOf(HTTP_MODES),
      "guard",
      "`off` forwards every request. `observe` also logs it for `onceward report`.",
    ),
    amount: setting(optional(inputSchema(parseField)), "", "Field that `onceward report` sums, written like `key`."),
    currency: setting(optional(inputSchema(parseCurrency)), "", "Field with the currency, or a code such as `EUR`."),
  };
}

export function matchFields() {
  return {
    methods: setting(inputSchema(parseMethods, { list: true }), "POST,PATCH", "HTTP methods."),
    path: setting(inputSchema(parsePath), ALL_PATHS, "`{name}` matches one segment, and a final `*` matches the rest."),
  };
}

/** Reads the part. What is wrong with it is added to `problems`, and then the result must not be used. */
export function readHttp(content: unknown, problems: string[]): HttpSettings {
  if (content === undefined) return DEFAULTS;
  const label = "http";
  const part = readMapping(content ?? {}, `${label} (in the file)`, problems);
  const fields = readFields(httpFields(), part, { label, nested: ["routes"], problems });
  const routes = readList(part.routes, "http.routes", problems).map((route, n) => readRoute(route, n, problems));
  return {
    ...fields,
    isBodyMaxSet: Object.hasOwn(part, "body_max"),
    body_memory: Math.max(fields.body_memory, Object.hasOwn(part, "body_memory") ? 0 : fields.body_max),
    routes: [...routes, readRoute({}, routes.length, problems)],
  };
}

function readRoute(content: unknown, index: number, problems: string[]): HttpRoute {
  const label = `http.routes[${index}]`;
  const given = readMapping(content, label, problems);
  const fields = routeFields();
  const defaults = PRESET_DEFAULTS[fields.preset.schema.safeParse(given.preset).data ?? "ietf"];
  // Helm reads an unquoted `off` as false.
  const mode = given.mode === false && { mode: "off" };
  const match = readMapping(given.match ?? {}, `${label}.match`, problems);
  const route = {
    ...readFields(matchFields(), match, { label: `${label}.match`, problems }),
    hasDefaultMethods: !Object.hasOwn(match, "methods"),
    ...readFields(fields, { ...defaults, ...given, ...mode }, { label, nested: ["match"], problems }),
  };
  // A list that could not be read is missing.
  const inBoth = route.ambiguous_on?.filter((status) => route.retry_on?.includes(status)).join(", ");
  if (inBoth) problems.push(`${label}.ambiguous_on: retry_on also lists ${inBoth}. Keep each status in only one list`);
  return route;
}

/** The guarded routes that a request can reach. */
export function guardedRoutes(routes: readonly HttpRoute[]): HttpRoute[] {
  return routes.filter((route) => route.mode === "guard" && isReached(routes, route));
}

/** False if earlier catch-all routes match every method of this route. */
export function isReached(routes: readonly HttpRoute[], route: HttpRoute): boolean {
  const firstFor = (method: string) =>
    routes.find((one) => one === route || (one.path === ALL_PATHS && one.methods.includes(method)));
  return route.methods.some((method) => firstFor(method) === route);
}

/** The same schema, with undefined for an empty text. */
export function optional<T>(schema: Setting<T>["schema"]): Setting<T | undefined>["schema"] {
  return inputSchema((text) => {
    if (text === "") return undefined;
    const result = schema.safeParse(text);
    if (result.success) return result.data;
    throw new Error(result.error.issues.map((issue) => issue.message).join("; "));
  });
}

function parseRouteScope(text: string): HttpScope | undefined {
  return text === "" ? undefined : parseScope(text);
}

/** A value may contain commas, so only a YAML list gives several. */
function parseClaimValues(text: string, given: unknown): readonly string[] {
  if (typeof given !== "object") return text === "" ? [] : [text];
  if (Array.isArray(given)) return given.map((value) => trimInput(String(value)));
  throw new Error("must be a string or a list of strings");
}

export function parseStatuses(text: string): readonly number[] {
  const statuses = text === "" ? [] : text.split(/[\s,]+/);
  if (statuses.every((status) => /^[45]\d\d$/.test(status))) return statuses.map(Number);
  throw new Error("must be statuses from 400 to 599, such as [402, 503]");
}

function parseOperation(text: string): string {
  if (Buffer.byteLength(text) <= OPERATION_BYTES_MAX) return text;
  throw new Error(`must have at most ${OPERATION_BYTES_MAX} bytes`);
}

function parseField(text: string): HttpField {
  const [, header] = /^header:\s*([!#$%&'*+.^`|~\w-]+)$/i.exec(text) ?? [];
  if (header !== undefined) return { kind: "header", names: [header.toLowerCase()] };
  const [, field] = /^form:\s*(\S.*)$/i.exec(text) ?? [];
  if (field !== undefined) return { kind: "form", names: [field] };
  const names = parseJsonPointer(/^json:\s*(.*)$/is.exec(text)?.[1] ?? "");
  if (names !== undefined) return { kind: "json", names };
  throw new Error("must be like header:x-request-id, json:/request_id or form:request_id");
}

/** Formats a field as it is written in the settings file. */
export function showField({ kind, names }: HttpField): string {
  return `${kind}:${kind === "json" ? formatJsonPointer(names) : names[0]}`;
}

function parseCurrency(text: string): HttpField | string {
  return /^[a-z]{3,8}$/i.test(text) ? text.toUpperCase() : parseField(text);
}

function parseMethods(text: string): readonly string[] {
  const methods = text.toUpperCase().split(/[\s,]+/);
  if (methods.every((method) => METHOD.test(method))) return methods;
  throw new Error("must be methods, such as [POST, PATCH]");
}

function parsePath(text: string): string {
  if (PATH.test(text)) return text;
  throw new Error("must be a path without query, such as /v1/charges, /orders/{id}/capture or /v1/*");
}
