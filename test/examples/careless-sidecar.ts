/** What onceward must never be: says yes to everybody. The demo has to notice. */
import {
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type sendUnaryData,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import type { SessionRequest__Output } from "../../src/api/gen/onceward/v1/SessionRequest.ts";
import type { SessionResponse } from "../../src/api/gen/onceward/v1/SessionResponse.ts";
import { protos } from "../support/protos.ts";

export interface Careless {
  readonly address: string;
  stop(): void;
}

function answering<Answer>(answer: () => Answer) {
  return (_call: unknown, callback: sendUnaryData<Answer>) => callback(null, answer());
}

export async function startCareless(): Promise<Careless> {
  const { IdempotencyService, AdminService } = protos().onceward.v1;
  let token = 0;
  const begin = () => {
    token += 1;
    return {
      outcome: "STARTED",
      attempt: { number: 1, fencingToken: String(token), leaseMs: "600" },
      sidecarVersion: "99.0.0",
    };
  };
  const complete = () => ({ outcome: "STORED" });
  const idempotency: UntypedServiceImplementation = {
    session(stream: ServerDuplexStream<SessionRequest__Output, SessionResponse>) {
      stream.on("data", ({ correlationId, beginBatch, completeBatch }: SessionRequest__Output) => {
        stream.write({
          correlationId,
          ...(beginBatch && { beginBatch: { items: beginBatch.items.map(() => ({ response: begin() })) } }),
          ...(completeBatch && { completeBatch: { items: completeBatch.items.map(() => ({ response: complete() })) } }),
        } as SessionResponse);
      });
      stream.on("end", () => stream.end());
    },
    renew: answering(() => ({ outcome: "RENEWED" })),
  };
  const server = new Server();
  server.addService(IdempotencyService.service, idempotency);
  server.addService(AdminService.service, { getServerInfo: answering(() => ({ version: "0.0.0" })) });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return { address: `127.0.0.1:${port}`, stop: () => server.forceShutdown() };
}
