// Package oncewardpgx runs effects in pgx transactions.
package oncewardpgx

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/onceward/onceward/clients/go"
)

// DB is a *pgxpool.Pool, *pgxpool.Conn or *pgx.Conn.
type DB interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// InTx is [onceward.InTx] for pgx. For a transaction that you begin yourself, use [onceward.OnceIn] with
// [onceward.Pgx].
func InTx[T any](
	ctx context.Context, attempt *onceward.Attempt, db DB, effect func(ctx context.Context, tx pgx.Tx) (T, error),
	part ...string,
) (T, error) {
	return onceward.InTxWith(ctx, attempt, db, func(ctx context.Context) (pgx.Tx, onceward.Tx, error) {
		if inTransaction(db) {
			// PostgreSQL ignores a second BEGIN, and the COMMIT would commit the caller's work.
			return nil, nil, errors.New("onceward: the connection is already in a transaction: pass a pool, or use OnceIn")
		}
		tx, err := db.BeginTx(ctx, pgx.TxOptions{})
		return tx, onceward.Pgx(tx), err
	}, effect, part...)
}

func inTransaction(db DB) bool {
	if pooled, found := db.(interface{ Conn() *pgx.Conn }); found {
		db = pooled.Conn()
	}
	conn, found := db.(*pgx.Conn)
	return found && conn.PgConn().TxStatus() != 'I'
}
