import type { CallOptions } from "./arguments.ts";
import type { Connection } from "./connection.ts";
import { type Messages, RPCS } from "./gen/messages.ts";
import type { ProtobufReader } from "./gen/protobuf-reader.ts";
import { type Given, readMessage, writeMessage } from "./json-messages.ts";
import { UnaryQueue } from "./queues.ts";

/** The name of a unary RPC, such as `LeaseService/Acquire`. */
export type Rpc = keyof typeof RPCS;
/**
 * The request of an RPC. Every field is optional, and a 64-bit integer may be a `bigint`, `number` or decimal string.
 */
export type RpcRequest<Name extends Rpc> = Given<Messages[(typeof RPCS)[Name][1]]>;
/** The response of an RPC, as `onceward --json` prints it. */
export type RpcResponse<Name extends Rpc> = Messages[(typeof RPCS)[Name][2]];

export interface RpcOptions extends CallOptions {
  /** Whether to retry until the timeout while the sidecar is unavailable. Default: true. */
  readonly retry?: boolean | undefined;
}

/** Calls a unary RPC with the given request, and resolves to its response. */
export type CallRpc = <Name extends Rpc>(
  rpc: Name,
  message: RpcRequest<Name>,
  options?: RpcOptions,
) => Promise<RpcResponse<Name>>;

/** Separates the call options from the request fields. A misspelled option stays among the fields and is rejected. */
export function splitOptions<Options extends CallOptions>({ timeoutMs, signal, ...fields }: Options) {
  return { limits: { timeoutMs, signal }, fields };
}

export function rpcCaller(connection: Connection): CallRpc {
  return (rpc, message, options = {}) => {
    const [path, request, response] = RPCS[rpc];
    const builder = connection.build();
    writeMessage(builder, request, message as object);
    const { waitMs: wait }: { readonly waitMs?: unknown } = Object(message);
    const waitMs = Number(wait ?? 0) || 0;
    const decode = (reader: ProtobufReader) => readMessage(response, reader) as RpcResponse<typeof rpc>;
    const queue = new UnaryQueue(waitMs > 0 ? connection.sendWaiting : connection.send, path, decode);
    return connection.call(queue, builder, { ...options, waitMs });
  };
}
