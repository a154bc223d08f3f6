/** Generates docs/reference/configuration.md from the tables of settings. */
import { formatJsonPointer } from "../src/base/json-pointer.ts";
import {
  HTTP_PRESETS,
  type HttpRoute,
  httpFields,
  matchFields,
  PRESET_DEFAULTS,
  routeFields,
} from "../src/config/http-routes.ts";
import { limitFields, topicFields } from "../src/config/inbox.ts";
import { INJECTOR_SETTINGS, injectorVariable } from "../src/config/injector-settings.ts";
import { outboxFields } from "../src/config/outbox.ts";
import type { Setting } from "../src/config/setting.ts";
import { POLICIES, SETTINGS } from "../src/config/settings.ts";
import { targetFields } from "../src/config/target.ts";
import { showDuration } from "../src/config/values.ts";
import { variableName } from "../src/config/variables.ts";
import { hmacFields, tokenFields } from "../src/config/webhook-custom.ts";
import { type EventField, SENDERS } from "../src/config/webhook-senders.ts";
import { fieldsOfWebhook } from "../src/config/webhooks.ts";
import { code, table } from "./support/markdown.ts";

const PRESET_MEANINGS: Readonly<Record<HttpRoute["preset"], string>> = {
  ietf: "The IETF `Idempotency-Key` draft. Errors are `application/problem+json`.",
  stripe: "Stripe's error format, with `Stripe-Should-Retry`. A reused key gets 400.",
  acp: "The Agentic Commerce Protocol of 2026-04-17. A key applies to one path, and bodies are compared as JSON.",
};

/** Describes every setting as a row of a Markdown table. */
export function settingsTable(): string {
  const rows = Object.entries(SETTINGS).map(([name, one]) => {
    return [code(variableName(name)), defaultOf(one), name in POLICIES ? "yes" : "", one.meaning];
  });
  return table(["environment", "default", "per namespace", "meaning"], rows);
}

function defaultOf(one: Setting<unknown>): string {
  return one.default === "" ? "–" : code(one.default);
}

function injectorSettingsTable(): string {
  const rows = Object.entries(INJECTOR_SETTINGS).map(([name, one]) => {
    return [code(injectorVariable(name)), defaultOf(one), one.meaning];
  });
  return table(["environment", "default", "meaning"], rows);
}

function fieldsTable(fields: Readonly<Record<string, Setting<unknown>>>): string {
  const rows = Object.entries(fields).map(([name, one]) => [code(name), defaultOf(one), one.meaning]);
  return table(["field", "default", "meaning"], rows);
}

function presetsTable(): string {
  const rows = HTTP_PRESETS.map((name) => {
    const defaults = Object.entries(PRESET_DEFAULTS[name] ?? {}).map(([field, value]) => code(`${field}: ${value}`));
    return [code(name), defaults.join(", ") || "–", PRESET_MEANINGS[name]];
  });
  return table(["preset", "changed defaults", "meaning"], rows);
}

function showEventField({ kind, names }: EventField): string {
  return (kind === "json" ? [formatJsonPointer(names)] : names).map(code).join(" or ");
}

function sendersTable(): string {
  const rows = Object.entries(SENDERS).map(([name, { secretName, id, type, waitMs }]) => {
    return [code(name), secretName, showEventField(id), showEventField(type), code(showDuration(waitMs))];
  });
  return table(["scheme", "secret", "event id", "event type", "default `wait`"], rows);
}

