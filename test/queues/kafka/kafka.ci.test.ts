/** The Kafka adapters and recipes on a real broker. They are in one file, so that one broker serves them. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { JAVA_MS_MAX } from "../../clients/java/java.ts";
import { DRILL_MS_MAX, PASSED, runKillDrill } from "../drill.ts";
import { eventually } from "../lab.ts";
import { batchCases, switchingCase } from "./batch-cases.ts";
import { type Broker, drillQueue, openBroker } from "./broker.ts";
import { JAVA_CONSUMERS, javaCases, javaOutageCase, springCases } from "./java-cases.ts";
import { ADAPTERS, RECIPES } from "./programs.ts";
import { pythonCases } from "./python-cases.ts";
import { recipeCases } from "./recipe-cases.ts";
import {
  body,
  type Context,
  casesWithoutSpring,
  deadLetterCases,
  ids,
  keyCases,
  retryCases,
  stopCases,
} from "./record-cases.ts";
import { order, type Setup, setUp } from "./setup.ts";

const CONSUMERS = ["orders", "plain", "audit", "held", "keyed", "stopping", "uncopied", "wrong", "misspelt"];
const MORE_CONSUMERS: Record<string, string[]> = {
  java: [...JAVA_CONSUMERS, "batched"],
  spring: [...JAVA_CONSUMERS, "payload", "text"],
};
const TEST_MS_MAX = 300_000;
const WAITING_FOR_ROW = "SELECT FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted";

let broker: Broker;
beforeAll(async () => {
  broker = await openBroker();
}, JAVA_MS_MAX);
afterAll(() => broker?.stop());

/** These disturb the sidecar or a whole process. They run one at a time, each on its own topics and consumers. */
function faultCases(context: Context): void {
  it("commits nothing while the sidecar is down, and resumes when it is back", async () => {
    const { lab, lane, rows, logged, running } = context();
    await running("orders");
    await lab.killSidecar();
    await lane("orders", 0).send(order("outage-0"), order("outage-1"));
    await logged(/NO_ANSWER/);
    expect([await lane("orders", 0).lag(), await rows(/^outage/)]).toEqual([2, []]);
    await lab.restartSidecar();
    await lane("orders", 0).drained();
    expect(await rows(/^outage/)).toEqual(["outage-0", "outage-1"]);
  });

  it("finishes and commits the running effect at SIGTERM, and starts no other", async () => {
    const { lane, rows, gate, topicOf, running, start } = context();
    const consumer = await running("held", "keyed");
    const last = await gate("shutdown-0");
    await lane("held").send(order("shutdown-0"), order("shutdown-1"));
    await last.reached();
    consumer.signal("SIGTERM");
    await broker.left(topicOf("keyed"));
    await last.open();
    await consumer.exited;
    expect(await rows(/^shutdown/)).toEqual(["shutdown-0"]);
    // On a busy machine the consumer may have lost its partition first, and then cannot commit.
    expect(await lane("held").lag()).toBeGreaterThanOrEqual(1);
    await start("held");
    await lane("held").drained();
    expect(await rows(/^shutdown/)).toEqual(["shutdown-0", "shutdown-1"]);
  });

  it("applies the records of a re-created topic, and none again after an offset reset", async () => {
    const { lane, rows, start, running, topicOf } = context();
    const consumer = await running("orders", "plain");
    const byPosition = (prefix: string) => ids(prefix, 10).map((id) => ({ value: body(id) }));
    await lane("plain").send(...byPosition("old"));
    await lane("orders").send(
      order("kept-header"),
      order("kept-long", { "idempotency-key": "é".repeat(300) }),
      { value: body("kept-event"), headers: { ce_source: "/shop", ce_id: "7" } },
      { value: body("kept-position") },
      { key: "kept" },
      order("flaky"),
      order("fatal"),
      order("kept-last"),
    );
    for (const name of ["orders", "plain"]) await lane(name).drained();
    const before = await rows(/kept|flaky|fatal/);
    expect(before).toHaveLength(7);
    consumer.signal("SIGTERM");
    await consumer.exited;
    await broker.recreate(topicOf("plain"));
    await lane("plain").send(...byPosition("new"));
    await eventually(() => broker.admin.deleteGroups({ groups: [topicOf("orders")] }));
    await start("orders", "plain");
    for (const name of ["orders", "plain"]) await lane(name).drained();
    expect(await rows(/^new-/)).toEqual(ids("new", 10));
    expect(await rows(/kept|flaky|fatal/)).toEqual(before);
  });

  it("applies each record once when a consumer is suspended beyond the lease", async () => {
    const { lane, rows, gate, start, query, deadLetter, running } = context();
    const consumer = await running("orders", "held");
    const gates = [await gate("suspended-0"), await gate("unknown-0")];
    await lane("orders", 0).send(order("suspended-0"), order("suspended-1"));
    await lane("held").send(order("unknown-0"), order("unknown-1"));
    for (const { reached } of gates) await reached();
    consumer.signal("SIGSTOP");
    await start("orders", "held");
    // Under HOLD the new owner dead-letters the record. Otherwise it takes over, and waits for the first transaction.
    expect((await deadLetter(order("unknown-0"))).reason).toMatch(/^UNRESOLVED: /);
    await eventually(async () => expect((await query(WAITING_FOR_ROW)).rowCount).toBe(1));
    for (const { open } of gates) await open();
    consumer.signal("SIGCONT");
    for (const name of ["orders", "held"]) await lane(name).drained();
    expect(await rows(/^suspended/)).toEqual(["suspended-0", "suspended-1"]);
    expect((await rows(/^unknown/)).sort()).toEqual(["unknown-0", "unknown-1"]);
  });
}

describe.concurrent.each(Object.entries(ADAPTERS))("the %s adapter", { timeout: TEST_MS_MAX }, (name, program) => {
  let setup: Setup;
  const context = () => ({ ...setup, broker });
  beforeAll(async () => {
    const more = MORE_CONSUMERS[name] ?? [];
    setup = await setUp(broker, name, await program(), more);
    await setup.start(...CONSUMERS, ...more, ...(name === "spring" ? [] : ["ordered"]));
  }, JAVA_MS_MAX);
  afterAll(async () => {
    await setup?.stop();
  });

  describe("with records", () => {
    for (const cases of [keyCases, retryCases, deadLetterCases, stopCases]) cases(context);
    if (name !== "spring") casesWithoutSpring(context);
    if (name !== "python") javaCases(context);
    if (name === "java") batchCases(context);
    if (name === "spring") springCases(context);
  });

  describe("under faults", { concurrent: false }, () => {
    beforeEach(() => setup.reset(), TEST_MS_MAX);
    if (name !== "python") javaOutageCase(context);
    faultCases(context);
  });
});

describe.concurrent("a group that changes its consumer", { timeout: JAVA_MS_MAX }, () => switchingCase(() => broker));

describe.concurrent.each(Object.entries(RECIPES))("the %s recipe", { timeout: JAVA_MS_MAX }, (name, program) => {
  describe("on one consumer", { concurrent: false }, () => recipeCases(() => broker, name, program));
});

describe.concurrent("the kill drill", { timeout: JAVA_MS_MAX + DRILL_MS_MAX }, () => {
  it("passes with java", async () => {
    expect(await runKillDrill(await drillQueue(broker, "drill-java"), await ADAPTERS.java())).toEqual(PASSED);
  });
});

describe.concurrent("Python", () => pythonCases(() => broker));
