/** Loads the gRPC services from `proto/`, and encodes a scenario's responses and errors. Fields keep snake_case. */
import { fileURLToPath } from "node:url";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";

const OPTIONS = { keepCase: true, longs: String, enums: String, defaults: true, oneofs: true } as const;
const OURS = ["onceward/v1/idempotency.proto", "onceward/v1/lease.proto"];
const FILES = [...OURS, "google/rpc/status.proto", "google/rpc/error_details.proto"];
const FOLDERS = ["../../../proto/", "../../../node_modules/google-proto-files/"];

const includeDirs = FOLDERS.map((folder) => fileURLToPath(new URL(folder, import.meta.url)));
const definitions = loadSync(FILES, { ...OPTIONS, includeDirs });

export const IDEMPOTENCY = definitions["onceward.v1.IdempotencyService"] as grpc.ServiceDefinition;
export const LEASES = definitions["onceward.v1.LeaseService"] as grpc.ServiceDefinition;
const STATUS = writerOf("google.rpc.Status");
const DETAILS = { ErrorInfo: writerOf("google.rpc.ErrorInfo"), RetryInfo: writerOf("google.rpc.RetryInfo") };

/** A `google.rpc.Status`. The sidecar sends it in the trailers of a unary call, or as a message on a stream. */
export interface ErrorStatus {
  readonly code: grpc.status;
  readonly message: string;
  readonly details: readonly { readonly type_url: string; readonly value: Buffer }[];
}

interface Failure {
  readonly status: string;
  readonly reason?: string;
  readonly retry_after_ms?: bigint;
}

/** Builds the status for a scenario's failure, from its gRPC code name and its optional reason and retry delay. */
export function errorStatus({ status, reason, retry_after_ms: retryAfterMs }: Failure): ErrorStatus {
  const details: { type_url: string; value: Buffer }[] = [];
  const add = (type: keyof typeof DETAILS, value: object) =>
    details.push({ type_url: `type.googleapis.com/google.rpc.${type}`, value: DETAILS[type](value) });
  if (reason !== undefined) add("ErrorInfo", { reason, domain: "onceward" });
  if (retryAfterMs !== undefined) {
    const ms = Number(retryAfterMs);
    add("RetryInfo", { retry_delay: { seconds: Math.floor(ms / 1000), nanos: (ms % 1000) * 1e6 } });
  }
  const code = grpc.status[status as keyof typeof grpc.status];
  if (code === undefined) throw new Error(`${status} is no status of gRPC`);
  return { code, message: "as the scenario says", details };
}

/** Converts a status to the error of a unary call, which carries the details in a trailer. */
export function serviceError(status: ErrorStatus): Partial<grpc.ServiceError> {
  const metadata = new grpc.Metadata();
  if (status.details.length > 0) metadata.set("grpc-status-details-bin", STATUS(status));
  return { code: status.code, details: status.message, metadata };
}

/** The names of the `bytes` fields. A scenario gives their values as strings, or with YAML's `!!binary` tag. */
const BYTES = /^(body|payload|digest|data|body_sha256)$/;

/** Prepares a scenario's message for gRPC: strings in `bytes` fields become buffers, and bigints become strings. */
export function withBytes(value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(withBytes);
  const members = Object.entries(value).map(([name, member]) => [
    name,
    BYTES.test(name) && typeof member === "string" ? Buffer.from(member) : withBytes(member),
  ]);
  return Object.fromEntries(members);
}

/** Returns the serializer of a message type, for the error types that no RPC has as its request or response. */
function writerOf(name: string): (value: object) => Buffer {
  const type = definitions[name];
  if (type === undefined || !("serialize" in type)) throw new Error(`${name} is no message`);
  const serialize = type.serialize as (value: object) => Buffer;
  return (value) => serialize(value);
}
