/** A later version of the shop has left a due order that this version could not have written. */
import { setTimeout as sleep } from "node:timers/promises";
import type pg from "pg";
import { repeatOrders } from "./customers.ts";
import type { Story } from "./scenarios.ts";

/** Changes two finished orders, so it must run last. Returns the violations. */
export async function checkNewStatus(
  { pool, stories }: { readonly pool: pg.Pool; readonly stories: readonly Story[] },
  urls: readonly string[],
  within: () => AbortSignal,
): Promise<string[]> {
  const [changed, other] = stories.filter(({ payments }) => payments.length > 0);
  if (changed === undefined || other === undefined) return ["fewer than two orders were paid"];
  const update = ({ customer }: Story, changes: string) =>
    pool.query(`UPDATE orders SET ${changes} WHERE customer = $1`, [customer]);

  await pool.query("ALTER TABLE orders DROP CONSTRAINT IF EXISTS orders_status_check");
  await update(changed, "status = 'under_review'");
  await repeatOrders(urls, [changed], within());
  const { code, status } = changed.responses.at(-1) ?? {};
  const violations = code === 200 && status === "under_review" ? [] : ["an order with a new status did not get 200"];

  await update(changed, "quantity = 500, due_at = 'epoch'");
  await update(other, "due_at = now()");
  // Concurrent workers can get past a blocking order by chance, so it must also have been postponed.
  const blocked = "SELECT FROM orders WHERE due_at = 'epoch' OR (customer = $1 AND due_at IS NOT NULL)";
  for (const patience = within(); !patience.aborted; await sleep(200)) {
    if ((await pool.query(blocked, [other.customer])).rowCount === 0) return violations;
    await update(other, "due_at = CASE WHEN due_at > now() THEN now() ELSE due_at END");
  }
  return [...violations, "an order with a new status blocks the sweep"];
}
