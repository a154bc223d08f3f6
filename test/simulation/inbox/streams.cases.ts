import { it } from "vitest";
import { PostgresServer } from "../../support/postgres-server.ts";
import { MAIN } from "../../support/program.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { SEED } from "../../support/seeded.ts";
import { type Round, runRound } from "./streams.ts";

const SERVERS = { embedded: undefined, Redis: RedisServer, PostgreSQL: PostgresServer };

export function drainCases(size: Pick<Round, "streams" | "kills">): void {
  it.concurrent.for([
    ["embedded", "one sidecar", [MAIN]],
    ["PostgreSQL", "two sidecars", [MAIN, MAIN]],
    ["Redis", "two sidecars", [MAIN, MAIN]],
  ] as const)(
    `every event is accounted for and every stream drains after crashes on the %s store, with %s (seed ${SEED})`,
    { timeout: 900_000 },
    async ([name, , programs], context) => {
      const server = await SERVERS[name]?.start();
      context.onTestFinished(() => server?.remove());
      const store = server instanceof PostgresServer ? server.url(await server.newDatabase()) : server?.url();
      const faults = await runRound(context, { ...size, seed: SEED, store, programs });
      context.expect(faults).toEqual([]);
    },
  );
}
