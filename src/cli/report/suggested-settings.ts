/** The guarded routes that a report suggests. The log lacks all other settings, so they never replace any. */

import type { ObservedSettings } from "../../domain/observation/observation.ts";
import { formatDuration } from "../format.ts";
import { type RouteReport, sameSettings } from "./route-summary.ts";

/** How long a duplicate waits for the first answer unless a route says otherwise, and at most, ms. */
const WAIT_DEFAULT_MS = 10_000;
const WAIT_MS_MAX = 30_000;
/** Routes beyond these repeat so seldom that the file would only get long. */
const ROUTES_MAX = 50;
/** What is written into the file: anything else in a log is no route that a sidecar has recorded. */
const ROUTE = /^([A-Z]{1,20}) (\/[\w.~:{}/-]*\*?)$/;
const VARIABLE = /\{\w+\}/g;
/** Above this share of duplicates without a key, of so many requests, a route seems to read, as a search does. */
const READING_SHARE = 0.3;
const READING_REQUESTS_MIN = 100;

/** What a human has to know of a route, and what to do about it where the settings alone do not help. */
interface Note {
  readonly fact: string;
  readonly mend?: string;
}

export interface SuggestedRoute extends ObservedSettings {
  readonly match: { readonly methods: readonly string[]; readonly path: string };
  readonly mode: "guard";
  readonly required?: boolean;
  readonly wait?: string;
  readonly notes: readonly Note[];
}

/** One route for each that has duplicates. The first match applies, so the more specific paths come first. */
export function suggestRoutes(routes: readonly RouteReport[]): SuggestedRoute[] {
  const variables = ({ match }: SuggestedRoute) => match.path.split(/[{*]/).length;
  const literals = ({ match }: SuggestedRoute) => match.path.replace(VARIABLE, "").length;
  return routes
    .filter(({ route, duplicates, otherScope }) => duplicates + otherScope > 0 && ROUTE.test(route))
    .slice(0, ROUTES_MAX)
    .map((route) => suggestRoute(route, routes))
    .sort((one, other) => variables(one) - variables(other) || literals(other) - literals(one));
}

function suggestRoute(report: RouteReport, all: readonly RouteReport[]): SuggestedRoute {
  const [, method = "", path = ""] = ROUTE.exec(report.route) ?? [];
  const { settings, slowestAnswerMs } = report;
  const waitMs = Math.min(Math.ceil(slowestAnswerMs / 5000) * 5000, WAIT_MS_MAX);
  const required = canRequireKey(report, all);
  return {
    match: { methods: [method], path },
    mode: "guard",
    ...settings,
    // This preset requires a key by default.
    ...((required || settings?.preset === "acp") && { required }),
    ...(waitMs > WAIT_DEFAULT_MS && { wait: `${waitMs / 1000}s` }),
    notes: [notesOnSettings, notesOnKeys, notesOnScope, notesOnTime].flatMap((notesOn) => notesOn(report)),
  };
}

/** Whether every observed request that the route would match had its key: `/orders/{id}` also matches `/orders/new`. */
function canRequireKey({ route, settings }: RouteReport, all: readonly RouteReport[]): boolean {
  if (settings === undefined) return false;
  const literals = route.replace(/\*$/, "").split(VARIABLE).map(RegExp.escape);
  const pattern = new RegExp(`^${literals.join("[^/]+")}${route.endsWith("*") ? "" : "$"}`);
  return all
    .filter((other) => pattern.test(other.route))
    .every(
      (other) => other.withKey === other.requests && !other.hasMixedSettings && sameSettings(other.settings, settings),
    );
}

const SEND_KEYS = "Clients must send a key (by default Idempotency-Key), or set a body field: key: json:/payment_id";
const NAME_SCOPE = "Keys are scoped to a client: set a stable identity such as scope: header:x-user-id";

function notesOnSettings({ settings, hasMixedSettings }: RouteReport): Note[] {
  if (settings === undefined)
    return [{ fact: "logged by an older version: copy key, scope and preset from your route" }];
  return hasMixedSettings ? [{ fact: "observed with different settings: key, scope and preset are the latest" }] : [];
}

function notesOnKeys({ requests, duplicates, duplicatesWithKey, otherKey }: RouteReport): Note[] {
  const without = duplicates - duplicatesWithKey;
  const notes: Note[] = [];
  if (without > 0) notes.push({ fact: `duplicates without a key: ${without} of ${duplicates}`, mend: SEND_KEYS });
  if (requests >= READING_REQUESTS_MIN && without > requests * READING_SHARE) {
    notes.push({
      fact: `${Math.round((without / requests) * 100)}% are duplicates: if this route is read-only, set mode: off`,
    });
  }
  if (otherKey > 0) {
    notes.push({ fact: `requests that differ only in their key: ${otherKey}. Check that retries reuse the key` });
  }
  return notes;
}

function notesOnScope({ withoutScope, expiringScope, otherScope }: RouteReport): Note[] {
  const notes: Note[] = [];
  if (otherScope > 0) {
    notes.push({ fact: `retries with the same key but a different token: ${otherScope}`, mend: NAME_SCOPE });
  } else if (expiringScope > 0) {
    notes.push({
      fact: `requests with a short-lived token, which the guard rejects as a scope: ${expiringScope}`,
      mend: NAME_SCOPE,
    });
  }
  if (withoutScope > 0) {
    notes.push({
      fact: `requests without a client identity, counted as one client: ${withoutScope}`,
      mend: NAME_SCOPE,
    });
  }
  return notes;
}

function notesOnTime({ slowestAnswerMs, shortestRetryMs, concurrent, perhapsTwice }: RouteReport): Note[] {
  const notes: Note[] = [];
  if (concurrent > 0 && shortestRetryMs !== undefined) {
    const slowest = formatDuration(slowestAnswerMs);
    const shortest = formatDuration(shortestRetryMs);
    const times = `slowest response ${slowest}, fastest retry ${shortest}`;
    notes.push({ fact: `concurrent duplicates: ${concurrent} (${times})` });
  }
  if (perhapsTwice > 0) {
    const mend = "After a 5xx or no response, a key is held for an operator by default; ambiguous: retry frees it";
    notes.push({ fact: `duplicates with an unknown outcome (5xx or no response): ${perhapsTwice}`, mend });
  }
  return notes;
}

/** The routes as YAML list entries, indented for `http.routes`. */
export function formatSettings(routes: readonly SuggestedRoute[]): string {
  const lines = routes.flatMap(({ match, notes, ...fields }) => [
    ...notes.map(({ fact }) => `    # ${fact}`),
    "    - match:",
    `        methods: [${match.methods.join(", ")}]`,
    `        path: ${yamlScalar(match.path)}`,
    ...Object.entries(fields).flatMap(([name, value]) =>
      value === undefined ? [] : [`      ${name}: ${yamlScalar(String(value))}`],
    ),
  ]);
  const mends = new Set(routes.flatMap(({ notes }) => notes.flatMap(({ mend = [] }) => mend)));
  return [
    "# Insert into http.routes, before the first route with mode: observe. Keep your other settings.",
    "# With the first guarded route, set what onceward config --check asks for, and restart the sidecar.",
    ...[...mends].map((mend) => `# ${mend}`),
    ...lines,
  ].join("\n");
}

function yamlScalar(text: string): string {
  return /^[\w/][\w.,~:{}*/-]*$/.test(text) && !text.endsWith(":") ? text : JSON.stringify(text);
}
