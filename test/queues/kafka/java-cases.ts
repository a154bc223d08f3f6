/** More cases for KafkaOnce and the Spring listeners. test_python.py has their Python counterparts. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it } from "vitest";
import { eventually } from "../lab.ts";
import { body, type Context, ids } from "./record-cases.ts";
import { order } from "./setup.ts";

/** The consumers that these cases need. */
export const JAVA_CONSUMERS = ["shared", "billing", "recreated", "failing"];

export function javaCases(context: Context): void {
  it("dead-letters a key that is reused for a value and for null, in either order", async () => {
    const { lane, rows, broker, topicOf } = context();
    const nothing = (id: string) => ({ key: `x${id}`, headers: { "idempotency-key": id } });
    await lane("shared").send(order("either-0"), nothing("either-0"), nothing("either-1"), order("either-1"));
    await lane("shared").drained();
    expect(await rows(/either/)).toEqual(["either-0", "null-xeither-1"]);
    const dead = (await broker.read(topicOf("dead"))).filter(({ headers }) =>
      /^MISMATCH/.test(`${headers?.["onceward-reason"]}`),
    );
    expect(dead.map(({ headers }) => headers?.["onceward-key"])).toEqual(expect.arrayContaining(ids("either", 2)));
  });

  it("reads idempotency-key in any case, and a binary one as hex", async () => {
    const { lane, rows, broker, topicOf } = context();
    const spelt = (id: string, headers: Record<string, string>) => ({ value: body(id), headers });
    await lane("shared").send(
      ...["Idempotency-Key", "IDEMPOTENCY-KEY", "idempotency-key"].map((name) => spelt("spelt-0", { [name]: "s" })),
      spelt("spelt-1", { "idempotency-key": "t", "Idempotency-Key": "s" }),
    );
    const binary = Buffer.alloc(16, 0xff);
    await broker.sendBinaryKey(topicOf("shared"), 0, body("spelt-2"), binary);
    await lane("shared").send(spelt("spelt-2", { "idempotency-key": binary.toString("hex") }));
    await lane("shared").drained();
    expect(await rows(/^spelt/)).toEqual(ids("spelt", 3));
    const dead = await broker.read(topicOf("dead"));
    expect(
      dead.filter(({ value, headers }) => value === body("spelt-2") && /^BAD/.test(`${headers?.["onceward-reason"]}`)),
    ).toEqual([]);
  });

  it("writes a dead letter that another group skips, and keeps its origin in a second copy", async () => {
    const { lane, rows, deadLetter, broker, topicOf } = context();
    const [topic, value] = [topicOf("shared"), body("refund")];
    await lane("shared").send({ value });
    const dead = await deadLetter({ value });
    const [, offset] = dead.headers?.["idempotency-key"]?.match(/^[\w.]+\/0\/(\d+)\/\d{13}$/) ?? [];
    expect(dead.headers).toEqual({
      "idempotency-key": expect.stringContaining(`${topic}/0/`),
      "onceward-reason": "FAILED: no such customer",
      "onceward-origin": `{"topic":"${topic}","partition":0,"offset":${offset}}`,
      "onceward-key": "refund",
      "onceward-operation": `${topicOf("billing")}/${topic}`,
    });
    await lane("shared").send(dead);
    await lane("shared").drained();
    expect(await rows(/^refund/)).toEqual(["refund"]);
    await eventually(async () => {
      const [, again] = (await broker.read(topicOf("dead"))).filter((record) => record.value === value);
      expect(again?.headers).toEqual({ ...dead.headers, "onceward-reason": expect.stringMatching(/^FAILED: /) });
    });
  });

  it("reads a topic that is re-created during an effect from its beginning", async () => {
    const { lane, rows, gate, broker, topicOf } = context();
    const last = await gate("former-9");
    await lane("recreated").send(...ids("former", 10).map((id) => ({ value: body(id) })));
    await last.reached();
    await broker.recreate(topicOf("recreated"));
    await lane("recreated").send(...ids("latter", 15).map((id) => ({ value: body(id) })));
    await last.open();
    await eventually(async () => expect((await rows(/^latter/)).sort()).toEqual(ids("latter", 15).sort()));
    await lane("recreated").drained();
  });

  it("retries a record while its schema registry fails, and dead-letters one with an unknown schema", async () => {
    const { lane, rows, deadLetter } = context();
    let failures = 2;
    const registry = createServer(({ url }, response) => {
      response.writeHead(url === "/unknown" ? 404 : failures-- > 0 ? 503 : 200).end();
    });
    await once(registry.listen(0, "127.0.0.1"), "listening");
    try {
      const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
      const unknown = { value: body("schema-1", { schema: `${url}/unknown` }) };
      await lane("held").send({ value: body("schema-0", { schema: url }) }, unknown);
      expect((await deadLetter(unknown)).reason).toMatch(/^BAD_MESSAGE: /);
      expect(await rows(/^schema/)).toEqual(["schema-0"]);
    } finally {
      registry.close();
    }
  });

  it("leaves no lag after a producer's transaction", async () => {
    const { lane, rows, broker, topicOf } = context();
    for (const id of ["marked", "fatal-marked"]) {
      await broker.sendInTransaction(topicOf("orders"), { ...order(id), partition: 15 }, "commit");
      await lane("orders", 15).drained();
    }
    expect(await rows(/marked/)).toEqual(["marked"]);
  });

  it("pauses after five unknown outcomes, and longer after the next one", async () => {
    const { lane, rows, output } = context();
    const start = performance.now();
    await lane("failing").send(...[...ids("poison-run", 6), "resumed", "poison-single", "last"].map((id) => order(id)));
    await lane("failing").drained();
    expect(performance.now() - start).toBeGreaterThan(3000);
    expect(output().match(/pausing for \d+ s after \d+/g)).toEqual([
      "pausing for 1 s after 5",
      "pausing for 2 s after 6",
    ]);
    expect(await rows(/^(resumed|last)$/)).toEqual(["resumed", "last"]);
  });
}

