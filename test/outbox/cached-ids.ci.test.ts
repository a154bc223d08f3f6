/** With a cache in the sequence of `id`, each connection takes its own range, so ids do not follow the commits. */
import { expect, it } from "vitest";
import { onceward } from "../cli/process.ts";
import { keys, POLL } from "../service/inbox/lab.ts";
import { statementsIn } from "../store/postgres/lab.ts";
import { insertOf, type OutboxLab, openOutbox, SCRIPT, usePostgres } from "./lab.ts";

const server = usePostgres();
const CACHED = `${SCRIPT} ALTER TABLE onceward_outbox ALTER id SET CACHE 20;`;
const IDENTITY = "bigint GENERATED ALWAYS AS IDENTITY";
const check = (lab: OutboxLab) =>
  onceward(["info", "--check", "--allow=VOLATILE_STORE", `--address=${lab.sidecar().listen}`]);

/** Waits for the next check of the table, which also finds the rows of other topics. */
async function nextCheck(lab: OutboxLab) {
  await lab.insert({ topic: "other", body: "" });
  await expect.poll(async () => (await lab.call("ListQueues", {})).unlistedTopics, POLL).toHaveLength(1);
}

it.for([
  ["an identity", CACHED],
  ["a serial", `${SCRIPT.replace(IDENTITY, "bigserial")} ALTER SEQUENCE onceward_outbox_id_seq CACHE 20`],
  [
    "a sequence of its own",
    `CREATE SEQUENCE "Ids" CACHE 20; ${SCRIPT.replace(IDENTITY, `bigint DEFAULT nextval('"Ids"')`)}`,
  ],
] as const)("names the repair for %s, after which a stream is in order", async ([, script]) => {
  const lab = await openOutbox(server(), { script });
  const writers = [await lab.connect(), await lab.connect()];
  const write = async (bodies: readonly string[]) => {
    for (const [n, body] of bodies.entries()) await writers[n % 2]?.query(insertOf({ stream: "s", body }));
  };
  await write(["a", "b"]);
  await expect.poll(() => lab.warnings(), POLL).toEqual({ OUTBOX_TABLE: expect.stringContaining("reorders streams") });
  expect((await check(lab)).code).toBe(1);
  await lab.sql(statementsIn(`${(await lab.warnings()).OUTBOX_TABLE}`));
  await expect.poll(() => lab.warnings(), POLL).toEqual({});

  await lab.deploy({ outbox: { topics: ["mails"] }, otherTopics: ["mails"] });
  await write(keys(40));
  await lab.deploy({});
  await lab.receives(["a", "b", ...keys(40)]);
});

it("passes the check if no row needs its id for its order", async () => {
  const lab = await openOutbox(server(), { script: `${CACHED} ${insertOf("plain")}` });
  await lab.receives(["plain"]);
  await nextCheck(lab);
  expect(await check(lab)).toMatchObject({ code: 0 });
});

it("does not warn if the rows are numbered", async () => {
  const script = `${CACHED} ${insertOf({ body: "numbered", stream: "s", sequence: 1 })}`;
  const lab = await openOutbox(server(), { script, topic: { order: "next" } });
  await lab.receives(["numbered"]);
  await nextCheck(lab);
  expect(await lab.warnings()).toEqual({});
});

it("relays for a role that may not read the sequences", async () => {
  const script = `${CACHED} REVOKE SELECT ON pg_sequence FROM PUBLIC; ${insertOf({ body: "1", stream: "s" })}`;
  const lab = await openOutbox(server(), { script });
  await lab.receives(["1"]);
  await nextCheck(lab);
  expect(await lab.warnings()).toEqual({});
});
