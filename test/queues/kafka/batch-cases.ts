/** Java's runInTx, and a group that moves between it, single records, Python and a recording of 0.1.0. */
import { expect, it } from "vitest";
import { unpackSnapshot } from "../../contract/snapshots.ts";
import { trace } from "../../support/traced.ts";
import { eventually, kill, type Program } from "../lab.ts";
import type { Broker, Outgoing } from "./broker.ts";
import { ADAPTERS, JAVA_BATCHED, PYTHON_BATCHED } from "./programs.ts";
import { body, type Context, ids } from "./record-cases.ts";
import { order, setUp } from "./setup.ts";

const orders = (prefix: string, count: number) => ids(prefix, count).map((id) => order(id));

export function batchCases(context: Context): void {
  it("shares transactions, skips duplicates, and dead-letters reused keys and poison inside a batch", async () => {
    const { lane, rows, query, deadLetter, logged } = context();
    const { traceId, metadata } = trace();
    const clean = orders("batch", 120);
    await lane("batched").send(...clean.flatMap((record, n) => [record, ...clean.slice(n - 3, n % 9 ? 0 : n)]));
    await lane("batched").drained();
    const shared = await query("SELECT DISTINCT xmin::text FROM orders WHERE id LIKE 'batch-%'");
    expect(shared.rowCount).toBeLessThan(100);

    const reused = (id: string, key: string) => order(id, { "idempotency-key": key });
    const bad: [Outgoing, RegExp][] = [
      [reused("mixed-old", "batch-7"), /^MISMATCH/],
      [reused("mixed-new", "mixed-1"), /^MISMATCH/],
      [order("fatal-mixed"), /^FAILED/],
      [order("poison-mixed"), /^UNRESOLVED/],
      [order("poison-caught"), /^UNRESOLVED/],
      [{ value: "{mixed" }, /^BAD_MESSAGE/],
    ];
    // One batch for each, so that no failure hides another.
    for (const [n, [record, reason]] of bad.entries()) {
      await lane("batched").send(order(`mixed-${n}`), record, order(`mixed-${n}`), order(`then-${n}`));
      expect((await deadLetter(record)).reason).toMatch(reason);
      await lane("batched").drained();
    }
    await lane("batched").send(order("committing"), order("fatal-mixed"), order("in-trace", metadata), ...clean);
    await lane("batched").drained();
    await logged(`trace ${traceId}`);
    const mixed = bad.flatMap((_, n) => [`mixed-${n}`, `then-${n}`]);
    expect(await rows(/^batch|mixed|^then|caught|^committing/)).toEqual([...ids("batch", 120), ...mixed, "committing"]);
  });
}

/** What the Java consumer of 0.1.0 has left besides its records. */
interface Released {
  readonly deadLetter: Outgoing;
  /** The rows of `onceward_effects`. */
  readonly effects: readonly object[];
}

/** The messages of the recording. The key of a message without an `idempotency-key` has its offset and timestamp. */
const RECORDED: readonly Outgoing[] = [
  order("released"),
  { value: body("released-spelt"), headers: { "Idempotency-Key": "released-spelt" } },
  { key: "released" },
  { value: body("released-position") },
  { value: body("fatal"), headers: { "Idempotency-Key": "failing" } },
].map((message) => ({ ...message, timestamp: 1_767_225_599_997n }));

export function switchingCase(brokerOf: () => Broker): void {
  it("repeats no effect between 0.1.0, Java and Python, in batches or not", async ({ onTestFinished }) => {
    const { notes, settings, remove } = unpackSnapshot<Released>("0.1.0-295178a", "kafka-java");
    onTestFinished(remove);
    const broker = brokerOf();
    const { lab, lane, rows, query, startWith, topicOf, stop } = await setUp(broker, "switching", await JAVA_BATCHED());
    const expected: string[] = [];
    /** Each program reads the topic from its beginning. */
    const consume = async (name: string, program: Program, ...more: Outgoing[]) => {
      const spelt = { value: body(`${name}-spelt`), headers: { "Idempotency-Key": `${name}-spelt` } };
      await lane("plain").send(order(name), spelt, { key: name }, { value: body(`${name}-position`) }, ...more);
      expected.push(name, `${name}-spelt`, `null-${name}`, `${name}-position`);
      const long = order(`${name}-long`, { "idempotency-key": name + "é".repeat(300) });
      const event = { value: body(`${name}-event`), headers: { ce_source: "/shop", ce_id: name } };
      await lane("plain").send(long, event, spelt, long, event);
      const binary = Buffer.concat([Buffer.from([0xff]), Buffer.from(name)]);
      await broker.sendBinaryKey(topicOf("plain"), 0, body(`${name}-binary`), binary);
      expected.push(`${name}-long`, `${name}-event`, `${name}-binary`);
      const consumer = await startWith(program, "plain");
      await lane("plain").drained();
      await kill(consumer);
      await eventually(() => broker.admin.deleteGroups({ groups: [topicOf("plain")] }));
      expect(await rows(/./)).toEqual(expected);
    };
    try {
      await lab.killSidecar();
      await lab.restartSidecar(settings);
      const restore = "INSERT INTO onceward_effects SELECT * FROM json_populate_recordset(NULL::onceward_effects, $1)";
      await query(restore, JSON.stringify(notes.effects));
      await lane("plain").send(...RECORDED);
      await consume("batched", await JAVA_BATCHED(), notes.deadLetter);
      await consume("python-batched", await PYTHON_BATCHED());
      await consume("single", await ADAPTERS.java());
      await consume("python", await ADAPTERS.python());
      await consume("spring", await ADAPTERS.spring());
      await consume("again", await JAVA_BATCHED());
      const copies = (await broker.read(topicOf("dead"))).map(({ headers }) => headers);
      const key = notes.deadLetter.headers?.["idempotency-key"];
      expect(copies.length).toBeGreaterThanOrEqual(12);
      for (const copy of copies) {
        expect(copy).toMatchObject({ "idempotency-key": key, "onceward-key": key });
        expect(copy?.["onceward-reason"]).toContain("an earlier attempt failed permanently");
      }
    } finally {
      await stop();
    }
  });
}
