/** Charges the order `DRILL_ORDER` in the database at `DRILL_DATABASE`, and dies at the step `DRILL_STEP`. */
import { writeSync } from "node:fs";
import { type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { connectServer } from "./bank.ts";

interface Place {
  readonly onceward: Onceward;
  /** Folder of the database's socket. */
  readonly path: string;
}

/** Charges an order once; `at` is told each step that it passes. */
export async function chargeOrder(order: string, { onceward, path }: Place, at = (_step: string) => {}): Promise<void> {
  const database = await connectServer({ kind: "postgres", path });
  const options = { repeatable: true, leaseMs: 300, waitMs: 30_000 };
  await onceward.once(
    "drill",
    order,
    async (attempt) => {
      at("begun");
      await database.tx.query("BEGIN");
      at("in the transaction");
      const isFirst = await attempt.firstTime(database.tx);
      at("row written");
      if (isFirst) await database.charge();
      at("charged");
      await database.tx.query("COMMIT");
      at("committed");
    },
    options,
  );
  at("completed");
  await database.close();
}

if (import.meta.main) {
  const { DRILL_ORDER: order = "", DRILL_STEP: killedAt = "", DRILL_DATABASE: path = "" } = process.env;
  await chargeOrder(order, { onceward: openOnceward(), path }, (step) => {
    writeSync(1, `${step}\n`);
    if (step === killedAt) process.kill(process.pid, "SIGKILL");
  });
}
