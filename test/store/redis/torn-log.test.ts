import { globSync, readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { result } from "../../support/commands.ts";
import { streamOf } from "../../support/ordered.ts";
import { ACCEPTS_LAG, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, type RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

const lab = redisLab();

/** Truncates the last transaction as a kill can: it keeps the first `writes` writes and part of the next. */
function cutLog(server: RedisServer, writes: number): void {
  const [log = ""] = globSync(join(server.directory, "appendonlydir", "*.incr.aof"));
  const text = readFileSync(log, "latin1");
  let cutAt = text.lastIndexOf("MULTI");
  for (let n = 0; n <= writes; n++) cutAt = text.indexOf("\r\nSET\r\n", cutAt + 1);
  truncateSync(log, cutAt + "\r\nSET\r\n$1".length);
}

/** Opens a store. `tear` makes its Redis load half of the last transaction, which happens at the second restart. */
async function setUp() {
  const server = await lab.server({ args: AOF_ALWAYS });
  const store = await lab.open(main(server), ACCEPTS_LAG); // the test tears a write that was acknowledged
  const restart = async () => {
    await server.restart();
    await expect.poll(() => store.status().serving, SOON).toBe(true);
  };
  const tear = async (writes = 1) => {
    await server.kill();
    cutLog(server, writes);
    await restart();
    await subjectOf(live(store)).start(); // appended after the partial transaction
    await server.kill();
    await restart();
  };
  return { stream: streamOf(live(store), "strict_next"), tear };
}

describe("a Redis that restarts from an append-only file (AOF) with half a transaction in it", () => {
  it("replays the result of a partly written Complete, and the replay advances the stream", async () => {
    const { stream, tear } = await setUp();
    await stream.commit(1n);
    const second = stream.effect(2n);
    await second.finish((await second.start()).record.token);
    await tear(2); // the body and the record
    expect(await second.begin()).toMatchObject({ kind: "replay", record: { result: { body: result().body } } });
    expect(await stream.effect(3n).begin()).toMatchObject({ kind: "started" });
  });

  it("never has a finished record without its body", async () => {
    const { stream, tear } = await setUp();
    const first = stream.effect(1n);
    const { token } = (await first.start()).record;
    await first.finish(token);
    await tear();
    expect(await first.read()).toMatchObject({ state: "in_progress" });
    await first.finish(token);
    expect(await first.begin()).toMatchObject({ kind: "replay", record: { result: { body: result().body } } });
  });

  it("lets the event of a partly written Begin start again", async () => {
    const { stream, tear } = await setUp();
    await stream.commit(1n);
    await stream.effect(2n).start();
    await tear();
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "started" });
  });
});
