/** The outbox table of a release, just after its relay has noticed that the store lost events. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { durationMs } from "../../src/base/units.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import type { OutboxRow, Verdict } from "../../src/store/outbox-port.ts";
import { PostgresServer, ROLE } from "../support/postgres-server.ts";
import type { Build } from "./builds.ts";

export const OUTBOX_DUMP = "outbox.sql";
const TABLE = "onceward_outbox";
const topic = "orders";

async function modulesOf({ from }: Build) {
  const folder = "src/store/postgres/outbox";
  return {
    ...(await from<typeof import("../../src/store/postgres/outbox/schema.ts")>(`${folder}/schema.ts`)),
    ...(await from<typeof import("../../src/store/postgres/outbox/table.ts")>(`${folder}/table.ts`)),
    ...(await from<typeof import("../../src/service/outbox/pending.ts")>("src/service/outbox/pending.ts")),
  };
}

/** Each row's body says which state it is stored in. All are in one stream. */
export async function saveOutbox(build: Build, folder: string): Promise<void> {
  const { outboxScript, PostgresOutbox, keepFor, queueName } = await modulesOf(build);
  await using closing = new AsyncDisposableStack();
  const server = await PostgresServer.start({ settings: ["fsync = off"] });
  closing.defer(() => server.remove());
  const store = parseStore(server.url());
  if (store.kind !== "postgres") throw new Error(`${server.url()} is no PostgreSQL URL`);
  const table = new PostgresOutbox({ url: store.url, passwordFile: "", timeoutMs: durationMs(30_000) }, TABLE);
  closing.defer(() => table.close());
  const insert = async (...bodies: readonly string[]) => {
    const rows = bodies.map((body) => `('${topic}', 's', '${body}', '${body}')`);
    await server.sql(`INSERT INTO ${TABLE} (topic, stream, key, body) VALUES ${rows}`);
  };
  const verdictOn = ({ body }: OutboxRow): Verdict =>
    body === "rejected"
      ? { kind: "reject", pending: null, error: "its key was used with another body" }
      : keepFor([queueName({ namespace: "shop", source: topic }, "a")]);

  await server.sql(outboxScript(TABLE, ROLE));
  await insert("marked 1", "rejected", "marked 2");
  await table.process({ topic, state: "new" }, async (rows) => new Map(rows.map((row) => [row.id, verdictOn(row)])));
  await table.markAll(topic);
  await insert("new");
  const sql = await server.client("pg_dump", `--table=${TABLE}`, "--inserts", "--no-owner", "postgres");
  // Leaves out the comments and psql's own commands, so that a driver can run it.
  writeFileSync(join(folder, OUTBOX_DUMP), `${sql.replace(/^(--|\\|$).*\n/gm, "").trim()}\n`);
}
