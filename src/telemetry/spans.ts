/** All spans and their attributes. As in metrics, no key, owner, stream, fingerprint, result or token is included. */

/** Names of spans that are not named after an RPC. */
export const SPANS = {
  session: "onceward.v1.IdempotencyService/Session",
  store: "onceward.store",
  accept: "onceward.inbox.accept",
  deliver: "onceward.inbox.deliver",
  relay: "onceward.outbox.relay",
  review: "onceward.inject",
} as const;

export const SPAN_ATTRIBUTES = {
  "onceward.namespace": "Namespace of the address.",
  "onceward.operation": "The operation (the effect's name), truncated to 64 bytes.",
  "onceward.call": "The call sent on a Session, such as `begin` or `beginBatch`.",
  "onceward.outcome": "The call's outcome, in lowercase.",
  "onceward.attempt": "Number of the attempt that the call started or refers to.",
  "onceward.takeover": "True if the attempt took over after a lease lapsed.",
  "onceward.resumed": "True if the running attempt retried its Begin.",
  "onceward.late": "True if the completion arrived after the lease had lapsed.",
  "onceward.restored": "True if the completion restored a record that the store had lost.",
  "onceward.unguarded": "True if `fail_open` let an effect run without a record.",
  "onceward.shard": "The shard that holds the record. For a batch, all shards involved.",
  "onceward.batch.size": "Number of items in a batch.",
  "onceward.batch.outcomes": "Count of each outcome in a batch.",
  "onceward.inject.decision": "Result of an admission review: `inject`, `mend`, `leave`, `refuse` or `invalid`.",
  "onceward.wait.end": "How a wait ended: `answered`, `timed_out`, `gone` or `failed`.",
  "onceward.inbox.source": "The webhook's path or the topic's name.",
  "onceward.inbox.target": "Name of the target of a delivery.",
  "onceward.link.type": "What the link points to: the record's `first_attempt`, or the `accept` of a delivered event.",
  "onceward.http.problem": "Why the proxy itself responded with an error, such as `key_reused`.",
  "http.request.method": "Method of a proxied request, or `_OTHER` if its head could not be parsed.",
  "http.route": "The configured `path` of the route or webhook that matched. Absent if none did.",
  "http.response.status_code": "Status of the proxy's, the upstream's or an inbox target's response.",
  "url.path": "The request's path, with `{id}` for each segment that is not a word. The query is never recorded.",
  "url.full": "URL of the upstream call, masked like `url.path`.",
  "url.scheme": "Always `http`.",
  "network.protocol.version": "HTTP version of the request.",
  "server.address": "Host or socket path of the upstream.",
  "server.port": "Port of the upstream.",
  "rpc.system.name": "Always `grpc`.",
  "rpc.method": "Full name of the RPC.",
  "rpc.status_code": "Name of the gRPC status.",
  "rpc.response.status_code": "The gRPC status, under its name in OpenTelemetry conventions 1.39 to 1.44.",
  "db.system.name": "`postgresql`, `redis`, or `leveldb` for the embedded store.",
  "db.operation.name": "`EVALSHA` on Redis; otherwise absent.",
  "db.stored_procedure.name": "Name of the transition, which on Redis is a script.",
  "db.operation.batch.size": "Number of operations sent to the store together, if more than one.",
  "error.type": "Reason of the error, see errors.md. On HTTP spans: the status, a system error code or `aborted`.",
} as const;

type SpanAttribute = keyof typeof SPAN_ATTRIBUTES;
export type SpanAttributes = { readonly [name in SpanAttribute]?: string | number | boolean | readonly string[] };

/** Events on the span of a call that waits. */
export const EVENTS = { waitStarted: "onceward.wait.started", waitEnded: "onceward.wait.ended" } as const;

/** Longest value of `onceward.operation`, in bytes. */
export const SPAN_OPERATION_BYTES_MAX = 64;
