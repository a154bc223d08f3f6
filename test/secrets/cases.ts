/** Every setting that can hold a secret or name a file with one, and the ways in which people get it wrong. */
import { ENCODED_KEY, IDENTITY, PASSWORD, PRIVATE_KEY, TOKEN, WHSEC } from "./markers.ts";

export interface Place {
  /** Writes a new file and returns its path. */
  file(text: string): string;
  /** `host:port` of a Redis that has another password, and of one that echoes the password in its error. */
  readonly redis: readonly [strict: string, echoing: string];
}

interface Broken {
  readonly env?: Readonly<Record<string, string>>;
  /** The settings file. */
  readonly file?: object;
  /** The mistake shows only when the sidecar starts. */
  readonly starts?: true;
}

type Cases = (place: Place) => Readonly<Record<string, Broken>>;

function each(values: Readonly<Record<string, string>>, make: (value: string) => Broken) {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, make(value)]));
}

const variable =
  (name: string, env: Broken["env"] = {}) =>
  (value: string): Broken => ({ env: { ...env, [name]: value } });
const starting = (make: (value: string) => Broken) => (value: string) => ({ ...make(value), starts: true as const });

/** A key where its path belongs, as `valueFrom.secretKeyRef` would put it. */
export const PASTED_KEYS = {
  "a key instead of its path": PRIVATE_KEY,
  "a key on one line": PRIVATE_KEY.replaceAll("\n", "\\n"),
  "a key in base64": ENCODED_KEY,
};

function pemCases({ file }: Place, make: (value: string) => Broken) {
  const damaged = PRIVATE_KEY.replace(/\n./, "\n!");
  return each({ ...PASTED_KEYS, "a damaged key": file(damaged), "a password": file(PASSWORD) }, starting(make));
}

function redisUrlCases({ redis: [strict, echoing] }: Place, make: (value: string) => Broken) {
  const invalid = {
    "no scheme": `:${PASSWORD}@${strict}`,
    "another scheme": `valkey://:${PASSWORD}@${strict}`,
    "no host": `redis://default:${PASSWORD}`,
    "a password option": `redis://${strict}?password=${PASSWORD}`,
    "a connection string": `${strict},password=${PASSWORD}`,
    "a bad database": `redis://:${PASSWORD}@${strict}/x`,
    "the same server twice": `redis://:${PASSWORD}@${strict},redis://:${PASSWORD}@${strict}`,
    ...Object.fromEntries(
      [..."#/?%"].map((one) => [`${one} in it`, `redis://:${PASSWORD}${one}${PASSWORD}@${strict}`]),
    ),
  };
  const rejected = {
    "a wrong password": `redis://:${PASSWORD}@${strict}`,
    "the password as the user": `redis://${PASSWORD}@${strict}`,
    "a server that echoes it": `redis://:${PASSWORD}@${echoing}`,
    "TLS to a plain port": `rediss://:${PASSWORD}@${strict}`,
  };
  return { ...each(invalid, make), ...each(rejected, starting(make)) };
}

function postgresUrlCases(make: (value: string) => Broken) {
  const invalid = {
    "PostgreSQL without a host": `postgres://app:${PASSWORD}`,
    "a PostgreSQL connection string": `host=db password=${PASSWORD} user=app`,
    "an & in a PostgreSQL password": `postgres://db/shop?user=app&password=x&${PASSWORD}`,
    ...Object.fromEntries(
      [..."/?%"].map((one) => [`${one} for PostgreSQL`, `postgres://app:1${one}${PASSWORD}%@db/shop`]),
    ),
  };
  const key = encodeURIComponent(PRIVATE_KEY);
  const pastedKey = `${NO_POSTGRES}&sslcert=${key}&sslkey=${key}`;
  return { ...each(invalid, make), ...each({ "a key as sslkey": pastedKey }, starting(make)) };
}

