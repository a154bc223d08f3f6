import { randomBytes } from "node:crypto";
import type { Connection } from "./connection.ts";
import {
  decodeBeginBatch,
  decodeCheckedBegin,
  decodeCheckpoint,
  decodeComplete,
  decodeCompleteBatch,
  decodeGet,
  decodeRelease,
  decodeRenew,
} from "./decode.ts";
import { encodeBegin, encodeCheckpoint, encodeComplete, encodeGet, encodeRelease, encodeRenew } from "./encode.ts";
import {
  readBeginResponse,
  readCheckpointResponse,
  readCompleteResponse,
  readGetResponse,
  readReleaseResponse,
  readRenewResponse,
} from "./gen/responses.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { BatchQueue, UnaryQueue } from "./queues.ts";
import { ownToken } from "./release.ts";
import { SESSION } from "./stream.ts";
import { rejectAttempt } from "./version.ts";

const SERVICE = "/onceward.v1.IdempotencyService/";

/** The most frequent calls. Each has its own encoder and decoder, and Begins and Completes are batched. */
export function idempotencyCalls(connection: Connection, { batches = true } = {}): IdempotencyCalls {
  const queues = openQueues(connection, batches);
  const attemptId = openAttemptIds();
  const calls: IdempotencyCalls = {
    begin(address, options) {
      const given = options ?? {};
      const builder = connection.build();
      encodeBegin(builder, address, given, attemptId);
      const sent = given.waitMs
        ? connection.call(queues.waitingBegin, builder, given)
        : connection.call(queues.begin, builder, given, "begin");
      // The caller may reuse its objects before the response arrives.
      const at = { ...address };
      const { attemptId: ownId, resumeOnly, timeoutMs } = given;
      return sent.then((begun) => {
        if (begun.kind !== "olderSidecar") return begun;
        const { outcome } = begun;
        if (resumeOnly) return outcome;
        const token = ownToken(outcome) ?? 0n;
        const mayBeRunning = Boolean(ownId) && (outcome.kind !== "started" || outcome.attempt.resumed);
        return rejectAttempt(token, mayBeRunning, () => calls.release(at, { token, timeoutMs }));
      });
    },
    complete(address, options) {
      const given = options ?? {};
      const builder = connection.build();
      encodeComplete(builder, address, given);
      return connection.call(queues.complete, builder, given, "attempt");
    },
    get(address, options) {
      const given = options ?? {};
      const builder = connection.build();
      encodeGet(builder, address, given);
      return connection.call(given.waitMs ? queues.waitingGet : queues.get, builder, given);
    },
    renew(address, options) {
      const given = options ?? {};
      const builder = connection.build();
      encodeRenew(builder, address, given);
      return connection.call(queues.renew, builder, given, "attempt");
    },
    checkpoint(address, options) {
      const given = options ?? {};
      const builder = connection.build();
      encodeCheckpoint(builder, address, given);
      return connection.call(queues.checkpoint, builder, given, "attempt");
    },
    release(address, options) {
      const given = options ?? {};
      const builder = connection.build();
      encodeRelease(builder, address, given);
      return connection.call(queues.release, builder, given, "attempt");
    },
  };
  return calls;
}

/** Generates unique ids from 128 random bits per client and a counter. A UUID per call would be much slower. */
function openAttemptIds(): () => string {
  const own = randomBytes(16).toString("base64url");
  let made = 0;
  return () => `${own}-${++made}`;
}

function openQueues({ stream, send, sendWaiting }: Connection, batches: boolean) {
  const begin = new UnaryQueue(send, `${SERVICE}Begin`, (reader) => decodeCheckedBegin(readBeginResponse(reader)));
  const complete = new UnaryQueue(send, `${SERVICE}Complete`, (reader) => decodeComplete(readCompleteResponse(reader)));
  return {
    begin: batches
      ? new BatchQueue({ stream, member: SESSION.beginBatch, single: begin, decode: decodeBeginBatch })
      : begin,
    waitingBegin: new UnaryQueue(sendWaiting, `${SERVICE}Begin`, (reader) =>
      decodeCheckedBegin(readBeginResponse(reader)),
    ),
    complete: batches
      ? new BatchQueue({ stream, member: SESSION.completeBatch, single: complete, decode: decodeCompleteBatch })
      : complete,
    get: new UnaryQueue(send, `${SERVICE}Get`, (reader) => decodeGet(readGetResponse(reader))),
    waitingGet: new UnaryQueue(sendWaiting, `${SERVICE}Get`, (reader) => decodeGet(readGetResponse(reader))),
    renew: new UnaryQueue(send, `${SERVICE}Renew`, (reader) => decodeRenew(readRenewResponse(reader))),
    checkpoint: new UnaryQueue(send, `${SERVICE}Checkpoint`, (reader) =>
      decodeCheckpoint(readCheckpointResponse(reader)),
    ),
    release: new UnaryQueue(send, `${SERVICE}Release`, (reader) => decodeRelease(readReleaseResponse(reader))),
  };
}
