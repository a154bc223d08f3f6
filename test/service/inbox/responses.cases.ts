import { expect, it } from "vitest";
import { allPages, keys, type OpenLab, ORDERS } from "./lab.ts";

export function responseCases(open: OpenLab): void {
  it("returns a failure's response body only from GetEvent, and groups and searches errors without it", async () => {
    const lab = await open();
    const { namespace } = lab;
    lab.respond = () => 422;
    lab.responseBody = ({ body }) => `private ${body.toString().repeat(3)}`;
    await Promise.all([lab.enqueue("x"), lab.enqueue("y")]);
    await lab.settle({ dead: 2 });
    const { targets } = await lab.call("GetEvent", { source: "orders", key: "x" });
    expect(targets[0]?.lastAttempts).toMatchObject([1, 2].map((number) => ({ number, response: "private xxx" })));
    const address = targets[0]?.record?.address;
    const client = lab.client();
    const others = await Promise.all([
      client.call("AdminService/GroupRecords", { namespace }),
      client.call("AdminService/ListRecords", { namespace }),
      client.call("AdminService/FindRecords", { namespace, key: "x" }),
      client.call("IdempotencyService/Get", { address }),
      client.call("IdempotencyService/Begin", { address }),
      lab.call("ListDeliveries", ORDERS),
    ]);
    for (const response of others) {
      expect(JSON.stringify(response)).toContain('"the target returned 422"');
      expect(JSON.stringify(response)).not.toContain("private");
    }
    expect(others[0].groups).toHaveLength(1);
    expect((await client.call("AdminService/ListRecords", { namespace, errorContains: "private" })).records).toEqual(
      [],
    );
  });

  it("audits a read of response bodies without the payload, once per operator while it is polled", async () => {
    const lab = await open();
    const [client, { namespace }] = [lab.client(), lab];
    lab.respond = () => 422;
    lab.responseBody = ({ body }) => (body.toString() === "quiet" ? "" : "private");
    await Promise.all([lab.enqueue("x"), lab.enqueue("quiet")]);
    await lab.settle({ dead: 2 });
    const read = (actor: string, more: object = {}) =>
      lab.call("GetEvent", { source: "orders", key: "x", withoutPayload: true, actor, ...more });
    for (const actor of ["a", "a", "b", "a"]) await read(actor);
    await read("c", { key: "quiet" });
    await read("a", { withoutPayload: false });
    const { entries } = await client.call("AdminService/ListAudit", { namespace });
    const rows = entries.map(({ action, operation, key, actor, details }) =>
      [action, operation, key, actor, details.content ?? "payload"].join(" "),
    );
    expect(rows.sort()).toEqual(["a payload", "a responses", "b responses"].map((row) => `read_event orders x ${row}`));
  });

  it("lists in pages the events that a target has received, and no others", async () => {
    const lab = await open({ topic: { targets: ["a", "b"] } });
    lab.respond = ({ target, body }) => (target === "b" || /e[23]/.test(body.toString()) ? 500 : 200);
    for (const key of keys(7)) await lab.enqueue(key, key === "e7" ? "s" : undefined);
    await lab.settle({ dead: 9 });
    await lab.call("Discard", { ...ORDERS, key: "e3" });
    const list = (more: object) => lab.call("ListDeliveries", { ...ORDERS, state: "DELIVERED", ...more });
    const keysOf = async (more: object) => (await list(more)).deliveries.map(({ key }) => key);
    const pages = await allPages((pageToken) => list({ pageSize: 2, pageToken }));
    const paged = pages.map(({ deliveries }) => deliveries.map(({ key }) => key));
    expect(paged).toEqual([["e1"], ["e4"], ["e5", "e6"], ["e7"]]);
    expect(pages[0]?.deliveries).toMatchObject([{ state: "DELIVERED", attempts: 1, deliveredAt: expect.any(String) }]);
    expect(await keysOf({ stream: "s" })).toEqual(["e7"]);
    expect(await keysOf({ key: "e4" })).toEqual(["e4"]);
    expect(await keysOf({ fromMs: Date.now() + 60_000 })).toEqual([]);
    expect(await keysOf({ target: "b" })).toEqual([]);
    await expect(lab.call("Discard", { ...ORDERS, state: "DELIVERED" })).rejects.toThrow(/state/);
  });
}
