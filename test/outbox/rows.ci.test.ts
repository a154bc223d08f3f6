/** Which rows become events, and in which order, on the default store. */
import { expect, it, onTestFinished } from "vitest";
import { MESSAGE_BYTES_MAX } from "../../src/base/limits.ts";
import { onceward, paste } from "../cli/process.ts";
import { keys, POLL } from "../service/inbox/lab.ts";
import { DAY } from "../support/commands.ts";
import { startReceiver } from "../support/otlp-receiver.ts";
import { ROLE } from "../support/postgres-server.ts";
import { CALLER_SPAN, trace } from "../support/traced.ts";
import { ago, insertOf, openOutbox, SCRIPT, usePostgres } from "./lab.ts";

const server = usePostgres();
const inStream = (body: string, sequence: number | null = null) => ({ body, stream: "s", sequence });

it("delivers bodies byte for byte, and deletes a row once its event is stored", async () => {
  const lab = await openOutbox(server());
  const bodies = ['\uFEFF{ "b":1.0,\r\n"a":"\\u0000 \\x00 \'é😀" }', "", "x".repeat(MESSAGE_BYTES_MAX), "last"];
  await lab.pause("a");
  await lab.insert(...bodies.map((body) => ({ ...inStream(body), ...(body === "" && { content_type: "text/csv" }) })));
  await lab.rows([]);
  await lab.resume("a");
  await lab.receives(bodies);
  expect(lab.accepted.slice(0, 2).map((one) => one.headers["content-type"])).toEqual(["application/json", "text/csv"]);
});

it("keeps a stream's order over several batches", async () => {
  const lab = await openOutbox(server());
  await lab.insert(...keys(250).map((body) => inStream(body)));
  await lab.receives(keys(250));
});

it("holds back nothing for an open transaction or a delayed row", async () => {
  const lab = await openOutbox(server(), {
    script: `${SCRIPT} ${insertOf({ ...inStream("tomorrow"), not_before: ago(-DAY) })}`,
  });
  const [slow, aborted] = [await lab.connect(), await lab.connect()];
  await slow.query(`BEGIN; ${insertOf("slow")}`);
  await aborted.query(`BEGIN; ${insertOf("aborted")}`);
  await lab.insert(inStream("now"));
  await lab.receives(["now"]);
  await Promise.all([aborted.query("ROLLBACK"), slow.query("COMMIT")]);
  await lab.receives(["now", "slow"]);
  await lab.rows([{ body: "tomorrow" }]);
  await lab.sql("UPDATE onceward_outbox SET not_before = now()");
  await lab.receives(["now", "slow", "tomorrow"]);
});

it("rejects each bad row with its error, delivers the others, and sends a corrected row", async () => {
  const lab = await openOutbox(server(), { topic: { inbox: { backlog_bytes: "64KiB" } } });
  const keyed = (body: string) => ({ ...inStream(body), key: "k" });
  const [large, almost] = [inStream("x".repeat(65_536)), inStream("x".repeat(65_536 - 1030))];
  const misdirected = { ...inStream("misdirected"), pending: "{gone}" };
  await lab.insert(keyed("1"), keyed("1"), keyed("2"), inStream("3", 0), large, almost, misdirected, inStream("4"));
  await lab.receives(["1", "4"]);
  const errors = [/another body/, /sequence.* is not used/, /backlog_bytes/, /backlog_bytes/, /not in the settings/];
  await lab.rows(errors.map((error) => ({ error: expect.stringMatching(error) })));
  const counts = ["relayed", "duplicate", "rejected"].map((result) => lab.metric("outbox_rows", result));
  expect(await Promise.all(counts)).toEqual([2, 1, 5]);
  await lab.sql("UPDATE onceward_outbox SET sequence = NULL, error = NULL WHERE body = '3'");
  await lab.receives(["1", "4", "3"]);
});

