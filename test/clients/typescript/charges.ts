/** A gRPC service of the tests, behind the interceptor, and a client for it. */
import { fileURLToPath } from "node:url";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { idempotencyKey, keyIn } from "../../../clients/typescript/src/grpc.ts";
import type { Onceward } from "../../../clients/typescript/src/index.ts";
import { protos } from "../../support/protos.ts";

export interface Text {
  readonly value: string;
}

type Method = grpc.MethodDefinition<Text, Text>;
type Options = Parameters<typeof keyIn<Text, Text>>[2];
type Handler = grpc.handleUnaryCall<Text, Text>;

const definitions = loadSync(fileURLToPath(new URL("charges.proto", import.meta.url)));
const service = definitions["conformance.Charges"] as unknown as { readonly Charge: Method };

interface Answer {
  readonly code: string;
  readonly text?: string;
  readonly returns?: string;
  readonly details: grpc.Metadata;
  readonly isReplayed: boolean;
}

/** Serves a handler; the scope of a call is what its metadata says. */
export async function serveCharges(
  onceward: Onceward,
  handler: Handler,
  options: Options = {},
  keyOf = ({ value }: Text) => value,
) {
  const scope = (metadata: grpc.Metadata) => metadata.get("user")[0]?.toString();
  const guard = idempotencyKey(onceward, scope, [keyIn(service.Charge, keyOf, options)]);
  const server = new grpc.Server({ interceptors: [guard] });
  server.addService(service, { Charge: handler });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure());
  const { path, requestSerialize, responseDeserialize } = service.Charge;
  const ask = (value: string, user = "ada", cancelled?: AbortSignal) =>
    new Promise<Answer>((resolve) => {
      const metadata = new grpc.Metadata();
      metadata.set("user", user);
      let isReplayed = false;
      const call = client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        { value },
        metadata,
        (error, answer) => {
          const { code = grpc.status.OK, details, metadata = new grpc.Metadata() } = error ?? {};
          const said = error === null ? { returns: answer?.value ?? "" } : { text: details ?? "" };
          resolve({ code: grpc.status[code] ?? "", ...said, details: metadata, isReplayed });
        },
      );
      call.on("metadata", (head: grpc.Metadata) => {
        isReplayed = head.get("idempotent-replayed").length > 0;
      });
      cancelled?.addEventListener("abort", () => call.cancel());
    });
  const close = () => {
    client.close();
    server.forceShutdown();
  };
  return { ask, close };
}

/** When to call again, ms, as the details of an error say it. */
export function retryAfterOf(metadata: grpc.Metadata): number {
  const { Status, RetryInfo } = protos().google.rpc;
  const [bytes] = metadata.get("grpc-status-details-bin");
  if (!Buffer.isBuffer(bytes)) return 0;
  const [detail] = Status.deserialize(bytes).details;
  const { retryDelay } = RetryInfo.deserialize(Buffer.from(detail?.value as Uint8Array));
  return Number(retryDelay?.seconds) * 1000 + Number(retryDelay?.nanos) / 1e6;
}
