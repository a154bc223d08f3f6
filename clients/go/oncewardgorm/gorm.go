// Package oncewardgorm runs effects in GORM transactions.
package oncewardgorm

import (
	"context"
	"errors"

	"github.com/onceward/onceward/clients/go"
	"gorm.io/gorm"
)

// InTx is [onceward.InTx] for GORM. The effect's tx carries the context.
func InTx[T any](
	ctx context.Context, attempt *onceward.Attempt, db *gorm.DB, effect func(tx *gorm.DB) (T, error), part ...string,
) (T, error) {
	begin := func(ctx context.Context) (*gorm.DB, onceward.Tx, error) {
		if _, err := transactionOf(db); err == nil {
			return nil, nil, errors.New("onceward: the *gorm.DB is already a transaction: use oncewardgorm.OnceIn")
		}
		tx := db.WithContext(ctx).Begin()
		if tx.Error != nil {
			return nil, nil, tx.Error
		}
		raw, err := transactionOf(tx)
		return tx, raw, err
	}
	run := func(_ context.Context, tx *gorm.DB) (T, error) { return effect(tx) }
	return onceward.InTxWith(ctx, attempt, db.Statement.ConnPool, begin, run, part...)
}

// OnceIn is [onceward.OnceIn] for a transaction from db.Transaction or db.Begin.
func OnceIn[T any](
	ctx context.Context, attempt *onceward.Attempt, tx *gorm.DB, effect func(tx *gorm.DB) (T, error), part ...string,
) (T, error) {
	raw, err := transactionOf(tx)
	if err != nil {
		var none T
		return none, err
	}
	run := func(ctx context.Context) (T, error) { return effect(tx.WithContext(ctx)) }
	return onceward.OnceIn(ctx, attempt, raw, run, part...)
}

func transactionOf(db *gorm.DB) (onceward.Tx, error) {
	switch tx := db.Statement.ConnPool.(type) {
	case *gorm.PreparedStmtTX:
		return tx.Tx, nil // The wrapper's QueryRowContext drops errors and returns a Row that panics.
	case onceward.Tx:
		return tx, nil
	default:
		return nil, errors.New("onceward: the *gorm.DB is not a transaction: use oncewardgorm.InTx")
	}
}
