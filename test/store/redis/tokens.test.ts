import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { locationOf } from "../../../src/domain/address.ts";
import { recordKey } from "../../../src/store/redis/scripts/keys.ts";
import { DAY } from "../../support/commands.ts";
import { openRedis, type RedisHarness } from "../../support/redis-harness.ts";
import { subjectOf } from "../../support/subject.ts";

describe("a record whose token is higher than the shard's token counter and its clock", () => {
  let ahead: RedisHarness;
  let behind: RedisHarness;
  beforeAll(async () => {
    [ahead, behind] = await Promise.all([openRedis(1), openRedis(1)]);
  });
  afterAll(() => Promise.all([ahead.close(), behind.close()]));

  /** Copies only the record of a released attempt, so that neither the shard nor the sidecar knows its token. */
  async function copiedRecord() {
    await ahead.advance(DAY);
    const original = subjectOf(ahead);
    const { token } = (await original.start()).record;
    await original.release(token);
    const key = recordKey(locationOf(original.at));
    await behind.call("SET", key, (await ahead.call("GET", key)) as Buffer);
    return { subject: subjectOf(behind, original.at), token };
  }

  it("gives its next attempt a higher token, and rejects the earlier attempt's Complete", async () => {
    const { subject, token } = await copiedRecord();
    const { record } = await subject.start();
    expect(record.token).toBeGreaterThan(token);
    expect((await subject.complete(token)).kind).toBe("fenced");
    await subject.finish(record.token);
  });

  it("still rejects its attempt's Complete after a Forget, and the next token is higher", async () => {
    const { subject, token } = await copiedRecord();
    await subject.forget();
    expect((await subject.complete(token)).kind).toBe("fenced");
    expect((await subject.start()).record.token).toBeGreaterThan(token);
  });
});