export function springCases(context: Context): void {
  it("dead-letters a key that is reused with another text", async () => {
    const { lane, rows, deadLetter } = context();
    const text = (value: string) => ({ value, headers: { ce_source: "/shop", ce_id: "1" } });
    await lane("text").send(text("text-é"), text("text-é"), text("text-e"));
    expect((await deadLetter(text("text-e"))).reason).toMatch(/^MISMATCH: /);
    expect(await rows(/^text/)).toEqual(["text-é"]);
  });

  it("dead-letters for a listener that has a key and only the property", async () => {
    const { lane, rows, deadLetter } = context();
    await lane("payload").send(...["payload-0", "payload-0", "poison-payload", "payload-1"].map((id) => order(id)));
    expect((await deadLetter(order("poison-payload"))).headers).toMatchObject({ "onceward-operation": "payload" });
    await lane("payload").drained();
    expect(await rows(/^payload/)).toEqual(ids("payload", 2));
  });
}

/** This stops the sidecar, so it cannot run beside other cases. */
export function javaOutageCase(context: Context): void {
  it("reports a success after an outage that outlasts the lease and Complete's timeout", async () => {
    const { lab, lane, rows, gate, logged, broker, topicOf, running } = context();
    await running("held");
    const effect = await gate("unreported");
    await lane("held").send(order("unreported"));
    await effect.reached();
    await lab.killSidecar();
    await effect.open();
    await logged("the effect has run, but its result was not stored");
    await lab.restartSidecar();
    await lane("held").send(order("unreported"));
    await lane("held").drained();
    expect(await rows(/^unreported/)).toHaveLength(1);
    expect((await broker.read(topicOf("dead"))).map(({ value }) => value)).not.toContain(order("unreported").value);
  });
}
