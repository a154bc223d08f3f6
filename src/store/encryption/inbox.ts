/**
 * Wraps an inbox so that events are encrypted. Each chunk of the body keeps its length. The request is one encrypted
 * text in place of the method, which also lists the chunks' headers in order. The body's digest is in the details.
 */
import { OncewardError } from "../../base/errors.ts";
import type { EncryptionKeys } from "../../config/encryption/key-file.ts";
import type { InboxSource } from "../../domain/inbox/entry.ts";
import { CHUNK_BYTES, chunkCount, type EventHead, type NewEvent } from "../../domain/inbox/event.ts";
import { isMismatch } from "../../domain/inbox/rules.ts";
import { typeFingerprint } from "../../domain/inbox/type-digest.ts";
import type { AddOutcome, InboxStore } from "../inbox-port.ts";
import { type Context, decrypt, decryptSplit, encrypt, encryptSplit, isKeyLost } from "./cipher.ts";

function contextOf(kind: Context[0], { namespace, source }: InboxSource, { eventId }: { eventId: string }): Context {
  return [kind, namespace, source, eventId];
}

export function encryptedInbox(inbox: InboxStore, keys: EncryptionKeys): InboxStore {
  const forLists = { ...keys, onMissing: undefined };
  const withHead = <T extends { readonly head: EventHead | undefined }>(
    source: InboxSource,
    item: T,
    using = keys,
  ): T => ({
    ...item,
    head: item.head && readableHead(using, source, item.head),
  });
  return {
    async add(source, event, options) {
      // The store cannot compare encrypted digests. A duplicate queues the stored event again, so compare first.
      const before = await inbox.head(source, event.eventId);
      const decided = before && compare(keys, source, before, event);
      if (decided !== undefined) return decided;
      const outcome = await inbox.add(source, keys.currentId ? encryptEvent(keys, source, event) : event, options);
      if (outcome.kind !== "duplicate") return outcome;
      const stored = (await inbox.head(source, event.eventId)) ?? before;
      if (stored !== undefined) return compare(keys, source, stored, event) ?? outcome;
      throw new OncewardError("STORE_UNAVAILABLE", "cannot compare the event with the stored one that has its id");
    },
    async step(queue, request) {
      const outcome = await inbox.step(queue, request);
      return { ...outcome, claims: outcome.claims.map((claim) => withHead(queue, claim)) };
    },
    async list(queue, set, selection) {
      const { items, next } = await inbox.list(queue, set, selection);
      return { items: items.map((item) => withHead(queue, item, forLists)), next };
    },
    async events(source, selection) {
      const { items, next } = await inbox.events(source, selection);
      return { items: items.map((head) => readableHead(forLists, source, head)), next };
    },
    head: async (source, eventId) => withHead(source, { head: await inbox.head(source, eventId) }).head,
    decrypt(source, { position }, stored) {
      const json = decrypt(keys, contextOf("event request", source, position), stored.method).toString();
      const [method, query, headers, chunkHeaders]: [string, string, string[], string[]] = JSON.parse(json);
      const decryptChunk = (index: number, ciphertext: Buffer): Buffer => {
        const header = Buffer.from(chunkHeaders[index] ?? "", "base64");
        return decryptSplit(keys, contextOf("event body", source, position), { header, ciphertext });
      };
      return { request: { method, query, headers }, decryptChunk };
    },
    chunk: (source, head, index) => inbox.chunk(source, head, index),
    replay: (source, eventId, options) => inbox.replay(source, eventId, options),
    setPaused: (queue, isPaused) => inbox.setPaused(queue, isPaused),
    erase: (source, eventId) => inbox.erase(source, eventId),
    sources: (namespace) => inbox.sources(namespace),
    trim: (namespace, retention) => inbox.trim(namespace, retention),
  };
}

function encryptEvent(keys: EncryptionKeys, source: InboxSource, event: NewEvent): NewEvent {
  const body = Buffer.allocUnsafe(event.body.length);
  const chunkHeaders = Array.from({ length: chunkCount(body.length) }, (_, index) => {
    const plain = event.body.subarray(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES);
    const { header, ciphertext } = encryptSplit(keys, contextOf("event body", source, event), plain);
    body.set(ciphertext, index * CHUNK_BYTES);
    return header.toString("base64");
  });
  const encryptText = (kind: Context[0], text: string): string =>
    encrypt(keys, contextOf(kind, source, event), Buffer.from(text)).toString("base64");
  const { method, query, headers } = event.request;
  const request = encryptText("event request", JSON.stringify([method, query, headers, chunkHeaders]));
  return {
    ...event,
    body,
    request: { method: request, query: "", headers: [] },
    // Types are not secret, and a delivery's fingerprint needs their digest even without the key.
    digest: typeFingerprint(event.digest) ? event.digest : "",
    details: { ...event.details, encryptedDigest: encryptText("event digest", event.digest) },
  };
}

/** @throws {OncewardError} KEY_MISSING or STORE_DAMAGED */
function digestOf(keys: EncryptionKeys, source: InboxSource, { details, digest, position }: EventHead): string {
  if (details.encryptedDigest === undefined) return digest;
  return decrypt(keys, contextOf("event digest", source, position), details.encryptedDigest).toString();
}

/** If the digest cannot be decrypted, the head is returned as it is stored, and `unreadable` has the error. */
function readableHead(keys: EncryptionKeys, source: InboxSource, head: EventHead): EventHead {
  const { encryptedDigest: _, ...details } = head.details;
  try {
    return { ...head, details, digest: digestOf(keys, source, head) };
  } catch (unreadable) {
    if (!(unreadable instanceof OncewardError)) throw unreadable;
    return { ...head, unreadable };
  }
}

/**
 * Compares an event with the stored one that has its id. Undefined if it is an ordinary duplicate.
 * @throws {OncewardError} if the stored digest is unreadable, because a guess could acknowledge a different event.
 */
function compare(keys: EncryptionKeys, source: InboxSource, head: EventHead, event: NewEvent): AddOutcome | undefined {
  const isGone = head.openEntries === 0 && isKeyLost(keys, head.details.encryptedDigest ?? "");
  if (isMismatch(isGone ? head : { digest: digestOf(keys, source, head) }, event)) return { kind: "mismatch" };
  // Like an erased event, it must not be queued again: nobody can deliver it.
  return isGone ? { kind: "duplicate" } : undefined;
}
