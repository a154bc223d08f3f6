"""The shop's database. An order's row says what is left to do, and each write is safe to repeat."""

import os
from datetime import datetime
from typing import Annotated

from psycopg import Connection
from psycopg.rows import kwargs_row
from psycopg_pool import ConnectionPool
from pydantic import BaseModel, Field, StringConstraints

# The sweep must end before any record of the order can expire, or it could run an effect again. The earliest to expire
# is a retryable record, after `unfinished_retention`, by default 30 days.
SWEEP_DAYS = 29
MIN_CENTS = 50  # Stripe rejects a lower total

Text = Annotated[str, StringConstraints(pattern=r"^[ -~]{1,255}$")]


class Purchase(BaseModel):
    sku: Text
    quantity: int = Field(strict=True, ge=1, le=100)
    payment_method: Text


class Order(Purchase):
    id: str
    customer: str
    cents: int
    status: str  # pending, paid, declined or sold_out. A later version may add others
    created_at: datetime


# Each `with pool.connection()` is one transaction. Rows are not validated: an error would roll `take_due` back, and
# that order would block the sweep.
pool: ConnectionPool[Connection[Order]] = ConnectionPool(
    os.environ["DATABASE_URL"], kwargs={"row_factory": kwargs_row(Order.model_construct)}, max_size=10, open=False
)


def reserve(customer: str, key: str, purchase: Purchase) -> Order | None:
    """Saves the order and takes its stock. Returns it only if it is new and in stock."""
    values = {"customer": customer, "key": key, "min_cents": MIN_CENTS, **purchase.model_dump()}
    with pool.connection() as tx:
        order = tx.execute(
            """INSERT INTO orders (customer, request_key, sku, quantity, payment_method, cents)
               SELECT %(customer)s, %(key)s, sku, %(quantity)s, %(payment_method)s, cents * %(quantity)s
               FROM products WHERE sku = %(sku)s AND cents * %(quantity)s >= %(min_cents)s
               ON CONFLICT (customer, request_key) DO NOTHING RETURNING *""",
            values,
        ).fetchone()
        if order is None:
            return None
        take = "UPDATE products SET stock = stock - %(quantity)s WHERE sku = %(sku)s AND stock >= %(quantity)s"
        if tx.execute(take, values).rowcount == 1:
            return order
        tx.execute("UPDATE orders SET status = 'sold_out', due_at = NULL WHERE id = %s", [order.id])
        return None


def find(customer: str, key: str) -> Order | None:
    with pool.connection() as tx:
        return tx.execute("SELECT * FROM orders WHERE customer = %s AND request_key = %s", [customer, key]).fetchone()


def confirm(order: Order, payment: str) -> None:
    """Marks the order as paid, and makes it due now, so that the sweep sends its receipt."""
    with pool.connection() as tx:
        tx.execute(
            """UPDATE orders SET status = 'paid', payment_intent = nullif(%s, ''), due_at = now()
               WHERE id = %s AND status = 'pending'""",
            [payment, order.id],
        )


def decline(order: Order) -> None:
    """Marks the order as declined, and returns its stock."""
    with pool.connection() as tx:
        tx.execute(
            """WITH declined AS (
                 UPDATE orders SET status = 'declined', due_at = NULL WHERE id = %s AND status = 'pending' RETURNING *)
               UPDATE products SET stock = stock + quantity FROM declined WHERE products.sku = declined.sku""",
            [order.id],
        )


def finish(order: Order) -> None:
    """Removes the order from the sweep."""
    with pool.connection() as tx:
        tx.execute("UPDATE orders SET due_at = NULL WHERE id = %s", [order.id])


def take_due() -> Order | None:
    """Returns a due order, and postpones it by its age, up to an hour."""
    with pool.connection() as tx:
        return tx.execute(
            """UPDATE orders SET due_at = now() + least(now() - created_at + interval '1 second', interval '1 hour')
               WHERE id = (SELECT id FROM orders
                           WHERE due_at <= now() AND created_at > now() - make_interval(days => %s)
                           ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
               RETURNING *""",
            [SWEEP_DAYS],
        ).fetchone()
