/** Handles one message with the TypeScript client, and prints the outcome. */
import { DatabaseSync } from "node:sqlite";
import { Fatal, NotRun, openOnceward } from "../../clients/typescript/src/index.ts";
import type { Message } from "./run.ts";

const { operation, key, body, stream, mode, sequence }: Message = JSON.parse(process.argv[2] ?? "");
const onceward = openOnceward({ namespace: "shop", traceparent: () => process.env.TRACEPARENT });
const ledger = new DatabaseSync(process.env.LEDGER ?? "");

/** The effect. The ledger rejects the write if a later holder of the lease has already written. */
function append(token: bigint): void {
  const { changes } = ledger
    .prepare(`INSERT INTO ledger SELECT :operation, :key, 'TypeScript', :token
              WHERE NOT EXISTS (SELECT 1 FROM ledger WHERE token > :token)`)
    .run({ operation, key, token });
  if (changes === 0) throw new Fatal("the lease was lost");
}

const taken = await onceward.leases.acquire({ resource: "ledger" }, { waitMs: 30_000 });
if (taken.kind !== "acquired") throw new Error("another caller still holds the ledger's lease");
try {
  let outcome = "REPLAY";
  const effect = (): void => {
    append(taken.lease.token);
    outcome = "ran";
  };
  await onceward.once(operation, key, effect, {
    fingerprint: body,
    stream,
    ordering: { mode: mode === "EXACT" ? "exact" : "strictNext", sequence: BigInt(sequence) },
    waitMs: 30_000, // for an attempt that is still running
  });
  console.log(outcome);
} catch (error) {
  if (!(error instanceof NotRun)) throw error;
  console.log(error.outcome.toUpperCase());
} finally {
  await taken.lease.release();
  onceward.close();
}