export function configurationPage(): string {
  return `# Configuration

Generated from \`src/config/settings.ts\` by \`npm run generate\`; do not edit.

Configure the sidecar with environment variables, or with the YAML file that \`ONCEWARD_CONFIG\` points to. In the file,
names are lowercase and have no prefix: \`ONCEWARD_LEASE_TOTAL\` is \`lease_total\`. The environment overrides the file.
\`onceward config\` prints the effective settings and their sources; \`onceward config --check\` only validates them.
If the configuration is invalid, onceward prints every problem with its fix, one per line, and exits with status 78.

* Durations need a unit (\`ms\`, \`s\`, \`m\`, \`h\`, \`d\`), and so do sizes (\`B\`, \`KiB\`, \`MiB\`). Other
  unambiguous spellings are accepted too: \`1h30m\`, \`0.5m\`, \`30 sec\`, \`64Ki\`. A comma in a number is rejected,
  and so is \`1.5M\`, which may mean minutes or months.
* Spaces and quotes around a value are ignored, and keywords are case-insensitive.
* An empty variable counts as unset. For a setting without a default (–), it clears the value from the file. An empty
  \`ONCEWARD_STORE\` is rejected unless the file sets a store.
* The file can be UTF-8, or UTF-16 with a byte order mark.
* A comma-separated value can be written as a YAML list, and the shards of \`store\` as
  a mapping from names to URLs.

${settingsTable()}

The file can override the settings marked "per namespace" for individual namespaces:

\`\`\`yaml
retention: 24h
namespaces:
  payments:
    tombstone_retention: 30d
    backoff_cap: 1m
\`\`\`

Changes to \`http.routes\`, \`webhooks\`, \`topics\` and \`targets\`, and to their secret files, apply within seconds.
Other settings need a restart, and the sidecar logs their names. If the new value is
[safer](deployment.md#choosing-the-safer-value), \`onceward info\` also reports \`PROTECTION_PENDING\`. An invalid file
is ignored, and \`onceward info\` shows the error. If it only names a secret file that is missing or invalid, it
applies as soon as that file is in place. A change that needs \`http_scope\`, \`http_retry_on\` or
\`http_namespace\`, such as the first guarded route, is rejected unless the sidecar has started with them.

**Replace the file by a rename**, as in \`render > onceward.new && mv onceward.new onceward.yaml\`, because a partly
written file can be valid. If a file that had settings becomes blank or has only comments, a running sidecar keeps the
settings and reports \`RELOAD_FAILED\`. A proxy does not start with that file, or with nothing after \`webhooks:\`.
To remove all settings, write \`{}\`. A webhook that you remove is still verified and delivered until a restart,
because its requests would otherwise reach the upstream unverified. \`webhooks: []\` removes all of them immediately.

## Unsafe settings

These would repeat effects or expose records, so \`onceward serve\` and \`onceward config\` reject them:

* **A misspelt variable.** It differs from a setting's by one typo or by its letter case. While a setting is unset,
  its variable with an added \`_FILE\` or \`_PATH\` counts too, and for \`store\`, any unknown \`ONCEWARD_\` variable
  that has a store's URL or starts with \`ONCEWARD_STORE_\`.
  [Remove or correct it](../runbook.md#a-setting-is-unknown). Other unknown variables are only
  warnings, because they may belong to your application, or to a newer version after a rollback.
* **\`store\` in the file, while the image's default for \`ONCEWARD_STORE\` overrides it.** To use the file's value,
  [move the records](moving-a-store.md#move-an-embedded-store), and set the variable to an empty string.
* **\`listen\` or \`web_listen\` beyond loopback, without \`access\` or \`tls_client_ca\`.** Turn on
  [access control](../security.md), or set \`open_access\`.
* **A guarded route without [\`http_retry_on\`](../guard.md#failures-and-retries), or without a
  [scope](../guard.md#scopes).** Routes with \`mode: off\` or \`observe\` need neither.
* **A guard, webhook or topic without a namespace, on Redis or PostgreSQL.** Another service could take its requests
  and events. Set \`http_namespace\`, and each topic's \`namespace\`. Earlier records are in \`default\`.
* **A Sentinel URL without \`durability\`.** [Choose one](../redis.md#durability).
* **A new embedded store on a container's overlay, tmpfs or ramfs**, also as the target of \`onceward copy\`. Mount a
  volume, also for \`config --check\`, or set \`ephemeral_store\`. For a trial, use a relative path, or one in the
  temporary folder. Only Linux has this check.

## Ports

| Listener | Setting | Default |
|---|---|---|
| gRPC API, with health and reflection | \`ONCEWARD_LISTEN\` | \`127.0.0.1:7600\` |
| \`/livez\`, \`/readyz\`, \`/metrics\` | \`ONCEWARD_OPS_LISTEN\` | \`127.0.0.1:7601\` |
| JSON API and [console](console.md#web-console) | \`ONCEWARD_WEB_LISTEN\` | Off; 7602 by convention |
| HTTP proxy | \`ONCEWARD_HTTP_LISTEN\` | Off; 7603 in the charts |

Each listener also accepts \`unix:/path\`. The gRPC and JSON listeners support [TLS, tokens and roles](../security.md).
The sidecar can also push [traces](../traces.md) and metrics over OTLP.

## The guard

These fields of \`http\` in the file configure the [guard](../guard.md).

${fieldsTable(httpFields())}

\`body_max\` also limits the decompressed size of a body that the sidecar has to read. For the webhook scheme
\`github\`, its default is 25MiB.

\`jwks\` can hold a JWK set, a single JWK, PEM keys or certificates, or a JSON map of key ids to certificates. The file
is reloaded when it changes. While it is missing or corrupt, the previous keys stay in use. The algorithms are RS, PS
and ES with 256, 384 or 512 bits, and Ed25519. HS256 is not supported. Expiry is checked with a tolerance of 60 s.

### Routes

\`http.routes\` is a list, and the first matching route applies. A POST or PATCH that matches none is guarded with the
defaults. A route's \`match\` has these fields:

${fieldsTable(matchFields())}

The route's other fields are:

${fieldsTable(routeFields())}

\`json:\` points to a string or an integer. \`form:\` names a field of a urlencoded form; multipart forms are not
searched. The body may have a byte order mark, or gzip, deflate, Brotli or Zstandard compression. It is forwarded
unchanged. JSON in UTF-16 without a byte order mark is rejected with 400.

### Presets

${presetsTable()}

\`stripe\` adds the headers \`Stripe-Account\` and \`Stripe-Context\` to the scope. Unless you set \`match.methods\`, it
also guards a DELETE that has a key, without requiring one. A preset's error format applies to every request on the
route's path.

**\`stripe\` holds no key after a 5xx or a disconnect of the upstream, so \`onceward list\` omits that request.**
Retries get the stored error. After a disconnect, that is a 502 that asks the client to contact you. Find the record by
the client's \`Idempotency-Key\`, with its scope in the file \`scope.txt\`. For \`header:authorization\`,
that is the whole \`Authorization\` value, such as \`Bearer sk_…\`:

<!-- tried: stored-error -->
\`\`\`sh
onceward find "$KEY" --scope-file scope.txt --all-namespaces
\`\`\`

If the request had a \`Stripe-Account\`, add \`--scope-part header:stripe-account=VALUE\`, and likewise for
\`Stripe-Context\`. The state \`SUCCEEDED\` means only that a response is stored, so check in your service whether the
effect happened. To have such keys held and listed instead, set \`ambiguous: hold\`.

## Webhooks

Each entry of \`webhooks\` in the file configures one path for [webhooks](../webhooks.md). With \`targets\`, it can also
have \`inbox\` [limits](#limits).

${fieldsTable(fieldsOfWebhook())}

If the upstream's handler has a trailing slash, write \`upstream\` or \`path\` with it. Django otherwise returns 301.

### Built-in senders

Names that start with \`/\` are JSON pointers into the payload, and the others are headers. [Senders](senders.md) has
further notes.

${sendersTable()}

### hmac and token

\`scheme: hmac\` has these further fields:

${fieldsTable(hmacFields())}

\`scheme: token\` has the same \`id\`, \`type\` and \`ack\`, and:

${fieldsTable({ token: tokenFields().token })}

## The inbox

These fields exist only in the file. A webhook uses the inbox if it lists \`targets\`. Changes apply without a restart,
unless the sidecar started with neither an HTTP listener nor a topic.

A changed \`store\` needs a restart, so change it before you add an inbox. Otherwise events go to the old store until
the restart, and \`onceward info\` reports \`RESTART_NEEDED\`. Stop the senders and let the queues empty before you
restart, or [move the store](moving-a-store.md).

### Targets

\`targets\` maps names to destinations. \`upstream\`, the service behind the proxy, is built in.

${fieldsTable(targetFields())}

#### Signatures

\`sign: standard\` adds Standard Webhooks headers, with one signature per secret and the same \`webhook-id\` in every
attempt. Use \`none\` only on a trusted network.

\`sender\` renews the sender's signature for every attempt. It uses each of the path's \`secrets\` that verifies the
original, or else the first. A public-key signature cannot be renewed, so it expires.

\`upstream\` gets the original method, query and headers. A \`url\` target gets a POST without the query, and only
[the sender's own headers](targets.md#the-senders-headers), because a proxy may have added credentials.

#### Fixed headers

\`headers\` adds a secret, a fixed text or a value of the event to each request. [Headers](targets.md#headers) lists the
sources.

#### Filtering events

\`events\` is case-sensitive, and \`*\` is allowed only at the end. The type of a topic's event is the top-level
\`type\` of its JSON body.

An event without a type becomes a [dead letter](../inbox.md#delivery) for a \`url\` target with \`events\`, and is not
sent. Correct the webhook's \`type\` or remove \`events\`, and then redrive the event. Otherwise discard it.
\`upstream\` gets such an event, as does a target without \`events\` or with \`events: ["*"]\`.

An event that is filtered out is still acknowledged and kept, and leaves no gap in its stream. A changed filter also
applies to waiting events. After you widen it, \`onceward inbox replay\` sends the kept events that the target missed.
Those that were already in its queue, as under \`order: next\`, need \`replay --run\` with their \`--key\` and
\`--stream\`.

### Topics

\`topics\` lists the names that Enqueue accepts. Topics need no HTTP listener.

${fieldsTable(topicFields())}

### Limits

The \`inbox\` field of a webhook or topic limits what is stored for it.

${fieldsTable(limitFields())}

## The outbox

These fields of \`outbox\` in the file configure the [outbox](../outbox.md). Changes need a restart.

${fieldsTable(outboxFields())}

## The injector

\`onceward inject\`, the Kubernetes admission webhook ([kubernetes.md](../kubernetes.md)), is a separate process.
It reads its settings from the environment only. The chart sets the required ones.

${injectorSettingsTable()}
`;
}
