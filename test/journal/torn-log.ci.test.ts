/** After a kill, Redis 7.0 can replay half a transaction: see `store/redis/torn-log.test.ts`. */
import { globSync, readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { journalRows } from "../support/journal-rows.ts";
import { ACCEPTS_LAG, live, main, redisLab, SOON } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { subjectOf } from "../support/subject.ts";

const lab = redisLab();

it.each([
  { cutIn: "SET", state: "in_progress", rows: 2 },
  { cutIn: "ZREM", state: "succeeded", rows: 1 },
])("has the row of a Complete whose log is torn in its $cutIn", async ({ cutIn, state, rows }) => {
  const server = await lab.server({ args: AOF_ALWAYS });
  const store = await lab.open(main(server), ACCEPTS_LAG); // the test tears a write that was acknowledged
  const restart = async () => {
    await server.restart();
    await expect.poll(() => store.status().serving, SOON).toBe(true);
  };
  const effect = subjectOf(live(store));
  const { token } = (await effect.start()).record;
  await effect.finish(token, { journal: true });
  await server.kill();
  const [log = ""] = globSync(join(server.directory, "appendonlydir", "*.incr.aof"));
  const text = readFileSync(log, "latin1");
  const command = `\r\n${cutIn}\r\n$`;
  truncateSync(log, text.indexOf(command, text.lastIndexOf("MULTI")) + command.length);
  await restart();
  await subjectOf(live(store)).start(); // appended after the partial transaction, which the next start then loads
  await server.kill();
  await restart();
  expect(await effect.read()).toMatchObject({ state });
  expect(await journalRows(store, effect.at.namespace)).toHaveLength(1);
  await effect.complete(token, { journal: true });
  expect(await journalRows(store, effect.at.namespace)).toHaveLength(rows);
});
