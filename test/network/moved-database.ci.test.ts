/** The database's name moves to another server as the manual says, under a sidecar that keeps running. */
import { afterAll, describe, expect, it } from "vitest";
import type { Onceward } from "../../clients/typescript/src/index.ts";
import { blockOf, page, run } from "../docs/followed.ts";
import { insertOf, SCRIPT } from "../outbox/lab.ts";
import { owned, server } from "../store/postgres/lab.ts";
import { toolPath } from "../support/database.ts";
import { PASSWORD, ROLE } from "../support/postgres-server.ts";
import { killAll } from "../support/sidecar.ts";
import { openLab, targetAt, WITHIN_A_MINUTE } from "./lab.ts";
import { HAS_NAMESPACES, NEEDS_NAMESPACES } from "./network.ts";

afterAll(killAll);

describe.runIf(HAS_NAMESPACES)(NEEDS_NAMESPACES, { timeout: 240_000 }, () => {
  it("the store and the relay leave a read-only server, so that two sidecars run a key once", async (context) => {
    const { network, startSidecar, startApplication } = await openLab(context);
    const [oldHost, newHost] = [await network.addHost(), await network.addHost()];
    const [firstPod, secondPod] = [await network.addHost(), await network.addHost()];
    const old = await server({ host: oldHost });
    const database = await old.newDatabase();
    await old.sql(SCRIPT, database);
    const next = owned(await old.baseBackup({ asReplica: true, host: newHost }));
    await next.resume();
    network.names.addresses.set("db.test", oldHost.address);

    const [charges, events]: [string[], string[]] = [[], []];
    const url = `postgres://${ROLE}:${PASSWORD}@db.test/${database}`;
    const environment = { ONCEWARD_STORE: url, ONCEWARD_DURABILITY: "none", SHOP_URL: url };
    const inbox = {
      topics: [{ name: "orders", namespace: "default", targets: ["shop"] }],
      targets: { shop: targetAt(firstPod.address, await startApplication(firstPod, events)) },
    };
    const charge = (client: Onceward, key: string) => {
      const once = () => client.once("charge", key, () => void charges.push(key)).then(() => "done", String);
      return expect.poll(once, WITHIN_A_MINUTE).toBe("done");
    };
    const outbox = { url: "env:SHOP_URL", topics: ["orders"] };
    const running = (await startSidecar(firstPod, environment, { ...inbox, outbox })).client;
    await charge(running, "before");
    await old.sql(insertOf("before"), database);
    await expect.poll(() => old.sql("SELECT FROM onceward_outbox", database), WITHIN_A_MINUTE).toEqual([]);

    const readOnly = blockOf(page("docs/reference/postgres.md"), "read-only").replace("psql", `'${toolPath("psql")}'`);
    await run("bash", ["-ec", readOnly], { PGHOST: old.folder, PGPORT: "5432", PGUSER: "admin", PGDATABASE: database });
    const behind = "SELECT (pg_current_wal_flush_lsn() - replay_lsn)::int AS bytes FROM pg_stat_replication";
    await expect.poll(() => old.sql(behind), WITHIN_A_MINUTE).toEqual([{ bytes: 0 }]);
    await next.promote();
    network.names.addresses.set("db.test", newHost.address);

    // It has no relay, so only the first sidecar can publish the next row.
    const started = (await startSidecar(secondPod, environment, inbox)).client;
    for (const key of ["before", "after"]) await Promise.all([charge(running, key), charge(started, key)]);
    await next.sql(insertOf("after"), database);
    await expect.poll(() => events, WITHIN_A_MINUTE).toEqual(["before", "after"]);
    expect(charges).toEqual(["before", "after"]);
  });
});
