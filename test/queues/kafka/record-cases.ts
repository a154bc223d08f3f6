/** What an adapter does with single records. The cases run concurrently, each in a partition or topic of its own. */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { MAIN } from "../../support/program.ts";
import { spawnSidecar } from "../../support/sidecar.ts";
import { CALLER_SPAN, trace } from "../../support/traced.ts";
import { eventually } from "../lab.ts";
import type { Broker } from "./broker.ts";
import { LEASE_MS, order, type Setup } from "./setup.ts";

export type Context = () => Setup & { readonly broker: Broker };

const MIB = 1024 * 1024;

export const ids = (prefix: string, count: number) => Array.from({ length: count }, (_, n) => `${prefix}-${n}`);
export const body = (id: string, more = {}) => JSON.stringify({ id, ...more });

export function keyCases(context: Context): void {
  it("applies records that share a record key, and applies them in a second group too", async () => {
    const { lane, rows } = context();
    await lane("plain").send(...ids("first", 10).map((id) => ({ key: "customer-1", value: body(id) })));
    await lane("plain").drained();
    expect(await rows(/^first/)).toEqual(ids("first", 10));
    await eventually(async () => expect(await rows(/^audit-first/)).toEqual(ids("audit-first", 10)));
  });

  it("skips duplicates by idempotency-key, by CloudEvents ID and by an overlong key", async () => {
    const { lane, rows } = context();
    const event = (id: string, source: string) => ({ value: body(id), headers: { ce_source: source, ce_id: "7" } });
    const long = (id: string) => order(id, { "idempotency-key": "é".repeat(300) + id });
    const records = [order("key-0"), event("key-1", "/a"), event("key-2", "/b"), long("key-3"), long("key-4")];
    await lane("orders", 0).send(...records, ...records);
    await lane("orders", 0).drained();
    expect(await rows(/^key-/)).toEqual(ids("key", 5));
  });

  it("uses a key function, and dead-letters a missing or reused key through a function", async () => {
    const { lane, rows, logged, output, broker, topicOf } = context();
    const values = [body("keyed-0"), body("keyed-0"), "{}", body("keyed-0", { version: 2 }), body("keyed-1")];
    await lane("keyed").send(...values.map((value) => ({ value })));
    await lane("keyed").drained();
    expect(await rows(/^keyed/)).toEqual(ids("keyed", 2));
    await logged("function got BAD_MESSAGE: ");
    await logged("function got MISMATCH: ");
    // A body over 1 MiB is hashed by the consumer. A duplicate is still skipped, and any change is still a mismatch.
    for (const [index, bytes] of [MIB, MIB + 1].entries()) {
      const id = `large-${index}`;
      const length = bytes - body(id, { padding: "" }).length;
      const padded = (padding: string) => body(id, { padding: padding.padEnd(length, "x") });
      const changed = [0, length >> 1, length - 1].map((at) => padded(`${"x".repeat(at)}y`));
      for (const value of [padded(""), padded(""), ...changed])
        await broker.send(topicOf("keyed"), [{ value }], "gzip");
    }
    await lane("keyed").drained();
    expect(await rows(/^large/)).toEqual(ids("large", 2));
    // A rebalance may repeat a dead letter.
    const offsets = () => [...new Set(output().match(/\d+(?=: function got MISMATCH: )/g))].map(Number);
    await eventually(() => expect(offsets()).toEqual([3, 7, 8, 9, 12, 13, 14]));
  });

  it("dead-letters a key that is reused with another body", async () => {
    const { lane, rows, deadLetter } = context();
    const reused = order("reused-1", { "idempotency-key": "reused-0" });
    await lane("orders", 10).send(order("reused-0"), reused);
    expect((await deadLetter(reused)).reason).toMatch(/^MISMATCH: /);
    expect(await rows(/^reused/)).toEqual(["reused-0"]);
  });

  it("passes a null value to the handler", async () => {
    const { lane, rows } = context();
    await lane("orders", 1).send({ key: "deleted" });
    await lane("orders", 1).drained();
    expect(await rows(/^null/)).toEqual(["null-deleted"]);
  });

  it("continues the record's trace, and ignores an invalid one", async () => {
    const { lane, rows, collector } = context();
    const { traceId, metadata } = trace();
    await lane("orders", 2).send(order("traced-0", metadata), order("traced-1", { traceparent: "é\n1" }));
    await lane("orders", 2).drained();
    expect(await rows(/^traced/)).toEqual(ids("traced", 2));
    await eventually(() => {
      const calls = collector.spans.filter((span) => span.traceId === traceId && span.parentId === CALLER_SPAN);
      expect(new Set(calls.map(({ name }) => name.split("/").at(-1)))).toEqual(new Set(["Begin", "Complete"]));
    });
  });
}

