import { describe, expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { durationMs } from "../../../src/base/units.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { recordKey } from "../../../src/store/redis/scripts/keys.ts";
import { address, beginCommand, DAY, HOUR, resultOf } from "../../support/commands.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { bodyOf, narrow, subjectOf } from "../../support/subject.ts";

const lab = redisLab();

/** More than two clocks on one machine can differ by, in µs. */
const CLOCK_TOLERANCE_US = 60_000_000;

describe("with the real clock of Redis instead of a test clock,", () => {
  it("tokens match the current time, and a lease lapses and is taken over", async () => {
    const store = await lab.open(main(await lab.server()));
    const subject = subjectOf(live(store));
    const first = await subject.start({ leaseMs: 100 });
    expect(Math.abs(Number(first.record.token) - systemClock.nowUs())).toBeLessThan(CLOCK_TOLERANCE_US);
    await expect.poll(() => subject.state(), SOON).toBe("unknown");
    const second = await subject.start();
    expect(second).toMatchObject({ takeover: true, record: { attempts: 2, maybeExecuted: true } });
    expect(second.record.token).toBeGreaterThan(first.record.token);
    expect((await subject.complete(first.record.token)).kind).toBe("fenced");
  });

  it("a backoff blocks retries until it expires", async () => {
    const store = await lab.open(main(await lab.server()));
    const afterFailure = async (retryAfterMs: number) => {
      const subject = subjectOf(live(store));
      await subject.fail((await subject.start()).record.token, { retryAfterMs });
      return async () => (await subject.begin({ attemptId: "next" })).kind;
    };
    await expect.poll(await afterFailure(50), SOON).toBe("started");
    const retry = await afterFailure(HOUR);
    expect(await retry()).toBe("backing_off");
  });

  it("a body expires before its record, and the record's key expires too", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const finished = async (tombstone: number) => {
      const subject = subjectOf(live(store));
      const retention = { result: 100, tombstone };
      await subject.finish((await subject.start()).record.token, { result: resultOf(3000), retention });
      return subject;
    };
    const kept = await finished(HOUR);
    await expect.poll(async () => bodyOf(narrow("found", await kept.get())), SOON).toBeUndefined();
    expect(await kept.state()).toBe("succeeded");
    const expiring = await finished(200);
    await expect.poll(expiring.state, SOON).toBe("absent");
    const client = lab.client(server);
    await expect.poll(() => client.exists(recordKey(locationOf(expiring.at))), SOON).toBe(0);
  });

  it.each([
    [{ tombstone: HOUR }, 2],
    [{ tombstone: 3 * DAY }, 3],
    [{ tombstone: 3 * DAY, compact: true }, 2],
  ])("a kept result postpones the expiry of its keys: %j", async (more, recordDays) => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const [subject, client, retention] = [subjectOf(live(store)), lab.client(server), { result: HOUR, ...more }];
    await subject.finish((await subject.start()).record.token, { result: resultOf(3000), retention });
    await store.keepResult(subject.at, durationMs(2 * DAY));
    const keys = [recordKey(locationOf(subject.at)), ...(await client.keys("{ow*}b*"))];
    const days = await Promise.all(keys.map(async (key) => Math.round((await client.pttl(key)) / DAY)));
    expect(days).toEqual([recordDays, 2]);
  });
});

describe("64 Begins of one address over four connections", () => {
  it("start one attempt", async () => {
    const server = await lab.server();
    const stores = await Promise.all(Array.from({ length: 4 }, () => lab.open(main(server))));
    for (let round = 0; round < 20; round++) {
      const at = address();
      const begins = Array.from({ length: 64 }, (_, n) => stores[n % 4]?.begin(at, beginCommand()));
      const kinds = (await Promise.all(begins)).map((outcome) => outcome?.kind);
      expect(kinds.filter((kind) => kind === "started")).toHaveLength(1);
      expect(kinds.filter((kind) => kind === "in_progress")).toHaveLength(63);
    }
  });
});
