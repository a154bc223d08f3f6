import { existsSync } from "node:fs";
import { describePostgresUrl, isPostgresUrl, type PostgresUrl, parsePostgresUrl } from "./postgres/url.ts";
import { describeSeedUrl, isSeedUrl, parseSeedUrl } from "./redis/seed-url.ts";
import { suggestStore } from "./suggest-store.ts";

/** Where records are stored, as ONCEWARD_STORE says it. */
export type StoreSetting =
  | { readonly kind: "embedded"; readonly directory: string }
  | { readonly kind: "redis"; readonly shards: readonly ShardSetting[] }
  | { readonly kind: "postgres"; readonly url: PostgresUrl };

export type StoreKind = StoreSetting["kind"];

interface StoreTraits {
  /** Whether several sidecars can use it. Only such a store outlives its pod, or has replicas. */
  readonly isShared: boolean;
  /** How a record ends: `swept` by the sidecar, or `expired` by the server. */
  readonly removal: "swept" | "expired";
  /** Why ONCEWARD_DURABILITY cannot be used, and what to do instead; absent if it can. */
  readonly insteadOfDurability?: string;
  /** The OpenTelemetry attributes of its calls. */
  readonly spanAttributes: Readonly<Record<string, string>>;
}

/** Code outside a store asks for these instead of comparing its kind. */
export const STORE_TRAITS: Readonly<Record<StoreKind, StoreTraits>> = {
  embedded: {
    isShared: false,
    removal: "swept",
    insteadOfDurability:
      "the embedded store has no replicas: remove this setting, or set ONCEWARD_STORE to a Redis with replicas",
    spanAttributes: { "db.system.name": "leveldb" },
  },
  postgres: {
    isShared: true,
    removal: "swept",
    insteadOfDurability:
      "PostgreSQL waits for its replicas itself: remove this setting, and set synchronous_standby_names on the " +
      "server, or set it to none",
    spanAttributes: { "db.system.name": "postgresql" },
  },
  redis: {
    isShared: true,
    removal: "expired",
    spanAttributes: { "db.system.name": "redis", "db.operation.name": "EVALSHA" },
  },
};

interface ShardSetting {
  /** Name of the shard in the table that assigns slots to shards. A single Redis or cluster is called `main`. */
  readonly name: string;
  readonly url: string;
}

/** Name of the only shard of a store that names none. */
const ONLY_SHARD = "main";
const SHARD_NAME = /^[a-z0-9][a-z0-9-]{0,31}$/;
/** Port of a Redis whose URL names none. */
const REDIS_PORT = 6379;
const REDIS_SCHEMES = new Set(["redis:", "rediss:", "redis+unix:"]);

const EMBEDDED = "embedded:";
/** The value that the image and the charts give ONCEWARD_STORE if the operator names no store. */
export const IMAGE_STORE = "embedded:/var/lib/onceward/store";
/** Ends a message whose fix replaces an embedded store. */
export const MOVE_FIRST =
  "If this sidecar has served, move its records first: see docs/reference/moving-a-store.md#move-an-embedded-store";

/**
 * Reads ONCEWARD_STORE. The error explains the mistake and what to write.
 * @param given the same text with the spaces and quotes around it
 */
export function parseStore(trimmed: string, given?: unknown): StoreSetting {
  if (isPostgresUrl(trimmed)) return { kind: "postgres", url: parsePostgresUrl(trimmed) };
  if (/^(host|server|dbname|user)=[^,]*[;\s](host|port|dbname|database|user(name| id)?)=/i.test(trimmed)) {
    throw new Error("must be a URL, and not a connection string: write postgres://user:password@host:5432/database");
  }
  const text = trimmed.replace(/^(embedded|rediss?(-cluster|-sentinel)?|redis\+unix):/i, (scheme) =>
    scheme.toLowerCase(),
  );
  const suggestion = suggestStore(text);
  if (suggestion !== undefined) throw new Error(`must include the store type: write ${suggestion}`);
  if (text.startsWith(EMBEDDED)) {
    const directory = text.slice(EMBEDDED.length);
    if (directory === "") throw new Error("embedded: needs a directory, such as embedded:./.onceward");
    return { kind: "embedded", directory: existingFolder(given) ?? directory };
  }
  if (isSeedUrl(text)) {
    parseSeedUrl(text);
    return { kind: "redis", shards: [{ name: ONLY_SHARD, url: text }] };
  }
  if (/^[a-z+-]+:/.test(text) && !/^[a-z0-9-]+=/.test(text)) {
    return { kind: "redis", shards: [{ name: ONLY_SHARD, url: redisUrl(text) }] };
  }
  return { kind: "redis", shards: parseShards(text) };
}