function signingSecretCases({ file }: Place, fileWith: (secrets: string) => object) {
  const places = {
    "the secret itself": WHSEC,
    "the secret as a variable's name": `env:${PASSWORD}`,
    "the secret as a path": `file:${WHSEC}`,
    "a file with bad base64": `file:${file(`${WHSEC}!`)}`,
    "a file with a short secret": `file:${file(PASSWORD.slice(0, 8))}`,
    "a variable with an API key": "env:API_KEY",
  };
  return each(places, (secrets) => ({ env: { ...PROXY, API_KEY: `sk_live_${PASSWORD}` }, file: fileWith(secrets) }));
}

const PROXY = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: "unix:/nonexistent/service.sock" };
const ENCRYPTION_KEY = `${PASSWORD.padEnd(43, "z").slice(0, 43)}=`;
const NO_POSTGRES = "postgres://app@/shop?host=/nonexistent";
const onRedis = ({ redis }: Place, scheme = "rediss") => ({ ONCEWARD_STORE: `${scheme}://${redis[0]}` });
const withTls = ({ file }: Place) => ({
  ONCEWARD_TLS_CERTIFICATE: file(IDENTITY.certificate),
  ONCEWARD_TLS_PRIVATE_KEY: file(PRIVATE_KEY),
});
const withRedisTls = (place: Place) => ({
  ...onRedis(place),
  ONCEWARD_REDIS_CERTIFICATE: place.file(IDENTITY.certificate),
  ONCEWARD_REDIS_PRIVATE_KEY: place.file(PRIVATE_KEY),
});
const target = (fields: object) => ({
  topics: [{ name: "orders", targets: ["audit"] }],
  targets: { audit: { url: "https://localhost/in", sign: "none", ...fields } },
});
const outbox = (url: string, fields = {}): Broken => ({
  env: { SHOP_URL: url },
  file: { ...target({}), outbox: { url: "env:SHOP_URL", topics: ["orders"], ...fields } },
});
const entry = (field: string) => `callers:\n  - name: app\n    role: caller\n    namespaces: "*"\n    ${field}\n`;

