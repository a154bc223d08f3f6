/** What the Go and TypeScript recipes do with keys, dead letters, transactions and a re-created topic. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { JAVA_MS_MAX } from "../../clients/java/java.ts";
import { trace } from "../../support/traced.ts";
import { type Consumer, eventually, type Program } from "../lab.ts";
import { applyAsReleased } from "../recipe-cases.ts";
import type { Broker } from "./broker.ts";
import { body, ids } from "./record-cases.ts";
import { order, type Setup, setUp } from "./setup.ts";

export function recipeCases(broker: () => Broker, topic: string, program: () => Promise<Program>): void {
  const operation = `${topic}/${topic}`;
  let setup: Setup;
  let consumer: Consumer;
  beforeAll(async () => {
    setup = await setUp(broker(), topic, await program());
    const timestamp = BigInt(Date.now());
    await applyAsReleased(setup.lab, operation, `${topic}/1/0/${timestamp}`, body("id-old"));
    await setup.lane("orders", 1).send({ value: body("id-old"), headers: { "Idempotency-Key": "old" }, timestamp });
    consumer = await setup.start();
  }, JAVA_MS_MAX);
  afterAll(() => setup?.stop());

  it("skips a duplicate, dead-letters what it cannot process, and continues a trace", async () => {
    const { lane, rows, deadLetter, collector } = setup;
    const { traceId, metadata } = trace();
    const [garbled, keyless] = [{ key: "k", value: "{not json" }, order("keyless", { "idempotency-key": "" })];
    const last = order("b", { traceparent: "é\n1" });
    const reused = order("other", { "idempotency-key": "a" });
    await lane("orders").send(order("a", metadata), order("a"), garbled, keyless, reused, order("flaky"), last);
    await lane("orders").drained();
    expect(await rows(/./)).toEqual(["a", "flaky", "b"]);
    expect(await deadLetter(garbled)).toMatchObject({ ...garbled, reason: expect.stringMatching(/^FAILED: /) });
    expect((await deadLetter(keyless)).reason).toMatch(/^BAD_MESSAGE: /);
    expect((await deadLetter(reused)).reason).toMatch(/^MISMATCH: /);
    await eventually(() => expect(collector.spans.map((span) => span.traceId)).toContain(traceId));
  });

  it("finds the producer's id in any case or as bytes, and the records of release 0.1.0", async () => {
    const { lane, rows } = setup;
    await lane("orders", 1).send({ value: body("id-0"), headers: { "Idempotency-Key": "id-0" } }, order("id-0"));
    await broker().sendBinaryKey(topic, 1, body("id-1"), Buffer.of(0xff, 1));
    await lane("orders", 1).send(order("id-1", { "idempotency-key": "ff01" }));
    await lane("orders", 1).drained();
    expect(await rows(/^id-/)).toEqual(ids("id", 2));
  });

  it("names a dead letter's first origin, and tells a null value from another", async () => {
    const { lane, deadLetter } = setup;
    const letter = await lane("orders", 2)
      .send({ value: "{2", headers: { "Idempotency-Key": "c" } })
      .then(() => deadLetter({ value: "{2" }));
    const { headers = {} } = letter;
    const expected = (code: string) => ({
      "Idempotency-Key": "c",
      "idempotency-key": "c",
      "onceward-reason": expect.stringMatching(`^${code}: `),
      "onceward-origin": JSON.stringify({ topic, partition: 2, offset: 0 }),
      "onceward-key": "c",
      "onceward-operation": operation,
    });
    expect(headers).toEqual(expected("FAILED"));
    await lane("orders", 2).send({ headers });
    expect((await deadLetter({})).headers).toEqual(expected("MISMATCH"));
    const binary = Buffer.of(0xfe, 1);
    await broker().sendBinaryKey(topic, 2, "{3", binary);
    const kept = { "idempotency-key": String(binary), "onceward-key": "fe01" };
    expect((await deadLetter({ value: "{3" })).headers).toMatchObject(kept);
  });

  it("leaves no lag after a producer's transaction", async () => {
    await broker().sendInTransaction(topic, { ...order("tx-0"), partition: 3 }, "commit");
    await broker().sendInTransaction(topic, { ...order("tx-1"), partition: 3 }, "abort");
    await setup.lane("orders", 3).drained();
    expect(await setup.rows(/^tx-/)).toEqual(["tx-0"]);
  });

  it("stops if its topic is re-created, and then skips nothing", async () => {
    const { lane, rows, gate, start } = setup;
    const running = await gate("before-2");
    await lane("orders", 4).send(...ids("before", 3).map((id) => order(id)));
    await running.reached();
    // A library that has prefetched a record stops fetching, and so does not notice the new topic before it commits.
    await lane("orders", 4).send(order("prefetched"));
    await broker().recreate(topic, 16);
    await lane("orders", 4).send(...ids("after", 5).map((id) => order(id)));
    await running.open();
    await eventually(() => expect(consumer.hasExited(), setup.output()).toBe(true));
    await start();
    await eventually(async () => expect(await rows(/^after/), setup.output()).toEqual(ids("after", 5)));
  });
}
