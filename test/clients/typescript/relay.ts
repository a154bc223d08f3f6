/** Stands between a client and a sidecar, call by call: keeps what was asked, and meddles where a test says so. */
import * as grpc from "@grpc/grpc-js";
import manifest from "../../../package.json" with { type: "json" };
import type { Status } from "../../../src/api/gen/google/rpc/Status.ts";
import type { BeginRequest__Output } from "../../../src/api/gen/onceward/v1/BeginRequest.ts";
import type { SessionRequest__Output } from "../../../src/api/gen/onceward/v1/SessionRequest.ts";
import type { SessionResponse } from "../../../src/api/gen/onceward/v1/SessionResponse.ts";
import { protos } from "../../support/protos.ts";

/** The fields of any request that the tests look at. */
interface Asked {
  readonly rpc: string;
  /** The items of a batch, or the one request of a single call. */
  readonly items: readonly BeginRequest__Output[];
}

/**
 * What becomes of a call: `pass`; `lose` the answer, the sidecar having done what was asked; `hold` it; answer, on a
 * stream, what nobody has asked (`stray`); a status; or an answer of the test's own.
 */
type Fate =
  | "pass"
  | "lose"
  | "hold"
  | "stray"
  | { readonly status: grpc.status; readonly metadata?: grpc.Metadata }
  | { readonly answer: object };

export async function openRelay(target: string) {
  const { service } = protos().onceward.v1.IdempotencyService;
  const onward = new grpc.Client(target, grpc.credentials.createInsecure());
  const asked: Asked[] = [];
  const relay = {
    asked,
    fate: (_: Asked): Fate => "pass",
    /** Lets go of a call each that is held. */
    held: [] as (() => void)[],
    cancelled: 0,
  };
  const server = new grpc.Server();
  const definitions: Record<string, grpc.MethodDefinition<Buffer, Buffer>> = {};
  const handlers: grpc.UntypedServiceImplementation = {};
  const same = (bytes: Buffer) => bytes;

  /** Hands on one call, and its answer unless its fate is another. */
  const meet = (name: string, bytes: Buffer, done: Done, deadline: grpc.Deadline = Number.POSITIVE_INFINITY) => {
    const method = methodOf(service, name);
    const request = method.requestDeserialize(bytes);
    const one = { rpc: name, items: request.items ?? [request] };
    asked.push(one);
    const fate = relay.fate(one);
    if (typeof fate === "object" && "answer" in fate) {
      const batch = "items" in request && !("items" in fate.answer);
      const response = { sidecarVersion: manifest.version, ...fate.answer };
      const answer = batch ? { items: one.items.map(() => ({ response })) } : response;
      return done(null, method.responseSerialize(answer));
    }
    if (typeof fate === "object") {
      return done({ code: fate.status, details: "meddled", metadata: fate.metadata ?? new grpc.Metadata() });
    }
    const handOn = () =>
      onward.makeUnaryRequest(method.path, same, same, bytes, new grpc.Metadata(), { deadline }, (error, answer) => {
        if (fate === "lose") done(LOST);
        else if (fate === "stray") done(STRAY);
        else done(error, answer);
      });
    if (fate === "hold") relay.held.push(handOn);
    else handOn();
  };

  for (const name of Object.keys(service)) {
    const method = methodOf(service, name);
    if (method.requestStream) continue;
    definitions[name] = { ...method, requestSerialize: same, requestDeserialize: same, ...identity(same) };
    handlers[name] = (call: grpc.ServerUnaryCall<Buffer, Buffer>, done: Done) => {
      call.on("cancelled", () => {
        relay.cancelled++;
      });
      meet(name, call.request, done, call.getDeadline());
    };
  }
  definitions.Session = service.Session as unknown as grpc.MethodDefinition<Buffer, Buffer>;
  handlers.Session = (call: grpc.ServerDuplexStream<SessionRequest__Output, SessionResponse>) => {
    call.on("data", ({ correlationId, call: member = "begin", ...request }: SessionRequest__Output) => {
      const name = `${member[0]?.toUpperCase()}${member.slice(1)}`;
      const method = methodOf(service, name);
      meet(name, method.requestSerialize(request[member]), (error, answer) => {
        if (error === LOST) call.emit("error", LOST);
        else if (error === STRAY) call.write({ correlationId: NOBODYS, [member]: {} });
        else if (error !== null) call.write({ correlationId, error: statusOf(error) });
        else call.write({ correlationId, [member]: method.responseDeserialize(answer ?? Buffer.alloc(0)) });
      });
    });
    call.on("end", () => call.end());
    call.on("error", () => {});
  };
  server.addService(definitions as grpc.ServiceDefinition, handlers);
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return Object.assign(relay, {
    address: `127.0.0.1:${port}`,
    /** The RPCs that came, with the number of their items. */
    seen: () => asked.map(({ rpc, items }) => `${rpc} ${items.length}`),
    close() {
      server.forceShutdown();
      onward.close();
    },
  });
}

type Done = (error: Partial<grpc.ServiceError> | null, answer?: Buffer) => void;

/** The end of the connection as well, where the call came on a stream. */
const LOST = { code: grpc.status.UNAVAILABLE, details: "the answer was lost" };

const STRAY = { code: grpc.status.UNKNOWN };
/** A correlation id beyond those of any test. */
const NOBODYS = 1_000_000;

/** Finds a method as proto-loader defines it. There is no generated type for that. */
function methodOf(service: object, name: string) {
  // biome-ignore lint/suspicious/noExplicitAny: one of nine messages
  return (service as Record<string, grpc.MethodDefinition<any, any>>)[name]!;
}

function statusOf({ code = grpc.status.UNKNOWN, details = "", metadata }: Partial<grpc.ServiceError>): Status {
  const [bytes] = metadata?.get("grpc-status-details-bin") ?? [];
  const kept = Buffer.isBuffer(bytes) ? protos().google.rpc.Status.deserialize(bytes) : undefined;
  return { ...kept, code, message: details };
}

function identity(same: (bytes: Buffer) => Buffer) {
  return { responseSerialize: same, responseDeserialize: same };
}

/** The details of a `google.rpc.Status` with RetryInfo, as a sidecar sends them. */
export function retryInfo(code: grpc.status, ms: number): grpc.Metadata {
  const { RetryInfo, Status } = protos().google.rpc;
  const value = RetryInfo.serialize({ retryDelay: { seconds: Math.floor(ms / 1000), nanos: (ms % 1000) * 1e6 } });
  const details = [{ type_url: "type.googleapis.com/google.rpc.RetryInfo", value }];
  const metadata = new grpc.Metadata();
  metadata.set("grpc-status-details-bin", Status.serialize({ code, details }));
  return metadata;
}
