import type { ClientRequest, IncomingMessage, InformationEvent, ServerResponse } from "node:http";
import { endToEnd, inPairs, type RawHeaders, without } from "./headers.ts";

/** Longest piece that is copied to be sent together with the headers, bytes: a second buffer costs more than that. */
const COPIED_BYTES_MAX = 16 * 1024;

const TRAILER: ReadonlySet<string> = new Set(["trailer"]);
/** What Node takes for a reason phrase. */
const REASON = /^[\t -~\x80-\xff]*$/;

/**
 * Starts to answer as the service did, at least with a status that there is. `Trailer` is left out where the caller
 * cannot get trailers, such as one of HTTP/1.0: Node throws otherwise.
 */
export function writeAnswerHead(
  response: ServerResponse,
  { statusCode = 0, statusMessage = "", headers, rawHeaders }: IncomingMessage,
  kept: RawHeaders = endToEnd(rawHeaders),
): void {
  const { method, httpVersionMinor } = response.req;
  const hasBody = method !== "HEAD" && statusCode !== 204 && statusCode !== 304;
  const mayTrail = hasBody && httpVersionMinor > 0 && headers["transfer-encoding"] !== undefined;
  const sent = mayTrail || headers.trailer === undefined ? [...kept] : without(kept, TRAILER);
  response.sendDate = false;
  const reason = REASON.test(statusMessage) ? statusMessage : "";
  response.writeHead(statusCode < 100 ? 502 : statusCode, reason, sent);
}

/** Forwards a 1xx response. Early releases of Node 24 lack `writeInformation`: there only 100 is forwarded. */
export function passInformational(
  response: ServerResponse & { writeInformation?(status: number, headers: string[]): void },
  { statusCode, rawHeaders }: InformationEvent,
): void {
  if (response.req.httpVersionMinor === 0 || response.headersSent || response.closed) return;
  if (response.writeInformation !== undefined) response.writeInformation(statusCode, rawHeaders);
  else if (statusCode === 100) response.writeContinue();
}

/** Sends the last piece of a body and its end as one write, with the headers where they have not been sent. */
export function endWith(to: ClientRequest | ServerResponse, piece: Buffer): void {
  if (piece.length <= COPIED_BYTES_MAX) to.end(piece.toString("latin1"), "latin1");
  else to.end(piece);
}

/**
 * Hands a body and its trailers on, piece by piece, at the pace of whoever takes them. Where that one has gone the body
 * is read to its end.
 */
export function passOn(
  from: IncomingMessage,
  to: ClientRequest | ServerResponse,
  onPiece?: (piece: Buffer) => void,
): void {
  let left = Number(from.headers["content-length"] ?? Number.POSITIVE_INFINITY);
  const goOn = () => void from.resume();
  from.on("data", (piece: Buffer) => {
    onPiece?.(piece);
    left -= piece.length;
    if (to.destroyed) return;
    if (left === 0) endWith(to, piece);
    else if (!to.write(piece)) {
      from.pause();
      to.once("drain", goOn);
    }
  });
  from.once("end", () => {
    if (to.writableEnded || to.destroyed) return;
    if (from.rawTrailers.length > 0) to.addTrailers(inPairs(from.rawTrailers));
    to.end();
  });
  // A body that breaks off is not one that ends.
  from.once("error", () => void to.destroy());
}
