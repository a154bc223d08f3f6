import { Checks } from "../../clients/typescript/src/checks.ts";
import { decodeBegin, decodeComplete } from "../../clients/typescript/src/decode.ts";
import { encodeBegin, encodeComplete } from "../../clients/typescript/src/encode.ts";
import { ProtobufReader } from "../../clients/typescript/src/gen/protobuf-reader.ts";
import { type EncodedMessage, messageBytes, ProtobufWriter } from "../../clients/typescript/src/gen/protobuf-writer.ts";
import { readBeginResponse, readCompleteResponse } from "../../clients/typescript/src/gen/responses.ts";
import type { BeginOutcome, CompleteOutcome } from "../../clients/typescript/src/outcomes.ts";
import { joinItems } from "../../clients/typescript/src/session-messages.ts";
import { type Guard, guardWork } from "./guard.ts";
import { Http2Connection } from "./http2.ts";
import { expectAnswer, type Stopwatch, type Work } from "./loops.ts";
import {
  FINGERPRINT_ALGORITHM,
  LEASE_MS,
  RETENTION_MS,
  randomFingerprint,
  randomKey,
  randomResult,
} from "./payloads.ts";
import { type Calls, itemsOf, kindOf } from "./protocol.ts";

const SERVICE = "/onceward.v1.IdempotencyService/";

const sheet = { checks: new Checks(), writer: new ProtobufWriter() };

/** Calls a server over one connection, as cheaply as it can be done: it is the server that is measured. */
export function grpcWork(address: string, calls: Calls, isOrdered = false): Work {
  const connection = new Http2Connection(address);
  const kind = kindOf(calls);
  const items = itemsOf(calls);
  const work = <Request>(guard: Guard<Request>, next: (request: Request) => Request) =>
    guardWork(isOrdered ? ordered(guard, next) : guard, kind, items);
  if (items === 1) return work(unary(connection), nextInStream);
  return work(batches(connection, items), (all) => all.map(nextInStream));
}

/** Each request continues the streams of a finished one, so that it never waits for a reservation. */
function ordered<Request>(guard: Guard<Request>, next: (request: Request) => Request): Guard<Request> {
  const finished: Request[] = [];
  return {
    ...guard,
    newRequest: () => next(finished.pop() ?? guard.newRequest()),
    async firstCall(request, stopwatch) {
      await guard.firstCall(request, stopwatch);
      finished.push(request);
    },
  };
}

function nextInStream({ stream = randomKey(), sequence = 0n }: EffectRequest): EffectRequest {
  return { ...newRequest(), stream, sequence: sequence + 1n };
}

/** Duplicates of finished records, whichever `next` names. */
export function grpcReplays(address: string, next: () => EffectRequest): Work {
  const connection = new Http2Connection(address);
  return { step: (stopwatch) => begin(connection, stopwatch, next(), "replay") };
}

/** Unary calls whose results are kept for `retentionMs`. */
export function grpcGuard(address: string, retentionMs: number): Guard<EffectRequest> {
  return { ...unary(new Http2Connection(address)), newRequest: () => ({ ...newRequest(), retentionMs }) };
}

/** An effect. */
interface EffectRequest {
  readonly key: string;
  readonly digest: Uint8Array;
  readonly retentionMs?: number;
  readonly stream?: string;
  readonly sequence?: bigint;
}

const newRequest = (): EffectRequest => ({ key: randomKey(), digest: randomFingerprint() });
const newRequests = (items: number) => Array.from({ length: items }, newRequest);

function unary(connection: Http2Connection): Guard<EffectRequest> {
  return {
    newRequest,
    async firstCall(request, stopwatch) {
      const token = await begin(connection, stopwatch, request, "started");
      const answer = await stopwatch.time("Complete", () =>
        connection.call(`${SERVICE}Complete`, messageBytes(complete(request, token))),
      );
      expectAnswer("Complete", readComplete(new ProtobufReader(answer)).kind, "stored");
    },
    async duplicate(request, stopwatch) {
      await begin(connection, stopwatch, request, "replay");
    },
  };
}

