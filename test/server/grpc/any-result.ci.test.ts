import { createHash } from "node:crypto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { CompleteRequest } from "../../../src/api/gen/onceward/v1/CompleteRequest.ts";
import type { CompleteResponse__Output } from "../../../src/api/gen/onceward/v1/CompleteResponse.ts";
import type { Client } from "../../support/grpc.ts";
import { openSession } from "../../support/session.ts";
import { sidecars } from "../../support/traced.ts";
import { beginner, fresh } from "../../support/wire.ts";

/** The effect has already run when Complete is called, so the completion is stored whatever its result contains. */
const KIB = 1024;
const DAY = 86_400_000;
/** A lone surrogate, which is invalid UTF-8 on the wire. */
const LONE_SURROGATE = "🎉".slice(0, 1);
const REPLACED = "\ufffd\ufffd\ufffd";

type Complete = (client: Client, request: CompleteRequest) => Promise<CompleteResponse__Output | null | undefined>;
const WAYS: Readonly<Record<string, Complete>> = {
  "a call": (client, request) => client.complete(request),
  "a batch": async (client, request) => (await client.completeBatch({ items: [request] })).items[0]?.response,
  "a session": async (client, complete) => {
    const session = openSession(client);
    const { complete: answer } = await session.call({ complete });
    await session.halfClose();
    return answer;
  },
};

describe.each(["embedded", "redis"] as const)("on the %s store", (kind) => {
  const { start, close } = sidecars();
  let client: Client;
  beforeAll(async () => {
    client = (await start({}, kind)).client;
  });
  afterAll(close);

  describe.each(Object.entries(WAYS))("a Complete sent in %s", (_way, complete) => {
    const completed = async (request: CompleteRequest) => {
      const { at, token } = await beginner({ client })();
      const answer = await complete(client, { address: at, fencingToken: token, kind: "SUCCEEDED", ...request });
      const { record } = await client.get({ address: at });
      const { outcome, record: replayed } = await client.begin({ address: at });
      expect([outcome, replayed]).toEqual(["REPLAY", record]);
      return { answer, record };
    };

    it("is stored without its oversized result fields, which are listed in `omitted`", async () => {
      const long = "x".repeat(9 * KIB);
      const result = { body: Buffer.from("paid"), metadata: { trace: long }, reference: "s3://b", contentType: long };
      const { answer, record } = await completed({ result });
      expect(answer).toMatchObject({ outcome: "STORED", resultOmitted: false });
      expect(answer?.record?.result).toMatchObject({ omitted: ["metadata", "content_type"], reference: "" });
      expect(record?.result).toMatchObject({ body: result.body, metadata: {}, reference: "s3://b", contentType: "" });
      expect(record).toMatchObject({ resultOmitted: false, result: { omitted: ["metadata", "content_type"] } });
    });

    it("is stored even if every result field is oversized", async () => {
      const long = "订".repeat(3 * KIB);
      const result = { body: Buffer.alloc(300 * KIB), metadata: { [long]: "" }, reference: long, contentType: long };
      const { answer, record } = await completed({ result });
      const omitted = ["body", "metadata", "reference", "content_type"];
      expect(answer).toMatchObject({ outcome: "STORED", resultOmitted: true, record: { result: { omitted } } });
      expect(record).toMatchObject({ resultOmitted: true, result: { omitted, bodySize: String(300 * KIB) } });
    });

    it("stores the size and digest that the caller gives in place of a body", async () => {
      const bodySha256 = createHash("sha256").update("elsewhere").digest();
      const { answer, record } = await completed({ result: { bodySize: 9, bodySha256 } });
      expect(answer).toMatchObject({ outcome: "STORED", resultOmitted: true, record: { result: null } });
      expect(record).toMatchObject({ resultOmitted: true, result: { omitted: ["body"], bodySize: "9", bodySha256 } });
    });

    it("caps the size at 2^32 - 1 and drops an invalid digest, if they are given in place of a body", async () => {
      const { record } = await completed({ result: { bodySize: 2 ** 40, bodySha256: Buffer.from("no digest") } });
      const result = { omitted: ["body"], bodySize: String(2 ** 32 - 1), bodySha256: Buffer.alloc(0) };
      expect(record).toMatchObject({ resultOmitted: true, result });
    });

    it("is stored with replacement characters for invalid UTF-8", async () => {
      const result = {
        metadata: { [`a${LONE_SURROGATE}`]: `b${LONE_SURROGATE}` },
        reference: LONE_SURROGATE,
        contentType: LONE_SURROGATE,
      };
      const { answer, record } = await completed({ kind: "FAILED", result, error: `declined ${LONE_SURROGATE}` });
      expect(answer).toMatchObject({ outcome: "STORED", record: { lastError: `declined ${REPLACED}` } });
      expect(record?.result).toMatchObject({
        ...{ metadata: { [`a${REPLACED}`]: `b${REPLACED}` }, reference: REPLACED, contentType: REPLACED },
      });
    });

    it.each([
      [1, 1000],
      ["18446744073709551615", 90 * DAY],
    ])("has its retention of %s ms clamped to the allowed range", async (retentionMs, kept) => {
      const { record } = await completed({ retentionMs });
      const lasted = Number(record?.expiresAt?.seconds) - Number(record?.finishedAt?.seconds);
      expect(lasted).toBe(Math.max(kept, 7 * DAY) / 1000);
    });

    it("of kind RETRYABLE has its retry delay capped at 30 days", async () => {
      const { at, token } = await beginner({ client })();
      const request = { address: at, fencingToken: token, kind: "RETRYABLE", retryAfterMs: 99 * DAY } as const;
      const answer = await complete(client, { ...request, error: LONE_SURROGATE });
      expect(answer).toMatchObject({ outcome: "STORED", retryAfterMs: String(30 * DAY) });
    });

    it("is rejected if its address is invalid UTF-8", async () => {
      const request = {
        address: fresh({ key: LONE_SURROGATE }),
        fencingToken: 1,
        kind: "SUCCEEDED",
        error: LONE_SURROGATE,
      } as const;
      expect(await complete(client, request).catch(() => undefined)).toBeUndefined();
    });
  });
});
