/** The current code relays the outbox table that a release has left. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { openOutbox, usePostgres } from "../outbox/lab.ts";
import { OUTBOX_DUMP } from "./outbox.ts";
import { RELEASES } from "./releases.ts";

const server = usePostgres();

it.for(RELEASES.filter(({ folder }) => existsSync(join(folder, OUTBOX_DUMP))))(
  "restores the rows that $version has marked before it relays a new one, and leaves the rejected row",
  async ({ folder }) => {
    // An event that is older than the retention would wait for an operator.
    const today = "UPDATE public.onceward_outbox SET created_at = now()";
    const script = `${readFileSync(join(folder, OUTBOX_DUMP), "utf8")}${today}`;
    const lab = await openOutbox(server(), { script, topic: { namespace: "shop" } });
    await lab.receives(["marked 1", "marked 2", "new"]);
    expect(await lab.sql("SELECT body FROM onceward_outbox WHERE error IS NOT NULL")).toEqual([{ body: "rejected" }]);
  },
);
