/** The method definitions, with their codecs, that grpc-js needs to serve each service. */
import type * as grpc from "@grpc/grpc-js";
import * as requests from "../../api/codec/requests.ts";
import * as responses from "../../api/codec/responses.ts";
import { METHODS } from "../../api/gen/messages.ts";
import { readMessage, writeMessage } from "../../api/table-codec.ts";

export type ServiceName = "AdminService" | "IdempotencyService" | "InboxService" | "LeaseService" | "SequenceService";

/** The codecs generated for the most frequent calls. They are three times as fast as the generic codec. */
const GENERATED_CODECS = new Map(
  Object.entries({
    Begin: [requests.readBeginRequest, responses.writeBeginResponse],
    BeginBatch: [requests.readBeginBatchRequest, responses.writeBeginBatchResponse],
    Complete: [requests.readCompleteRequest, responses.writeCompleteResponse],
    CompleteBatch: [requests.readCompleteBatchRequest, responses.writeCompleteBatchResponse],
    Get: [requests.readGetRequest, responses.writeGetResponse],
    Renew: [requests.readRenewRequest, responses.writeRenewResponse],
    Checkpoint: [requests.readCheckpointRequest, responses.writeCheckpointResponse],
    Release: [requests.readReleaseRequest, responses.writeReleaseResponse],
    Session: [requests.readSessionRequest, responses.writeSessionResponse],
  } as const).map(([name, [requestDeserialize, responseSerialize]]) => {
    const codec = { requestDeserialize, responseSerialize } as Pick<Method, "requestDeserialize" | "responseSerialize">;
    return [`onceward.v1.IdempotencyService/${name}`, codec];
  }),
);

type Method = grpc.MethodDefinition<object, object>;

export function grpcMethods(service: ServiceName, names: readonly string[]): grpc.ServiceDefinition {
  return methodsOf(`onceward.v1.${service}`, names);
}

/** The method definitions of any service in `METHODS`, by its full name. */
export function methodsOf(service: string, names: readonly string[]): grpc.ServiceDefinition {
  return Object.fromEntries(names.map((name) => [name, methodOf(`${service}/${name}`)]));
}

function methodOf(name: string): Method {
  const method = METHODS[name];
  if (method === undefined) throw new Error(`there is no method ${name}`);
  const { request, response, requestStream, responseStream } = method;
  return {
    path: `/${name}`,
    requestStream,
    responseStream,
    requestSerialize: notServed,
    requestDeserialize: (bytes) => readMessage(request, bytes),
    responseSerialize: (message) => writeMessage(response, message),
    responseDeserialize: notServed,
    ...GENERATED_CODECS.get(name),
  };
}

function notServed(): never {
  throw new Error("a server writes no requests and reads no responses");
}