export function retryCases(context: Context): void {
  it("retries after an exception before it starts the next record", async () => {
    const { lane, rows } = context();
    await lane("orders", 3).send(order("flaky"), order("flaky-next"));
    await lane("orders", 3).drained();
    expect(await rows(/^flaky/)).toEqual(["flaky", "flaky-next"]);
  });

  it("commits nothing past an effect that outlasts max.poll.interval.ms and the lease", async () => {
    const { lane, rows, gate } = context();
    const slow = await gate("slow-1");
    await lane("orders", 4).send(...ids("slow", 3).map((id) => order(id)));
    await slow.reached();
    await sleep(LEASE_MS + 1000);
    expect(await lane("orders", 4).lag()).toBeGreaterThanOrEqual(2);
    await slow.open();
    await lane("orders", 4).drained();
    expect(await rows(/^slow/)).toEqual(ids("slow", 3));
  });

  it("does not apply the records of an aborted transaction", async () => {
    const { lane, rows, broker, topicOf } = context();
    await broker.sendInTransaction(topicOf("orders"), { ...order("aborted-0"), partition: 14 }, "abort");
    await lane("orders", 14).send(order("aborted-1"));
    await lane("orders", 14).drained();
    expect(await rows(/^aborted/)).toEqual(["aborted-1"]);
  });

  it("works through a backlog larger than its buffer behind a record that fails", async () => {
    const { lane, rows } = context();
    const padded = ids("backlog", 40).map((id) => ({ value: body(id, { padding: "x".repeat(80_000) }) }));
    await lane("orders", 5).send(order("poison-backlog"));
    for (const record of padded) await lane("orders", 5).send(record);
    await lane("orders", 5).drained();
    expect(await rows(/^backlog/)).toEqual(ids("backlog", 40));
  });
}

export function deadLetterCases(context: Context): void {
  it("dead-letters a poison record with its key, body, headers and reason, and continues", async () => {
    const { lane, rows, deadLetter } = context();
    const poison = { key: "customer-2", value: ' {"id": "poison-é"} ', headers: { tenant: "acme" } };
    await lane("orders", 6).send(poison, order("after-poison"));
    const dead = await deadLetter(poison);
    expect(dead).toMatchObject(poison);
    expect(dead.headers?.["idempotency-key"]).toMatch(/^\w+\/6\/\d\/\d{13}$/);
    expect(dead.reason).toMatch(/^UNRESOLVED: .*bad row poison-/s);
    await lane("orders", 6).drained();
    expect(await rows(/^after-poison/)).toHaveLength(1);
  });

  it.each([
    { name: "a permanent failure", partition: 7, record: order("fatal"), reason: /^FAILED: .*no such customer/ },
    { name: "an undecodable body", partition: 8, record: { value: "{not json" }, reason: /^BAD_MESSAGE: / },
    { name: "an empty key", partition: 9, record: order("bad", { "idempotency-key": "" }), reason: /^BAD_MESSAGE: / },
  ])("dead-letters $name, and continues", async ({ partition, record, reason }) => {
    const { lane, rows, deadLetter, topicOf } = context();
    await lane("orders", partition).send(order(`around${partition}-0`), record, order(`around${partition}-1`));
    const dead = await deadLetter(record);
    expect(dead.reason).toMatch(reason);
    expect(dead.headers?.["onceward-operation"]).toBe(`${topicOf("orders")}/${topicOf("orders")}`);
    await lane("orders", partition).drained();
    expect(await rows(new RegExp(`^around${partition}|^fatal|^bad`))).toEqual(ids(`around${partition}`, 2));
  });

  it("keeps the producer's key headers in a dead letter, and replaces a forwarded origin", async () => {
    const { lane, deadLetter, broker, topicOf } = context();
    const [topic, binary] = [topicOf("orders"), Buffer.alloc(16, 0xfe)];
    const forwarded = { "onceward-origin": '{"topic":"upstream","partition":3,"offset":9}', "onceward-key": "old" };
    const spelt = { value: body("fatal-spelt"), headers: { "Idempotency-Key": "F", ...forwarded } };
    const long = order("fatal-long", { "idempotency-key": "x".repeat(600) });
    await lane("orders", 6).send(spelt, long);
    await broker.sendBinaryKey(topic, 6, body("fatal-binary"), binary);
    expect((await deadLetter(spelt)).headers).toEqual({
      "Idempotency-Key": "F",
      "idempotency-key": "F",
      "onceward-reason": "FAILED: no such customer",
      "onceward-origin": expect.stringMatching(`^{"topic":"${topic}","partition":6,"offset":\\d}$`),
      "onceward-key": "F",
      "onceward-operation": `${topic}/${topic}`,
    });
    expect((await deadLetter(long)).headers).toMatchObject({ ...long.headers });
    expect((await deadLetter({ value: body("fatal-binary") })).headers).toMatchObject({
      "idempotency-key": String(binary),
      "onceward-key": binary.toString("hex"),
    });
  });

  it("dead-letters an exception under HOLD, and applies the dead letter after onceward resolve", async () => {
    const { lab, lane, rows, deadLetter, topicOf } = context();
    await lane("held").send({ value: body("recovered") });
    const dead = await deadLetter({ value: body("recovered") });
    expect(dead.reason).toMatch(/^UNKNOWN: .*try again/s);
    await sleep(LEASE_MS);
    expect(await rows(/^recovered/)).toEqual([]);
    const address = ["-o", `${topicOf("held")}/${topicOf("held")}`, dead.headers?.["idempotency-key"] ?? ""];
    await eventually(async () => {
      const command = [process.execPath, MAIN, "resolve", "--retry", "--reason", "checked", ...address] as const;
      const resolve = spawnSidecar({ ONCEWARD_ADDRESS: lab.address }, command);
      expect((await resolve.exited).code, resolve.stdout() + resolve.stderr()).toBe(0);
    });
    await lane("held").send(dead, dead);
    await lane("held").drained();
    expect(await rows(/^recovered/)).toEqual(["recovered"]);
  });

  it("commits nothing until the copy succeeds", async () => {
    const { lane, rows, deadLetter, logged, broker, topicOf } = context();
    await lane("uncopied").send(order("fatal-uncopied"), order("uncopied"));
    await logged("NOT_DEAD_LETTERED");
    expect([await lane("uncopied").lag(), await rows(/^uncopied/)]).toEqual([2, []]);
    await broker.create([topicOf("missing")]);
    expect((await deadLetter(order("fatal-uncopied"), "missing")).reason).toMatch(/^FAILED: /);
    await lane("uncopied").drained();
    expect(await rows(/^uncopied/)).toHaveLength(1);
  });
}

