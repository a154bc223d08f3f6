/** `npm run test:kills` sets INBOX_DRILL_EVENTS=100000. ONCEWARD_SEED repeats the plan of a run, but not its timing. */

import { afterAll, it } from "vitest";
import { AOF_ALWAYS, RedisServer } from "../../support/redis-server.ts";
import { SEED } from "../../support/seeded.ts";
import { freshFolder, killAll } from "../../support/sidecar.ts";
import { hasTool } from "../../support/tools.ts";
import { Drill } from "./drill.ts";
import { CONCURRENCY, ROUND_STEPS } from "./operator.ts";

const EVENTS = Number(process.env.INBOX_DRILL_EVENTS ?? 1000);
const ROUNDS = Math.max(1, Math.round(EVENTS / 1000 / ROUND_STEPS));
const KILLS = ROUNDS * ROUND_STEPS;
const SHOWN_MAX = 20;

afterAll(killAll);

it.concurrent.for([
  { setup: "one embedded sidecar", sidecars: 1 },
  { setup: "two sidecars on Redis", sidecars: 2 },
])(
  "the inbox delivers every acknowledged event to every target, signed and in order, despite kills and changes: $setup",
  // The drill detects a stall itself.
  { timeout: 600_000 + EVENTS * 200 },
  async ({ setup, sidecars }, { expect, skip, onTestFinished }) => {
    skip(sidecars > 1 && !hasTool("redis-server"), "needs redis-server");
    const folder = freshFolder();
    const redis = sidecars > 1 ? await RedisServer.start({ args: AOF_ALWAYS }) : undefined;
    onTestFinished(async () => {
      await redis?.remove();
      folder.remove();
    });
    const drill = new Drill({
      ...{ seed: SEED, events: EVENTS, kills: KILLS, sidecars, folder: folder.path },
      store: redis?.url() ?? `embedded:${folder.path}/store`,
      onProgress: (line) => void process.stderr.write(`ONCEWARD_SEED=${SEED}, ${setup}: ${line}\n`),
    });
    await drill.run();

    for (const { name, delivered, violations, counts } of drill.targets) {
      const missing = [...drill.acknowledged.difference(delivered)];
      expect.soft(missing.slice(0, SHOWN_MAX), `events that ${name} never received`).toEqual([]);
      expect.soft(violations.slice(0, SHOWN_MAX)).toEqual([]);
      expect.soft(counts.failures, `failed requests at ${name}`).toBeGreaterThan(0);
      expect.soft(counts.repeats, `repeats at ${name}`).toBeLessThanOrEqual(KILLS * CONCURRENCY);
    }
    expect(drill.problems.slice(0, SHOWN_MAX)).toEqual([]);
    expect(drill.operator.counts).toEqual({ rotations: ROUNDS, moves: ROUNDS });
    expect(drill.resigned, "events that waited during a rotation").toBeGreaterThan(0);
    expect(drill.targets[1].counts.misdirected, "requests to an old URL").toBeGreaterThan(0);
    // Only deliveries that were claimed before a pause may arrive during it.
    expect(drill.operator.pausedRequestsMax).toBeLessThanOrEqual(sidecars * CONCURRENCY);
    expect({ acknowledged: drill.acknowledged.size, kills: drill.kills }).toEqual({
      acknowledged: EVENTS,
      kills: KILLS,
    });
  },
);
