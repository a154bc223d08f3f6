/** The sidecar, with its defaults, while it is frozen, another host vanishes, or a name moves or is silent. */
import { once } from "node:events";
import { request, type ServerResponse } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, describe, it } from "vitest";
import { PASSWORD, PostgresServer, ROLE } from "../support/postgres-server.ts";
import { killAll, spawnSidecar } from "../support/sidecar.ts";
import { openLab, targetAt, WITHIN_A_MINUTE } from "./lab.ts";
import { HAS_NAMESPACES, NEEDS_NAMESPACES } from "./network.ts";

afterAll(killAll);

/** Sends a guarded request whose body is its key, and returns the status. */
const payingAt = (socketPath: string) => async (key: string) => {
  const sent = request({ socketPath, method: "POST", headers: { "idempotency-key": key }, agent: false }).end(key);
  return (await once(sent, "response"))[0].resume().statusCode;
};

describe.runIf(HAS_NAMESPACES).concurrent(NEEDS_NAMESPACES, { timeout: 240_000 }, () => {
  it("steady deliveries and guarded requests follow a name once the old server ends keep-alive", async (context) => {
    const { expect } = context;
    const { network, startSidecar, startApplication, pathOf } = await openLab(context);
    const [host, first, second] = [await network.addHost(), await network.addHost(), await network.addHost()];
    const [before, after]: [string[], string[]] = [[], []];
    let connection = "keep-alive";
    const port = await startApplication(first, before, 0, (response) => response.writeHead(200, { connection }).end());
    await startApplication(second, after, port);
    network.names.addresses.set("shop.test", first.address);
    const socketPath = pathOf(host, "http.sock");
    const env = { ONCEWARD_HTTP_LISTEN: `unix:${socketPath}`, ONCEWARD_HTTP_UPSTREAM: `shop.test:${port}` };
    const inbox = {
      topics: [{ name: "orders", namespace: "default", targets: ["shop"] }],
      targets: { shop: targetAt("shop.test", port) },
    };
    const { client } = await startSidecar(host, env, { http_scope: "shared", http_retry_on: "none", ...inbox });
    const sent: string[] = [];
    const statuses = new Set<number>();
    /** Sends one event and one request, and returns which kinds have reached a server. */
    const sendTo = (ledger: string[]) => async () => {
      const [event, payment] = [`event-${sent.length}`, `payment-${sent.length}`];
      sent.push(event, payment);
      await client.enqueue("orders", event, event);
      statuses.add(await payingAt(socketPath)(payment));
      return new Set(ledger.map((body) => body.split("-")[0]));
    };
    const [steadily, both] = [{ ...WITHIN_A_MINUTE, interval: 200 }, new Set(["event", "payment"])];

    await expect.poll(sendTo(before), steadily).toEqual(both);
    network.names.addresses.set("shop.test", second.address);
    connection = "close";
    await expect.poll(sendTo(after), steadily).toEqual(both);

    await expect.poll(() => [...before, ...after].sort(), WITHIN_A_MINUTE).toEqual(sent.sort());
    expect([...statuses]).toEqual([200]);
  });

  it("a sidecar that was frozen past the timeout does not repeat deliveries that got a 200", async (context) => {
    const { expect } = context;
    const { network, startSidecar, startApplication } = await openLab(context);
    const [inbox, target] = [await network.addHost(), await network.addHost()];
    const ledger: string[] = [];
    const held: ServerResponse[] = [];
    const keys = ["a", "b", "c", "d", "e"];
    const holdFirst = (response: ServerResponse) => (held.length < keys.length ? held.push(response) : response.end());
    const shop = targetAt(target.address, await startApplication(target, ledger, 0, holdFirst));
    const file = { topics: [{ name: "orders", namespace: "default", targets: ["shop"] }], targets: { shop } };
    const { client, sidecar } = await startSidecar(inbox, {}, file);

    for (const key of keys) await client.enqueue("orders", key, key);
    await expect.poll(() => held.length, WITHIN_A_MINUTE).toBe(keys.length);
    sidecar.signal("SIGSTOP");
    await pause(1000);
    for (const response of held) response.end();
    await pause(31_000);
    sidecar.signal("SIGCONT");

    const waiting = async () => (await client.call("InboxService/ListQueues", {})).queues[0]?.waiting;
    await expect.poll(waiting, WITHIN_A_MINUTE).toBe("0");
    expect(ledger.sort()).toEqual(keys);
    expect(sidecar.stdout()).not.toMatch(/a delivery failed|breaker opened/);
  });

  it("the guard holds a payment whose upstream vanished before it acknowledged the request", async (context) => {
    const { expect } = context;
    const { network, startSidecar, startApplication, pathOf } = await openLab(context);
    const [guard, first, second] = [await network.addHost(), await network.addHost(), await network.addHost()];
    const ledger: string[] = [];
    const port = await startApplication(first, ledger);
    await startApplication(second, ledger, port);
    network.names.addresses.set("shop.test", first.address);
    guard.sh("echo 5 > /proc/sys/net/ipv4/tcp_retries2"); // TCP gives up after 13 s instead of 16 minutes
    const socketPath = pathOf(guard, "http.sock");
    const env = { ONCEWARD_HTTP_LISTEN: `unix:${socketPath}`, ONCEWARD_HTTP_UPSTREAM: `shop.test:${port}` };
    await startSidecar(guard, env, { http_scope: "shared", http_retry_on: "none" });
    const pay = payingAt(socketPath);

    first.drop("tcp flags & syn == 0");
    const lost = pay("first");
    await expect.poll(() => ledger, WITHIN_A_MINUTE).toEqual(["first"]);
    network.unplug(first);
    guard.sh("ip neigh flush all"); // as when the entry expires: the connection then fails with EHOSTUNREACH
    network.names.addresses.set("shop.test", second.address);

    expect(await pay("second")).toBe(200);
    expect(await lost).toBe(502);
    expect(await pay("first")).toBe(409);
    expect(ledger).toEqual(["first", "second"]);
  });

  it("a target whose name server is silent delays no other target", async (context) => {
    const { expect } = context;
    const { network, startSidecar, startApplication } = await openLab(context);
    const [inbox, target] = [await network.addHost(), await network.addHost()];
    const ledger: string[] = [];
    const port = await startApplication(target, ledger);
    network.names.addresses.set("healthy.test", target.address);
    const topics = ["silent", "healthy"].map((name) => ({ name, namespace: "default", targets: [name] }));
    const targets = { silent: targetAt("silent.test", port), healthy: targetAt("healthy.test", port) };
    const { client } = await startSidecar(inbox, {}, { topics, targets });

    for (const key of ["a", "b", "c", "d"]) await client.enqueue("silent", key, key);
    await expect.poll(() => network.names.asked, WITHIN_A_MINUTE).toContain("silent.test");
    await client.enqueue("healthy", "order-1", "order-1");
    await expect.poll(() => ledger, WITHIN_A_MINUTE).toEqual(["order-1"]);
  });

  it.for([
    ["redis://silent.test", "ONCEWARD_REDIS_CONNECT_TIMEOUT"],
    ["postgres://onceward@silent.test/onceward", "ONCEWARD_POSTGRES_TIMEOUT"],
  ] as const)("the error for %s says that the timeout includes DNS", async ([store, setting], context) => {
    const { network, serve } = await openLab(context);
    const sidecar = spawnSidecar({ ONCEWARD_STORE: store }, serve(await network.addHost()));
    context.onTestFinished(() => sidecar.signal("SIGKILL"));
    await context.expect.poll(sidecar.stdout, WITHIN_A_MINUTE).toMatch(new RegExp(`${setting}.*DNS`));
  });

  it("a PostgreSQL topic resumes after a sidecar has vanished in the middle of a statement", async (context) => {
    const { expect } = context;
    const { network, startSidecar, startApplication } = await openLab(context);
    const [database, first, second] = [await network.addHost(), await network.addHost(), await network.addHost()];
    const postgres = await PostgresServer.start({ settings: ["fsync = off"], host: database });
    context.onTestFinished(() => postgres.remove());
    const ledger: string[] = [];
    const port = await startApplication(database, ledger);
    const env = {
      ONCEWARD_STORE: `postgres://${ROLE}:${PASSWORD}@${database.address}/${await postgres.newDatabase()}`,
    };
    const file = {
      topics: [{ name: "orders", namespace: "default", targets: ["shop"] }],
      targets: { shop: targetAt(database.address, port) },
    };
    const { client: vanishing } = await startSidecar(first, env, file);
    const { client: surviving } = await startSidecar(second, env, file);
    const enqueue = (key: string) => surviving.enqueue("orders", key, key).then(() => "stored", String);
    await expect.poll(() => enqueue("before"), WITHIN_A_MINUTE).toBe("stored");
    const waiting = async () => (await surviving.call("InboxService/ListQueues", {})).queues[0]?.waiting;
    await expect.poll(waiting, WITHIN_A_MINUTE).toBe("0");

    first.drop("tcp dport 5432 meta length gt 1400 quota over 30000 bytes");
    const cut = vanishing.enqueue("orders", "cut", "cut".padEnd(60_000)).catch(() => {});
    const stuck = `SELECT FROM pg_stat_activity WHERE client_addr = '${first.address}' AND state = 'active'
      AND wait_event = 'ClientRead' AND backend_xid IS NOT NULL AND now() - state_change > '300 ms'`;
    await expect.poll(() => postgres.sql(stuck), WITHIN_A_MINUTE).toHaveLength(1);
    network.unplug(first);

    await expect.poll(() => enqueue("after"), WITHIN_A_MINUTE).toBe("stored");
    await expect.poll(waiting, WITHIN_A_MINUTE).toBe("0");
    await cut;
    expect(ledger).toEqual(["before", "after"]);
  });
});
