import type { FindRecordsRequest__Output } from "../../api/gen/onceward/v1/FindRecordsRequest.ts";
import type { FindRecordsResponse } from "../../api/gen/onceward/v1/FindRecordsResponse.ts";
import type { Record as RecordMessage } from "../../api/gen/onceward/v1/Record.ts";
import { KEY_BYTES_MAX, OPERATION_BYTES_MAX, STREAM_BYTES_MAX } from "../../base/limits.ts";
import { type RecordAddress, shortened } from "../../domain/address.ts";
import { streamName } from "../../domain/inbox/records.ts";
import { HOPS_MAX, hashScope, joinScopeParts } from "../../domain/operator/scope-hash.ts";
import { hasRole } from "../access/identity.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { OPERATIONS_MAX } from "../indexes/indexer.ts";
import { type RecordView, recordMessage } from "../record-message.ts";

const TEXT = { min: 0, max: 4096 };
const SCOPE = { min: 0, max: 16_384 };
/** Operations tried at once. Each record that is found is read with its result. */
const STEP_OPERATIONS = 32;

/** Looks for a key under every known operation. Each try is a lookup by address; nothing is scanned. */
export async function findRecords(
  deps: ServiceDeps,
  request: FindRecordsRequest__Output,
  { identity }: Caller,
): Promise<FindRecordsResponse> {
  const namespace = checkFields(request);
  const known = request.operation === undefined ? await deps.indexer.operations(namespace) : [];
  const operations = request.operation === undefined ? withConfigured(deps, namespace, known) : [request.operation];
  const view = { result: true, checkpoint: true, history: true, redacted: true, token: hasRole(identity, "operator") };
  const keys = keysOf(request);
  const records: RecordMessage[] = [];
  const streams = new Set<string>();
  for (let start = 0; start < operations.length; start += STEP_OPERATIONS) {
    const tries = operations.slice(start, start + STEP_OPERATIONS).flatMap((operation) =>
      streamsOf(deps, operation, request.stream).flatMap((stream) => {
        streams.add(stream);
        return keys.map((hops) => readHops(deps, { namespace, operation, stream }, hops, view));
      }),
    );
    records.push(...(await Promise.all(tries)).flat());
  }
  const operationsIncomplete = known.length >= OPERATIONS_MAX;
  return { records, operationsTried: operations, streamsTried: [...streams], operationsIncomplete };
}

/** Returns the namespace. */
function checkFields(request: FindRecordsRequest__Output): string {
  const fields = new FieldChecks();
  const namespace = fields.namespace("namespace", request.namespace);
  fields.text("key", request.key, { ...TEXT, min: 1 });
  fields.text("operation", request.operation ?? "", { min: 0, max: OPERATION_BYTES_MAX });
  fields.text("stream", request.stream, TEXT);
  fields.text("path", request.path, TEXT);
  fields.text("scope", request.scope, SCOPE);
  const parts = fields.text("scope_parts", Object.entries(request.scopeParts).flat().join(""), SCOPE);
  if (request.scope === "" && parts + request.path !== "") fields.reject("scope", "is required with a path or parts");
  fields.check();
  return namespace;
}

/** Adds the operations that records of released builds are likely to have: those builds wrote no index. */
function withConfigured({ inbox }: ServiceDeps, namespace: string, known: readonly string[]): string[] {
  const sources = inbox.sources.filter((source) => source.namespace === namespace).map(({ source }) => source);
  return [...new Set(["", ...known, ...sources])].sort();
}

/** The keys that the record may have. An HTTP request has one more record for each redirect that it followed. */
function keysOf({ key, scope, scopeParts, path }: FindRecordsRequest__Output): string[][] {
  const plain = [shortened(key, KEY_BYTES_MAX)];
  if (scope === "") return [plain];
  const further = joinScopeParts(Object.entries(scopeParts).filter(([, value]) => value !== ""));
  const firsts = path === "" ? [scope] : [scope, `${scope}\n${path}`];
  // Released builds hashed only the first part.
  const hashes = firsts.flatMap((first) => [hashScope({ first, further }), hashScope({ first, further: "" })]);
  const hopsOf = (hash: string) =>
    Array.from({ length: HOPS_MAX + 1 }, (_, hop) => `${hash}${hop === 0 ? "" : `.${hop}`}:${key}`);
  return [plain, ...[...new Set(hashes)].map(hopsOf)];
}

/** The streams that the record may be in. Webhooks and the inbox put their source and target into a stream's name. */
function streamsOf({ inbox }: ServiceDeps, operation: string, stream: string): string[] {
  if (stream === "") return [""];
  const streams = ["", shortened(stream, STREAM_BYTES_MAX)];
  const [source = "", target] = operation.split("#");
  if (source.startsWith("/") || target !== undefined || inbox.source(source) !== undefined) {
    const name = streamName(source, stream);
    streams.push(target === undefined ? name : shortened(`#${target} ${name}`, STREAM_BYTES_MAX));
  }
  return streams;
}

/** Reads one key after another, until one has no record. */
async function readHops(
  { store }: ServiceDeps,
  place: Omit<RecordAddress, "key">,
  keys: readonly string[],
  view: RecordView,
): Promise<RecordMessage[]> {
  const records: RecordMessage[] = [];
  for (const key of keys) {
    const found = await store.get({ ...place, key });
    const record = found.kind === "found" ? recordMessage(found.record, found.now, view) : null;
    if (record === null) break;
    records.push(record);
  }
  return records;
}