it("delivers each payment once if an operator follows the error of a reused key", async () => {
  const lab = await openOutbox(server());
  const paid = (payment: number, at: string) => ({ ...inStream(JSON.stringify({ payment, at })), key: "k" });
  await lab.insert(paid(1, "10:00"), paid(1, "10:01"), paid(2, "10:02"));
  await lab.relayed();
  const shown = await paste(`onceward inbox show orders k -s s -n ${lab.namespace} --body`, lab.sidecar().listen);
  for (const { id, body, error } of await lab.sql("SELECT * FROM onceward_outbox WHERE error IS NOT NULL")) {
    const says = (advice: string) => String(error).includes(advice);
    const isSame = JSON.parse(String(body)).payment === JSON.parse(shown.stdout).payment;
    if (isSame && says("If it is the same event, delete this row")) {
      await lab.sql(`DELETE FROM onceward_outbox WHERE id = ${id}`);
    } else if (says("set another key")) {
      await lab.sql(`UPDATE onceward_outbox SET key = 'k${id}', error = NULL WHERE id = ${id}`);
    }
  }
  await lab.rows([]);
  await lab.settle();
  expect(lab.bodies().map((body) => JSON.parse(body).payment)).toEqual([1, 2]);
});

it("leaves a gap for a rejected row under order: next, which its correction closes", async () => {
  const lab = await openOutbox(server(), { topic: { order: "next" } });
  await lab.insert(inStream("3", 3), inStream("2"), inStream("1", 1));
  await lab.rows([{ error: expect.stringContaining("is required with a stream") }]);
  await lab.settle({ parked: 1 });
  const { stdout } = await paste(`onceward inbox gaps -n ${lab.namespace}`, lab.sidecar().listen);
  expect(stdout).toMatch(/Do not skip an event that still has a row in onceward_outbox.*\nto continue/);
  await lab.sql("UPDATE onceward_outbox SET sequence = 2, error = NULL");
  await lab.receives(["1", "2", "3"]);
});

it("finds the rows that close a gap, behind more than a batch that a full inbox rejects", async () => {
  const lab = await openOutbox(server(), { topic: { order: "next", inbox: { backlog_entries: 3 } } });
  const numbered = (...numbers: number[]) => numbers.map((n) => ({ body: n, stream: `'"\\`, sequence: n }));
  await lab.enqueue("parked", "\0", 2);
  await lab.insert(...numbered(...Array.from({ length: 210 }, (_, n) => n + 3), 2, 1));
  await expect.poll(() => lab.bodies().slice(0, 5), POLL).toEqual(keys(5, ""));
});

it("sends a delayed row ahead of a later backlog, but not ahead of an earlier row", async () => {
  const lab = await openOutbox(server());
  const delayed = (body: string) => ({ ...inStream(body), not_before: ago(DAY) });
  await lab.insert(delayed("1"), inStream("2"), delayed("3"));
  await lab.receives(["1", "2", "3"]);
});

it("fails the application's INSERT for a value that could never be sent", async () => {
  const lab = await openOutbox(server());
  const values = [{ topic: "Two words" }, { key: "" }, { stream: "" }, { sequence: 1 }, { content_type: "a\r\nb: c" }];
  const zeros = [{ error: "" }, { pending: "{}" }, { check_at: "0001-01-01" }];
  for (const row of [...values, ...zeros, { body: "x".repeat(MESSAGE_BYTES_MAX + 1) }]) {
    await expect(lab.insert({ body: "{}", ...row })).rejects.toThrow("violates check constraint");
  }
});

it("rejects such values row by row if a migration tool has left out the constraints", async () => {
  const lab = await openOutbox(server(), { script: SCRIPT.replace(/(?<!IS) NOT NULL|CHECK \(.*\)/g, "") });
  const bad = [{ body: null }, { body: "x".repeat(MESSAGE_BYTES_MAX + 1) }, { key: null }, { content_type: "a\nb" }];
  await lab.insert(...bad.map((row) => ({ body: "bad", ...row })), { body: "good", created_at: "-infinity" });
  await lab.receives(["good"]);
  await lab.rows([/body/, /body/, /key/, /content_type/].map((error) => ({ error: expect.stringMatching(error) })));
});

