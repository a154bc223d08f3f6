package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// sweepDays is how long an order is swept. It must end before any record of the order can expire, or the sweep could
// run an effect again. The earliest to expire is a retryable record, after unfinished_retention, by default 30 days.
const sweepDays = 29

// minCents is the lowest total that Stripe accepts.
const minCents = 50

// A Purchase is what a customer requests.
type Purchase struct {
	Customer      string `json:"-"`
	RequestKey    string `json:"-"`
	SKU           string `json:"sku"`
	Quantity      int    `json:"quantity"`
	PaymentMethod string `json:"payment_method"`
}

// An Order is a saved purchase.
type Order struct {
	Purchase
	ID        string
	Cents     int64
	Status    string // pending, paid, declined or sold_out. A later version may add others.
	CreatedAt time.Time
}

// columns are the fields of an Order.
const columns = "customer, request_key, sku, quantity, payment_method, id, cents, status, created_at"

// Orders is the shop's database. An order's row says what is left to do, and each write is safe to repeat.
type Orders struct{ pool *pgxpool.Pool }

// Reserve saves the order and takes its stock. It returns nil unless the order is new and in stock.
func (o Orders) Reserve(ctx context.Context, p Purchase) (*Order, error) {
	var reserved *Order
	err := pgx.BeginFunc(ctx, o.pool, func(tx pgx.Tx) error {
		order, err := scanOrder(tx.Query(ctx, `
			INSERT INTO orders (customer, request_key, sku, quantity, payment_method, cents)
			SELECT $1, $2, sku, $4, $5, cents * $4::integer FROM products WHERE sku = $3 AND cents * $4::integer >= $6
			ON CONFLICT (customer, request_key) DO NOTHING RETURNING `+columns,
			p.Customer, p.RequestKey, p.SKU, p.Quantity, p.PaymentMethod, minCents))
		if order == nil {
			return err
		}
		const take = `UPDATE products SET stock = stock - $2 WHERE sku = $1 AND stock >= $2`
		taken, err := tx.Exec(ctx, take, p.SKU, p.Quantity)
		if err != nil {
			return err
		}
		if taken.RowsAffected() == 1 {
			reserved = order
			return nil
		}
		_, err = tx.Exec(ctx, `UPDATE orders SET status = 'sold_out', due_at = NULL WHERE id = $1`, order.ID)
		return err
	})
	if err != nil {
		return nil, err
	}
	return reserved, nil
}

// Find returns the order with the purchase's key, or nil.
func (o Orders) Find(ctx context.Context, p Purchase) (*Order, error) {
	const find = `SELECT ` + columns + ` FROM orders WHERE customer = $1 AND request_key = $2`
	return scanOrder(o.pool.Query(ctx, find, p.Customer, p.RequestKey))
}

// Confirm marks the order as paid, and makes it due now, so that the sweep sends its receipt.
func (o Orders) Confirm(ctx context.Context, order *Order, payment string) error {
	_, err := o.pool.Exec(ctx, `
		UPDATE orders SET status = 'paid', payment_intent = nullif($2, ''), due_at = now()
		WHERE id = $1 AND status = 'pending'`,
		order.ID, payment)
	return err
}

// Decline marks the order as declined, and returns its stock.
func (o Orders) Decline(ctx context.Context, order *Order) error {
	_, err := o.pool.Exec(ctx, `
		WITH declined AS (
			UPDATE orders SET status = 'declined', due_at = NULL WHERE id = $1 AND status = 'pending' RETURNING *)
		UPDATE products SET stock = stock + quantity FROM declined WHERE products.sku = declined.sku`,
		order.ID)
	return err
}

// Finish removes the order from the sweep.
func (o Orders) Finish(ctx context.Context, order *Order) error {
	_, err := o.pool.Exec(ctx, `UPDATE orders SET due_at = NULL WHERE id = $1`, order.ID)
	return err
}

// TakeDue returns a due order, and postpones it by its age, up to an hour. It returns nil if none is due.
func (o Orders) TakeDue(ctx context.Context) (*Order, error) {
	return scanOrder(o.pool.Query(ctx, `
		UPDATE orders SET due_at = now() + least(now() - created_at + interval '1 second', interval '1 hour')
		WHERE id = (
			SELECT id FROM orders WHERE due_at <= now() AND created_at > now() - make_interval(days => $1)
			ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
		RETURNING `+columns,
		sweepDays))
}

// scanOrder returns the row of a query, or nil if it has none.
func scanOrder(rows pgx.Rows, err error) (*Order, error) {
	if err != nil {
		return nil, err
	}
	order, err := pgx.CollectOneRow(rows, pgx.RowToStructByName[Order])
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &order, nil
}