export function stopCases(context: Context): void {
  it("stops before a record that it cannot process if told to", async () => {
    const { lane, rows, logged } = context();
    await lane("stopping").send(order("stop-0"), order("fatal-stop"), order("stop-1"));
    await logged(/the consumer stopped: cannot process record \w+.stopping\/0\/1: FAILED/);
    await eventually(async () => expect(await lane("stopping").lag()).toBe(2));
    expect(await rows(/^stop-/)).toEqual(["stop-0"]);
  });

  it.each([
    { name: "wrong", error: /the consumer stopped: .*(lease_ms|fraction|floating)/i },
    { name: "misspelt", error: /maxAttempts is -1|'idd' cannot be found|max_atempts/ },
  ])("stops for a $name option, and commits nothing", async ({ name, error }) => {
    const { lane, rows, logged, broker, topicOf } = context();
    await lane(name).send(order(name));
    await logged(error);
    await broker.left(topicOf(name));
    expect([await lane(name).lag(), await rows(new RegExp(`^${name}`))]).toEqual([1, []]);
    expect((await broker.read(topicOf("dead"))).map(({ value }) => value)).not.toContain(order(name).value);
  });
}

/** Spring handles one record at a time, and has no ordering option. */
export function casesWithoutSpring(context: Context): void {
  it("dead-letters a version that comes too early, and applies it when it is sent back", async () => {
    const { lane, rows, deadLetter } = context();
    const version = (n: number) => ({ key: "account", value: body(`version-${n}`, { version: n }) });
    await lane("ordered").send(version(1), version(3), version(2), version(-1));
    const dead = await deadLetter(version(3));
    expect(dead.reason).toMatch(/^GAP: /);
    expect((await deadLetter(version(-1))).reason).toMatch(/^BAD_MESSAGE: /);
    await lane("ordered").send(dead, version(2));
    await lane("ordered").drained();
    expect(await rows(/^version/)).toEqual(["version-1", "version-2", "version-3"]);
  });

  it("processes other partitions during an effect", async () => {
    const { lane, gate } = context();
    const blocked = await gate("blocked");
    await lane("orders", 11).send(order("blocked"));
    await blocked.reached();
    await lane("orders", 12).send(order("unblocked"));
    await lane("orders", 12).drained();
    await blocked.open();
    await lane("orders", 11).drained();
  });

  it("makes the record's trace the current one in the handler", async () => {
    const { lane, logged } = context();
    const { traceId, metadata } = trace();
    await lane("orders", 13).send(order("in-trace", metadata));
    await logged(`trace ${traceId}`);
  });
}
