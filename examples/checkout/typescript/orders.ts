/** The shop's database. An order's row says what is left to do, and each write is safe to repeat. */
import pg from "pg";

export interface Purchase {
  customer: string;
  request_key: string;
  sku: string;
  quantity: number;
  payment_method: string;
}

export interface Order extends Purchase {
  id: string;
  cents: number;
  /** pending, paid, declined or sold_out. A later version may add others. */
  status: string;
  created_at: Date;
}

/**
 * The sweep must end before any record of the order can expire, or it could run an effect again. The earliest to expire
 * is a retryable record, after `unfinished_retention`, by default 30 days.
 */
const SWEEP_DAYS = 29;
/** Stripe rejects a lower total. */
const MIN_CENTS = 50;

if (!process.env.DATABASE_URL) throw new Error("set DATABASE_URL");
export const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
// Without both listeners, a lost connection terminates the process.
pool.on("error", () => {});
pool.on("connect", (client) => client.on("error", (error) => console.warn(`lost a database connection: ${error}`)));

/** Saves the order and takes its stock. Returns it only if it is new and in stock. */
export function reserve({ customer, request_key, sku, quantity, payment_method }: Purchase) {
  return transaction(async (tx) => {
    const { rows } = await tx.query<Order>(
      `INSERT INTO orders (customer, request_key, sku, quantity, payment_method, cents)
       SELECT $1, $2, sku, $4, $5, cents * $4::integer FROM products WHERE sku = $3 AND cents * $4::integer >= $6
       ON CONFLICT (customer, request_key) DO NOTHING RETURNING *`,
      [customer, request_key, sku, quantity, payment_method, MIN_CENTS],
    );
    const [order] = rows;
    if (order === undefined) return undefined;
    const take = "UPDATE products SET stock = stock - $2 WHERE sku = $1 AND stock >= $2";
    if ((await tx.query(take, [sku, quantity])).rowCount === 1) return order;
    await tx.query("UPDATE orders SET status = 'sold_out', due_at = NULL WHERE id = $1", [order.id]);
    return undefined;
  });
}

export async function find({ customer, request_key }: Purchase): Promise<Order | undefined> {
  const sql = "SELECT * FROM orders WHERE customer = $1 AND request_key = $2";
  return (await pool.query<Order>(sql, [customer, request_key])).rows[0];
}

/** Marks the order as paid, and makes it due now, so that the sweep sends its receipt. */
export async function confirm({ id }: Order, payment: string): Promise<void> {
  await pool.query(
    `UPDATE orders SET status = 'paid', payment_intent = nullif($2, ''), due_at = now()
     WHERE id = $1 AND status = 'pending'`,
    [id, payment],
  );
}

/** Marks the order as declined, and returns its stock. */
export async function decline({ id }: Order): Promise<void> {
  await pool.query(
    `WITH declined AS (
       UPDATE orders SET status = 'declined', due_at = NULL WHERE id = $1 AND status = 'pending' RETURNING *)
     UPDATE products SET stock = stock + quantity FROM declined WHERE products.sku = declined.sku`,
    [id],
  );
}

/** Removes the order from the sweep. */
export async function finish({ id }: Order): Promise<void> {
  await pool.query("UPDATE orders SET due_at = NULL WHERE id = $1", [id]);
}

/** Returns a due order, and postpones it by its age, up to an hour. */
export async function takeDue(): Promise<Order | undefined> {
  const { rows } = await pool.query<Order>(
    `UPDATE orders SET due_at = now() + least(now() - created_at + interval '1 second', interval '1 hour')
     WHERE id = (SELECT id FROM orders WHERE due_at <= now() AND created_at > now() - make_interval(days => $1)
                 ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
     RETURNING *`,
    [SWEEP_DAYS],
  );
  return rows[0];
}

async function transaction<T>(work: (tx: pg.PoolClient) => Promise<T>): Promise<T> {
  const tx = await pool.connect();
  try {
    await tx.query("BEGIN");
    const result = await work(tx);
    await tx.query("COMMIT");
    tx.release();
    return result;
  } catch (error) {
    tx.release(true); // closes the connection, which rolls back
    throw error;
  }
}
