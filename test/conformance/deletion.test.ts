/** Looks for a result's body in the stored bytes. Responses would hide a body that outlives its retention. */
import { randomBytes, randomUUID } from "node:crypto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { StoredResult } from "../../src/domain/result.ts";
import { EVERY_KEY } from "../../src/store/embedded/keys.ts";
import { HOUR, LEASE, MINUTE, RETENTION, result } from "../support/commands.ts";
import { openEmbedded } from "../support/embedded-harness.ts";
import { manyAtOnce } from "../support/many-at-once.ts";
import { CLOCK_KEY, openRedis, SWEEP_AFTER_MS } from "../support/redis-harness.ts";
import { SOON } from "../support/redis-lab.ts";
import { narrow, resultOf, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

interface Searchable extends Harness {
  /** The number of stored values that contain the text. */
  count(text: string): Promise<number>;
}

async function embedded(): Promise<Searchable> {
  const harness = await openEmbedded({ sweepEveryMs: 10 });
  const count = async (text: string) => {
    const database = harness.database();
    const values = await database.readMany(await database.keys(EVERY_KEY, 1_000_000));
    return values.filter((value) => value?.includes(text)).length;
  };
  return { ...harness, count };
}

/** Redis expires keys by its own clock, so this skips the keys whose expiry time has passed on the test's clock. */
const COUNT_IN_REDIS = `
local now, count = redis.call('GET', '${CLOCK_KEY}') / 1000 + ${SWEEP_AFTER_MS}, 0
for _, key in ipairs(redis.call('KEYS', '*')) do
  local value, expiry = redis.call('MGET', key)[1], redis.call('PEXPIRETIME', key)
  if value and (expiry < 0 or expiry >= now) and string.find(value, ARGV[1], 1, true) then count = count + 1 end
end
return count`;

async function redis(): Promise<Searchable> {
  const harness = await openRedis(1);
  return { ...harness, count: async (text) => Number(await harness.call("EVAL", COUNT_IN_REDIS, "0", text)) };
}

async function redisInBatches(): Promise<Searchable> {
  const harness = await redis();
  return { ...harness, store: manyAtOnce(harness.store) };
}

type Subject = ReturnType<typeof subjectOf>;
type Finish = (subject: Subject, result: StoredResult, harness: Harness) => Promise<unknown>;

const TOMBSTONE = 3 * HOUR;
/** With these settings a record expires together with its result, unless the caller asks for less. */
const RESULT_AS_LONG_AS_RECORD = { result: TOMBSTONE, tombstone: TOMBSTONE };
const SHORT_RESULT = { result: HOUR, tombstone: TOMBSTONE };

const completing =
  (begin: Parameters<Subject["start"]>[0], complete: Parameters<Subject["finish"]>[1]): Finish =>
  async (subject, result) =>
    subject.finish((await subject.start(begin)).record.token, { ...complete, result });

const resolving =
  (begin: Parameters<Subject["start"]>[0], retention: typeof RESULT_AS_LONG_AS_RECORD): Finish =>
  async (subject, result, harness) => {
    await subject.start(begin);
    await harness.advance(LEASE);
    narrow("resolved", await subject.resolve({ resolution: "succeeded", result, retention }));
  };

/** Every way to store a result for one hour and its tombstone for three. */
const WAYS: Readonly<Record<string, Finish>> = {
  "Complete with the namespace's retention": completing({}, { retention: SHORT_RESULT }),
  "Complete of a failure": completing({}, { kind: "failed", retention: SHORT_RESULT }),
  "Complete with a shorter retention": completing({}, { retentionMs: HOUR, retention: RESULT_AS_LONG_AS_RECORD }),
  "Complete after a Begin with a shorter retention": completing(
    { retentionMs: HOUR },
    { retention: RESULT_AS_LONG_AS_RECORD },
  ),
  "Complete of a lost record": async (subject, result, harness) => {
    const { record } = await subject.start();
    await harness.lose(subject.at);
    await harness.noticeLoss(0);
    expect(await subject.finish(record.token, { result, retention: SHORT_RESULT })).toMatchObject({ restored: true });
  },
  "Resolve with the namespace's retention": resolving({}, SHORT_RESULT),
  "Resolve after a Begin with a shorter retention": resolving({ retentionMs: HOUR }, RESULT_AS_LONG_AS_RECORD),
};

/** The embedded store may delete a record up to a minute late. */
const MARGIN = 2 * MINUTE;

describe.each(Object.entries({ embedded, redis, redisInBatches }))("a result's body in the store %s", (_name, open) => {
  let harness: Searchable;
  beforeAll(async () => {
    harness = await open();
  });
  afterAll(() => harness.close());

  /** Stores a result, checks that its body is replayed for `retentionMs`, and waits until the body is deleted. */
  async function expectDeleted(finish: Finish, size: number, retentionMs: number): Promise<Subject> {
    const [subject, marker] = [subjectOf(harness), randomUUID()];
    // A random body is not compressed, so the marker can be found in the store.
    const body = Buffer.concat([Buffer.from(marker), randomBytes(size - marker.length)]);
    await finish(subject, result({ body }), harness);
    await harness.advance(retentionMs - 1);
    expect(narrow("replay", await subject.begin()).record.result?.body).toEqual(body);
    expect(await harness.count(marker)).toBe(1);
    await harness.advance(MARGIN);
    await expect.poll(() => harness.count(marker), SOON).toBe(0);
    return subject;
  }

  describe.each([36, 1024, 1025])("with %i bytes", (size) => {
    it.each(Object.entries(WAYS))("is deleted before its record expires: %s", async (_way, finish) => {
      const subject = await expectDeleted(finish, size, HOUR);
      expect(resultOf(narrow("replay", await subject.begin()))).toMatchObject({ body: undefined, bodySize: size });
    });

    // Also checks that such a body is stored inside the record, without a digest, exactly if it has at most 1024 bytes.
    it.each([
      ["Complete", completing({}, { retention: RESULT_AS_LONG_AS_RECORD })],
      [
        "Complete after a Begin with a longer retention",
        completing({ retentionMs: TOMBSTONE }, { retention: SHORT_RESULT }),
      ],
      ["Resolve", resolving({}, RESULT_AS_LONG_AS_RECORD)],
    ])("that is retained as long as its record is deleted together with the record: %s", async (_way, finish) => {
      const inspect: Finish = async (subject, ...rest) => {
        await finish(subject, ...rest);
        const { result } = narrow("replay", await subject.begin()).record;
        expect(result?.bodySha256 === undefined).toBe(size <= 1024);
      };
      await expectDeleted(inspect, size, TOMBSTONE);
    });
  });

  it("is deleted by Forget", async () => {
    const [subject, marker] = [subjectOf(harness), randomUUID()];
    await completing({}, { retention: RETENTION })(subject, result({ body: Buffer.from(marker) }), harness);
    await subject.forget();
    expect(await harness.count(marker)).toBe(0);
  });
});
