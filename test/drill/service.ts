/** Payment services on PostgreSQL. PATTERN selects how they deduplicate. */
import { setTimeout } from "node:timers/promises";
import { INSERT_PAYMENT, pool, serve } from "../../examples/drill/server.ts";

const { PATTERN } = process.env;
const client = PATTERN === "once" ? await import("../../clients/typescript/src/index.ts") : undefined;
const onceward = client?.openOnceward();
const seen = new Map<string, Promise<unknown>>();
let requests = 0;
let usedAt = 0;

serve(async (key, { order, cents }) => {
  const pay = async () => (await pool.query(INSERT_PAYMENT, [order, cents])).rowCount;
  const payUnique = () => pool.query("INSERT INTO unique_payments VALUES ($1) ON CONFLICT DO NOTHING", [order]);
  switch (PATTERN) {
    case "memory":
      if (!seen.has(key)) seen.set(key, pay());
      return seen.get(key);
    case "unique":
      return payUnique();
    case "unawaited":
      return void payUnique();
    case "swallow":
      return payUnique().catch(() => {});
    case "ping":
      // The drill traces its 11th and 12th request, after the warm-up.
      if (++requests > 12) return payUnique();
      await payUnique();
      return pool.query("SELECT 1");
    case "late ping":
      // After the trace, the first step is never the traced one.
      if (++requests > 12) await pool.query("SELECT 1");
      return payUnique();
    case "idle ping":
      if (performance.now() - usedAt > 250) await pool.query("SELECT 1");
      await payUnique();
      usedAt = performance.now();
      return;
    case "parallel": {
      // After the trace, the replies arrive in the other order.
      const [first, second] = ++requests > 12 ? [0.03, 0] : [0, 0.03];
      await Promise.all([pool.query(`SELECT pg_sleep(${first})`), pool.query(`VALUES (pg_sleep(${second}))`)]);
      return payUnique();
    }
    case "background":
      // Errors are not handled, so a cut connection ends the process.
      return void setTimeout(50)
        .then(() => pool.query("SELECT 1"))
        .then(payUnique);
    default:
      return onceward?.once("pay", key, pay);
  }
});
