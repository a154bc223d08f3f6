import type { OutgoingHttpHeaders } from "node:http2";
import * as grpc from "@grpc/grpc-js";
import { writeStatus } from "../../api/codec/responses.ts";
import type { ErrorStatus } from "../../service/status.ts";

const DETAILS_KEY = "grpc-status-details-bin";
/** gRPC's built-in retries follow this trailer, and ignore `RetryInfo`. */
const PUSHBACK_KEY = "grpc-retry-pushback-ms";

/** Converts a status for grpc-js. The details go in the trailing metadata. */
export function toServiceError(status: ErrorStatus): grpc.StatusObject {
  const metadata = new grpc.Metadata();
  if (status.retryAfterMs !== undefined) metadata.set(PUSHBACK_KEY, String(Math.ceil(status.retryAfterMs)));
  metadata.set(DETAILS_KEY, writeStatus(status));
  return { code: status.code, details: status.message, metadata };
}

/** Like {@link toServiceError}, for a status that is sent many times. */
export function toReusedServiceError(status: ErrorStatus): grpc.StatusObject {
  const error = toServiceError(status);
  return { ...error, metadata: new ConstantMetadata(error.metadata) };
}

/** Metadata that never changes, so it is not copied and encoded for each call. */
class ConstantMetadata extends grpc.Metadata {
  readonly #headers: OutgoingHttpHeaders;

  constructor(metadata: grpc.Metadata) {
    super();
    this.merge(metadata);
    this.#headers = metadata.toHttp2Headers();
  }

  override clone(): grpc.Metadata {
    return this;
  }

  override toHttp2Headers(): OutgoingHttpHeaders {
    return this.#headers;
  }
}
