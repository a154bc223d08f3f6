/** Finds the choices that a guard, webhook or topic needs and lacks, and explains how to make them. */
import { guardedRoutes } from "./http-routes.ts";
import type { Choice } from "./http-settings.ts";
import type { Settings } from "./settings.ts";
import { STORE_TRAITS } from "./store-setting.ts";
import { variableName } from "./variables.ts";

/** `http_upstream` and `store` are undefined if they are invalid themselves. */
type Setup = Pick<Settings, "webhooks" | "topics" | "unchosen"> & {
  readonly http: Pick<Settings["http"], "routes">;
} & Partial<Pick<Settings, "http_upstream" | "store">>;

interface Advice {
  readonly need: string;
  /** Values to choose from, each with when it is right and what it risks. */
  readonly values: Readonly<Record<string, string>>;
}

const KEEPS_RECORDS = "Keeps the records of a service that ran without this setting";

/** The last value of each wins if all lines are pasted, so it keeps the records and adds no risk. */
const ADVICE: Readonly<Record<Choice, Advice>> = {
  http_scope: {
    need: "for the guard. It identifies the client that owns a key, and must not change before a retry",
    values: {
      "jwt:sub": "Bearer tokens that are JWTs. Needs http.jwks and http.audience in the settings file",
      "header:x-user-id": "Only if a gateway overwrites this header. Otherwise a client can read another's responses",
      "cookie:session": "Browsers. A retry after a new login executes again",
      shared: "Only for random keys, such as UUIDs. Whoever knows or guesses a key can read its response",
      "header:authorization": `API keys. ${KEEPS_RECORDS}. A retry with a refreshed token executes again`,
    },
  },
  http_retry_on: {
    need: "for the guard. It lists the statuses that your service sends only before any effect",
    values: {
      "401,429": "Your own login and rate limiter. If you pass on a provider's 401 or 429, the retry executes again",
      "401,408,425,429": "What 0.11.0 did, with the same risk for all four",
      none: "Always safe. After a 401, 408, 425 or 429, the key is held until an operator resolves it",
    },
  },
  http_namespace: {
    need: "with a shared store. In one namespace, another service's requests and webhooks count as duplicates",
    values: {
      "my-service": "The name of a new service. In a running one, a new name makes used keys look new",
      default: `${KEEPS_RECORDS}. Only one service of the store may use it`,
    },
  },
};

const ONLY_WEBHOOKS = "If the proxy is only for webhooks, add http: { routes: [{ mode: off }] } to the settings file";
const ONLY_ROUTES = "Paths that no route matches are guarded too. To forward them, end http.routes with { mode: off }";
const TOPIC_NAMESPACE =
  "is required with a shared store. In one namespace, another service with this topic takes its events. Write " +
  "namespace: default to keep the events and records of a topic in use, or this service's name for a new topic";

/** The choices that this setup needs and lacks. */
export function missingChoices(setup: Setup): Choice[] {
  const guarded = setup.http_upstream ? guardedRoutes(setup.http.routes) : [];
  const inheritsNamespace = guarded.length > 0 || setup.webhooks.some(({ isNamespaceSet }) => !isNamespaceSet);
  const isNeeded: Record<Choice, boolean> = {
    http_scope: guarded.some(({ scope }) => scope === undefined),
    http_retry_on: guarded.length > 0,
    http_namespace: hasSharedStore(setup) && inheritsNamespace,
  };
  return setup.unchosen.filter((name) => isNeeded[name]);
}

/** The lines of an error message about everything that is missing, with lines to paste. Empty if nothing is. */
export function explainMissingChoices(setup: Setup): string[] {
  const missing = missingChoices(setup);
  const hints = missing.includes("http_scope") ? defaultRouteHints(setup) : [];
  return [...missing.flatMap(explain), ...hints, ...topicsWithoutNamespace(setup)];
}

/** The last route is the default one, which may be a guard that nobody wanted. */
function defaultRouteHints({ http: { routes }, webhooks }: Setup): string[] {
  if (guardedRoutes(routes).at(-1) !== routes.at(-1)) return [];
  if (routes.length > 1) return [ONLY_ROUTES];
  return webhooks.length > 0 ? [ONLY_WEBHOOKS] : [];
}

export function topicsWithoutNamespace(setup: Pick<Setup, "store" | "topics">): string[] {
  const topics = hasSharedStore(setup) ? setup.topics.filter(({ isNamespaceSet }) => !isNamespaceSet) : [];
  return topics.map(({ name }) => `topics: namespace of ${name}: ${TOPIC_NAMESPACE}`);
}

function explain(choice: Choice): string[] {
  const name = variableName(choice);
  const { need, values } = ADVICE[choice];
  const lines = Object.entries(values).flatMap(([value, risk]) => [`  # ${risk}.`, `  ${name}=${value}`]);
  return [`${name}: is required ${need}. Put one of these into the environment:`, ...lines];
}

function hasSharedStore({ store }: Pick<Setup, "store">): boolean {
  return store !== undefined && STORE_TRAITS[store.kind].isShared;
}
