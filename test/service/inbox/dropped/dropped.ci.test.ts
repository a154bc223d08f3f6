/** Each way in which an acknowledged event can be dropped or repeated, on every store. */
import { afterAll, beforeAll, describe } from "vitest";
import { PostgresServer } from "../../../support/postgres-server.ts";
import { RedisServer } from "../../../support/redis-server.ts";
import { type OpenLab, openLab } from "../lab.ts";
import { deliveryCases } from "./delivery.cases.ts";
import { identityCases } from "./identity.cases.ts";
import { staleCases } from "./stale.cases.ts";
import { timeUnitCases } from "./time-unit.cases.ts";
import { warningCases } from "./warnings.cases.ts";

const SERVERS = { embedded: undefined, Redis: RedisServer, PostgreSQL: PostgresServer };

for (const [name, Server] of Object.entries(SERVERS)) {
  describe.for([false, true])(`${name} store, encryption and access control: %s`, (isSecured) => {
    let server: RedisServer | PostgresServer | undefined;
    let store: string | undefined;
    beforeAll(async () => {
      server = await Server?.start();
      store = server instanceof PostgresServer ? server.url(await server.newDatabase()) : server?.url();
    });
    afterAll(() => server?.remove());
    const open: OpenLab = (config) => openLab({ ...config, store, isSecured });
    for (const cases of [staleCases, identityCases, deliveryCases]) cases(open);
    if (isSecured) warningCases(open);
    else timeUnitCases(open);
  });
}