/** By the setting's name. Fields of the settings file have their section as a prefix. */
export const CASES: Readonly<Record<string, Cases>> = {
  encryption_keys: ({ file }) => {
    const pasted = {
      "a key instead of its path": ENCRYPTION_KEY,
      "a key without padding": ENCRYPTION_KEY.slice(0, -1),
    };
    const files = { "a truncated key": file(ENCRYPTION_KEY.slice(0, -3)), "a named key": file(`k1=${ENCRYPTION_KEY}`) };
    return each({ ...pasted, ...files }, starting(variable("ONCEWARD_ENCRYPTION_KEYS")));
  },
  encryption_key_id: ({ file }) => {
    const make = variable("ONCEWARD_ENCRYPTION_KEY_ID", { ONCEWARD_ENCRYPTION_KEYS: file(ENCRYPTION_KEY) });
    return each({ "the key instead of its id": ENCRYPTION_KEY, "the id of another key": "0123abcd" }, starting(make));
  },
  store: (place) => ({
    ...redisUrlCases(place, variable("ONCEWARD_STORE")),
    ...each(
      {
        "a cluster without a host": `redis-cluster://default:${PASSWORD}`,
        "a slash in a cluster's password": `redis-cluster://:${PASSWORD}/${PASSWORD}@${place.redis[0]}`,
        "a slash in a sentinel's password": `redis-sentinel://user:1/${PASSWORD}@${place.redis[0]}`,
      },
      variable("ONCEWARD_STORE"),
    ),
    ...postgresUrlCases(variable("ONCEWARD_STORE")),
    "a comma in a shard's password": { env: { ONCEWARD_STORE: `a=redis://:x,${PASSWORD}=@${place.redis[0]}` } },
    "invalid YAML": { env: { ONCEWARD_CONFIG: place.file(`store: "redis://:${PASSWORD}@localhost\n\tlease: 1s`) } },
    "a misspelt variable": { env: { ONCEWARD_STOER: `redis://:${PASSWORD}@localhost` } },
    "YAML without a space": { env: { ONCEWARD_CONFIG: place.file(`{ store:redis://:${PASSWORD}@localhost }`) } },
    "settings instead of their path": { env: { ONCEWARD_CONFIG: `store: redis://:${PASSWORD}@localhost` } },
  }),
  lease_nodes: (place) => redisUrlCases(place, variable("ONCEWARD_LEASE_NODES")),
  redis_address_map: () =>
    each(
      { "a URL with a password": `10.0.0.1=redis://:${PASSWORD}@localhost` },
      variable("ONCEWARD_REDIS_ADDRESS_MAP"),
    ),
  http_upstream: () =>
    each({ "a URL with a password": `http://a:${PASSWORD}@localhost:1` }, variable("ONCEWARD_HTTP_UPSTREAM")),
  fingerprint_secrets: () =>
    each(
      { "no id": PASSWORD, "no id, with padding": `${PASSWORD}==`, "the same id twice": `a=${PASSWORD},a=${PASSWORD}` },
      variable("ONCEWARD_FINGERPRINT_SECRETS"),
    ),
  postgres_password_file: () =>
    each(
      { "the password instead of its path": PASSWORD },
      starting(variable("ONCEWARD_POSTGRES_PASSWORD_FILE", { ONCEWARD_STORE: NO_POSTGRES })),
    ),
  redis_password_file: (place) => ({
    ...each(
      { "the password instead of its path": PASSWORD, "a wrong password": place.file(PASSWORD) },
      starting(variable("ONCEWARD_REDIS_PASSWORD_FILE", onRedis(place, "redis"))),
    ),
  }),
  redis_sentinel_password_file: (place) =>
    each(
      { "the password instead of its path": PASSWORD, "a wrong password": place.file(PASSWORD) },
      starting(
        variable("ONCEWARD_REDIS_SENTINEL_PASSWORD_FILE", { ONCEWARD_STORE: `redis-sentinel://${place.redis}/a` }),
      ),
    ),
  redis_ca: (place) => pemCases(place, variable("ONCEWARD_REDIS_CA", onRedis(place))),
  redis_certificate: (place) => pemCases(place, variable("ONCEWARD_REDIS_CERTIFICATE", withRedisTls(place))),
  redis_private_key: (place) => pemCases(place, variable("ONCEWARD_REDIS_PRIVATE_KEY", withRedisTls(place))),
  tls_certificate: (place) => pemCases(place, variable("ONCEWARD_TLS_CERTIFICATE", withTls(place))),
  tls_private_key: (place) => pemCases(place, variable("ONCEWARD_TLS_PRIVATE_KEY", withTls(place))),
  tls_client_ca: (place) => pemCases(place, variable("ONCEWARD_TLS_CLIENT_CA", withTls(place))),
  access: ({ file }) =>
    each(
      {
        "a token instead of the path": TOKEN,
        "the contents instead of the path": entry(`token: ${TOKEN}`),
        "a token file": file(TOKEN),
        "a token instead of its digest": file(entry(`token_sha256: ${TOKEN}`)),
        "an unknown field": file(entry(`token: ${TOKEN}`)),
        "a token as a field's name": file(entry(`${TOKEN}: true`)),
        "a token as the role": file(`callers: [{ name: app, role: ${TOKEN} }]`),
        "a token as the name": file(`callers: [{ name: ${TOKEN} }]`),
        "invalid YAML": file(entry(`token_sha256: "${TOKEN}`)),
      },
      starting(variable("ONCEWARD_ACCESS")),
    ),
  "http.jwks": (place) =>
    pemCases(place, (jwks) => ({
      env: { ...PROXY, ONCEWARD_HTTP_SCOPE: "jwt:sub" },
      file: { http: { audience: [], jwks } },
    })),
  "webhooks.secrets": (place) =>
    signingSecretCases(place, (secrets) => ({ webhooks: [{ path: "/in", scheme: "standard", secrets }] })),
  "webhooks.token": ({ file }) => {
    const webhook = (token: string, secret: string) => ({
      file: { webhooks: [{ path: "/in", scheme: "token", token, id: "body", secrets: `file:${file(secret)}` }] },
    });
    return {
      "the token instead of its place": webhook(PASSWORD, PASSWORD),
      "the token after its place": webhook(`Bearer ${PASSWORD}`, PASSWORD),
      "the token in the parameter": webhook(`query:token=${PASSWORD}`, PASSWORD),
      "the token in the header": webhook(`header:X-Token: ${PASSWORD}`, PASSWORD),
      "a secret with its prefix": webhook("bearer", `Bearer ${PASSWORD}`),
      "a password without a user": webhook("basic", PASSWORD),
      "a file with two lines": webhook("header:X-Token", `${PASSWORD}\n${PASSWORD}`),
    };
  },
  "targets.secrets": (place) => signingSecretCases(place, (secrets) => target({ sign: "standard", secrets })),
  "targets.headers": ({ file }) => {
    const headers = {
      "the value itself": { Authorization: `Bearer ${PASSWORD}` },
      "a prefix before its variable": { Authorization: `${PASSWORD} env:TOKEN` },
      "the value as text": { Authorization: `text:Bearer ${PASSWORD}` },
      "the value as an event's field": { "X-Api-Key": `event:${PASSWORD}` },
      "the token as a path": { Authorization: `Bearer file:${PASSWORD}` },
      "a token file with its prefix": { Authorization: `Bearer file:${file(`Bearer ${PASSWORD}`)}` },
      "the value as a variable's name": { "X-Api-Key": `env:${PASSWORD}` },
      "the value as a path": { "X-Api-Key": `file:${PASSWORD}` },
      "a file with two lines": { "X-Api-Key": `file:${file(`${PASSWORD}\n${PASSWORD}`)}` },
      "YAML without a space": { [`X-Api-Key:${PASSWORD}`]: null },
      "no colon": { [`Bearer ${PASSWORD}`]: null },
      "a list": [`X-Api-Key: ${PASSWORD}`],
    };
    return Object.fromEntries(Object.entries(headers).map(([name, one]) => [name, { file: target({ headers: one }) }]));
  },
  "outbox.url": () => postgresUrlCases(outbox),
  "outbox.password_file": () =>
    each(
      { "the password instead of its path": PASSWORD },
      starting((path) => outbox(NO_POSTGRES, { password_file: path })),
    ),
  "targets.ca": (place) => pemCases(place, (ca) => ({ file: target({ ca }) })),
  "targets.certificate": (place) =>
    pemCases(place, (certificate) => ({ file: target({ certificate, private_key: place.file(PRIVATE_KEY) }) })),
  "targets.private_key": (place) => {
    const make = (key: string) => ({
      file: target({ certificate: place.file(IDENTITY.certificate), private_key: key }),
    });
    return { ...pemCases(place, make), "a password instead of its path": make(PASSWORD) };
  },
  "targets.url": () =>
    each(
      {
        "a password": `https://app:${PASSWORD}@localhost/`,
        "no scheme": `localhost/${PASSWORD}`,
        "a bad port": `https://localhost:x/?token=${PASSWORD}`,
      },
      (url) => ({ file: target({ url }) }),
    ),
};

/** Settings that take free text, but no secret. Numbers, durations, sizes, flags and choices need no entry. */
export const NOT_SECRET: readonly string[] = [
  ...["listen", "ops_listen", "web_listen", "web_hosts", "http_listen", "http_scope", "http_namespace"],
  "http_retry_on",
  ...["web_trace_url", "deployment", "unfinished_retention", "journal"],
  ...["http_observations", "log_redact", "durability", "redis_sentinel_username", "http.issuer", "http.audience"],
  ...["path", "upstream", "namespace", "stream", "sequence", "events", "endpoint_id", "targets", "wait"].map(
    (name) => `webhooks.${name}`,
  ),
  ...["signature", "prefix", "signed", "timestamp", "id", "type", "ack", "handshakes"].map(
    (name) => `webhooks.${name}`,
  ),
  ...["topics.name", "topics.targets", "topics.namespace", "targets.events", "outbox.table", "outbox.topics"],
  "targets.dead_letter_on",
];