/** Resolves with the fencing token; 0 when nothing was started. */
async function begin(
  connection: Http2Connection,
  stopwatch: Stopwatch,
  request: EffectRequest,
  wanted: BeginOutcome["kind"],
): Promise<bigint> {
  const answer = await stopwatch.time("Begin", () =>
    connection.call(`${SERVICE}Begin`, messageBytes(beginning(request))),
  );
  return tokenOf(readBegin(new ProtobufReader(answer)), wanted);
}

function batches(connection: Http2Connection, items: number): Guard<readonly EffectRequest[]> {
  return {
    newRequest: () => newRequests(items),
    async firstCall(all, stopwatch) {
      const tokens = await beginBatch(connection, stopwatch, all, "started");
      const message = joinItems(all.map((request, item) => complete(request, tokens[item] ?? 0n)));
      const call = () => connection.call(`${SERVICE}CompleteBatch`, message);
      const completed = answersIn(await stopwatch.time(`CompleteBatch(${items})`, call, items), readComplete);
      for (const item of all.keys()) expectAnswer("an item of CompleteBatch", completed[item]?.kind, "stored");
    },
    async duplicate(all, stopwatch) {
      await beginBatch(connection, stopwatch, all, "replay");
    },
  };
}

/** Resolves with the fencing token of each; 0 when nothing was started. */
async function beginBatch(
  connection: Http2Connection,
  stopwatch: Stopwatch,
  all: readonly EffectRequest[],
  wanted: BeginOutcome["kind"],
): Promise<readonly bigint[]> {
  const message = joinItems(all.map(beginning));
  const call = () => connection.call(`${SERVICE}BeginBatch`, message);
  const begun = answersIn(await stopwatch.time(`BeginBatch(${all.length})`, call, all.length), readBegin);
  return all.map((_, item) => tokenOf(begun[item], wanted));
}

function tokenOf(outcome: BeginOutcome | undefined, wanted: BeginOutcome["kind"]): bigint {
  expectAnswer("Begin", outcome?.kind, wanted);
  return outcome?.kind === "started" ? outcome.attempt.token : 0n;
}

function beginning({ key, digest, stream = "", sequence, retentionMs = RETENTION_MS }: EffectRequest): EncodedMessage {
  const options = {
    fingerprint: { digest, algorithm: FINGERPRINT_ALGORITHM },
    leaseMs: LEASE_MS,
    retentionMs,
    ...(sequence !== undefined && { ordering: { mode: "strictNext", sequence } as const }),
  };
  return written(() =>
    encodeBegin(sheet, { namespace: "default", operation: "charge", stream, key }, options, randomKey),
  );
}

function complete({ key, stream = "" }: EffectRequest, token: bigint): EncodedMessage {
  const options = { kind: "succeeded", token, result: { body: randomResult() } } as const;
  return written(() => encodeComplete(sheet, { namespace: "default", operation: "charge", stream, key }, options));
}

function written(encode: () => void): EncodedMessage {
  sheet.writer.begin();
  encode();
  const error = sheet.checks.error();
  if (error !== undefined) throw error;
  return sheet.writer.take();
}

function readBegin(reader: ProtobufReader): BeginOutcome {
  return decodeBegin(readBeginResponse(reader));
}

function readComplete(reader: ProtobufReader): CompleteOutcome {
  return decodeComplete(readCompleteResponse(reader));
}

/** Reads the outcomes in a batch's answer; an item that failed is undefined. */
function answersIn<Outcome extends BeginOutcome | CompleteOutcome>(
  answer: Buffer,
  decode: (reader: ProtobufReader) => Outcome,
): (Outcome | undefined)[] {
  const reader = new ProtobufReader(answer);
  const items: (Outcome | undefined)[] = [];
  while (reader.next() !== 0)
    items.push(reader.message(() => (reader.next() === 1 ? reader.message(decode) : undefined)));
  return items;
}