it("stops a stream at a row that a full inbox rejects, while other topics continue", async () => {
  const topics = { otherTopics: ["mails"], outbox: { topics: ["orders", "mails"] } };
  const lab = await openOutbox(server(), { ...topics, topic: { targets: ["b"], inbox: { backlog_bytes: "16KiB" } } });
  const bodies = ["1".repeat(9000), "2".repeat(9000), "3"];
  await lab.pause("b");
  await lab.insert(...bodies.map((body) => inStream(body)));
  await expect.poll(async () => (await lab.status())?.outbox?.error, POLL).toContain("inbox.backlog_bytes");
  await lab.insert({ topic: "mails", body: "mail" });
  await lab.receives(["mail"]);
  await lab.resume("b");
  await lab.receives(bodies, "b");
  await lab.rows([]);
  expect([await lab.metric("inbox_events", "full"), (await lab.status())?.outbox?.error]).toEqual([0, ""]);
});

it("leaves the rows of other topics untouched, and warns about those that have waited five minutes", async () => {
  const old = { body: "{}", created_at: ago(DAY) };
  const rows = [
    { ...old, topic: "mails" },
    { ...old, topic: "removed", pending: "{a}", check_at: ago(DAY) },
    { ...old, topic: "delayed", not_before: ago(-DAY) },
    { ...old, topic: "recent", created_at: ago(90_000) },
  ];
  const lab = await openOutbox(server(), { otherTopics: ["mails"], script: SCRIPT + rows.map(insertOf).join(";") });
  await lab.insert("own");
  await lab.receives(["own"]);
  await lab.rows(rows.map(({ topic }) => ({ topic, error: null })));
  expect(await lab.warnings()).toEqual({ OUTBOX_TOPIC_UNKNOWN: expect.stringContaining("rows of mails, removed in") });
  expect(await lab.metric("outbox_unknown_topics")).toBe(2);
  const { stdout } = await paste(`onceward inbox status -n ${lab.namespace}`, lab.sidecar().listen);
  expect(stdout.match(/^\w+(?= +onceward_outbox .* not relayed)/gm)).toEqual(["mails", "recent", "removed"]);
  expect((await lab.client().call("InboxService/ListQueues", { namespace: "other" })).unlistedTopics).toEqual([]);
});

it("relays from a table in a schema, whose name is a keyword", async () => {
  const { stdout } = await onceward(["schema", "--outbox", "user.order", "--role", ROLE]);
  const lab = await openOutbox(server(), {
    script: `CREATE SCHEMA "user"; ${stdout}`,
    outbox: { table: "user.order" },
  });
  await lab.sql(`INSERT INTO "user"."order" (topic, body) VALUES ('orders', '1')`);
  await lab.receives(["1"]);
  expect((await onceward(["schema", "--outbox", "a b"])).stderr).toContain("must be a lowercase name");
});

it("continues the row's trace up to the target, and ignores a malformed context", async () => {
  const collector = await startReceiver();
  onTestFinished(() => collector.stop());
  const environment = {
    OTEL_EXPORTER_OTLP_ENDPOINT: collector.httpUrl,
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/protobuf",
    OTEL_BSP_SCHEDULE_DELAY: "50",
  };
  const lab = await openOutbox(server(), { environment });
  const { traceId, metadata } = trace();
  await lab.insert({ ...inStream("1"), ...metadata }, { ...inStream("2"), traceparent: "a\r\nb" });
  await lab.receives(["1", "2"]);
  const span = (name: string) => collector.spans.find((one) => one.traceId === traceId && one.name.endsWith(name));
  await expect.poll(() => span("outbox.relay") && span("inbox.deliver"), POLL).toBeDefined();
  const [relay, deliver] = [span("outbox.relay"), span("inbox.deliver")];
  expect([relay?.parentId, deliver?.parentId]).toEqual([CALLER_SPAN, relay?.spanId]);
  expect(lab.accepted[0]?.headers.traceparent).toBe(`00-${traceId}-${deliver?.spanId}-01`);
});

it("delivers a row and an Enqueue with the same key as one event, in either order", async () => {
  const lab = await openOutbox(server());
  await lab.enqueue("1");
  await lab.insert("1", "2");
  await lab.rows([]);
  await lab.enqueue("2");
  await lab.settle();
  expect(lab.bodies().sort()).toEqual(["1", "2"]);
});