/**
 * Finds a folder whose name includes the spaces around the text, because the first version did not remove them. The
 * records in it must not be lost. Undefined if there is none.
 */
function existingFolder(given: unknown): string | undefined {
  if (typeof given !== "string" || !given.startsWith(EMBEDDED)) return undefined;
  const directory = given.slice(EMBEDDED.length);
  return existsSync(directory) ? directory : undefined;
}

function parseShards(text: string): ShardSetting[] {
  const shards = text.split(",").map((part, index) => {
    const equals = part.indexOf("=");
    if (equals < 0) {
      throw new Error(
        "must be embedded:<directory>, postgres://…, redis://…, rediss://…, redis-sentinel://…, redis-cluster://…, " +
          "or shards such as a=redis://h1:6379,b=redis://h2:6379",
      );
    }
    const name = part.slice(0, equals).trim();
    // The name is not quoted: if a comma is missing or too many, a part of a password may stand here.
    if (!SHARD_NAME.test(name)) throw new Error(`the name of shard ${index + 1} must match ${SHARD_NAME.source}`);
    return { name, url: redisUrl(part.slice(equals + 1).trim()) };
  });
  for (const [what, values] of [
    ["name", shards.map((s) => s.name)],
    ["place", shards.map((s) => databaseOf(s.url))],
  ] as const) {
    if (new Set(values).size !== values.length) throw new Error(`two shards have the same ${what}`);
  }
  return shards;
}

/** Returns the text if it is the URL of one Redis. The error explains the mistake and what to write. */
export function redisUrl(text: string): string {
  if (isPostgresUrl(text))
    throw new Error("a PostgreSQL URL must be the whole of ONCEWARD_STORE, not a named shard or a lease node");
  // A URL ends at a #. If a password contained one, its first half would be used as a host, and shown.
  if (text.includes("#")) throw new Error("a # in a Redis URL must be encoded as %23");
  if (isSeedUrl(text)) {
    throw new Error("a Cluster or Sentinel URL must be the whole of ONCEWARD_STORE, not a named shard or a lease node");
  }
  if (/^rediss?:\/\/(?:[^/]*@)?[^/@]*,[^/@]*(?:\/|$)/.test(text)) {
    throw new Error(
      "a Redis URL must have one host; write shards as a=redis://h1,b=redis://h2, or use redis-cluster://",
    );
  }
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !REDIS_SCHEMES.has(url.protocol)) {
    throw new Error("a Redis URL must be redis://[user:password@]host:port[/db], rediss://… or redis+unix:///path");
  }
  const unix = url.protocol === "redis+unix:";
  const db = unix ? (url.searchParams.get("db") ?? "") : url.pathname.replace(/^\//, "");
  if (!/^\d{0,5}$/.test(db))
    throw new Error("the Redis database must be a number: redis://host/0, or ?db=0 for a socket");
  const options = [...url.searchParams.keys()].filter((name) => !(unix && name === "db"));
  if (options.length > 0) throw new Error("a Redis URL takes no options after a ?");
  if (!unix && url.hostname === "") throw new Error("the Redis URL has no host");
  if (!isDecodable(url.href)) throw new Error("a % in a Redis URL must be encoded as %25");
  return text;
}

function isDecodable(text: string): boolean {
  try {
    return decodeURIComponent(text) !== "";
  } catch {
    return false;
  }
}

/** Identifies the database that a URL leads to, however the URL is written. */
function databaseOf(text: string): string {
  const { protocol, hostname, port, pathname, searchParams } = new URL(text);
  if (protocol === "redis+unix:") return `${pathname}/${Number(searchParams.get("db") ?? 0)}`;
  return `${hostname}:${Number(port || REDIS_PORT)}/${Number(pathname.slice(1))}`;
}

/** Formats the setting without credentials, for people and logs. */
export function describeStore(store: StoreSetting): string {
  if (store.kind === "embedded") return `embedded:${store.directory}`;
  if (store.kind === "postgres") return describePostgresUrl(store.url);
  return store.shards
    .map(({ name, url }) => (isSeedUrl(url) ? describeSeedUrl(url) : `${name}=${withoutCredentials(url)}`))
    .join(",");
}

/** Replaces the credentials in a URL by `***`. */
export function withoutCredentials(text: string): string {
  const url = new URL(text);
  if (url.username !== "" || url.password !== "") {
    url.username = "";
    url.password = "***";
  }
  return url.href;
}
