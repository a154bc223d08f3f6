package client_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// ordering.md shows these three functions; ../recipes.test.ts checks that it does.

func mirror(ctx context.Context, client *onceward.Client, db *sql.DB, event OrderState) error {
	write := func(ctx context.Context, _ *onceward.Attempt) (any, error) {
		_, err := db.ExecContext(ctx, `INSERT INTO orders (id, status, version) VALUES ($1, $2, $3)
			ON CONFLICT (id) DO UPDATE SET status = $2, version = $3 WHERE orders.version < $3`,
			event.Order, event.Status, event.Version)
		return nil, err
	}
	_, err := onceward.Once(ctx, client, "mirror", event.ID, write, onceward.NewerOnly("mirror/"+event.Order, event.Version),
		onceward.Fingerprint(event.Status), onceward.Repeatable(), onceward.RetryWindow(0))
	return err
}

func readVersion(ctx context.Context, client *onceward.Client, device Device) (uint64, error) {
	stream, err := client.Sequences().Get(ctx, "configure/"+device.ID)
	return stream.GetLast(), err
}

func configure(ctx context.Context, client *onceward.Client, device Device, key, settings string, version uint64) error {
	write := func(ctx context.Context, _ *onceward.Attempt) (any, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		accepted, err := device.Write(ctx, settings)
		if err == nil && !accepted {
			err = onceward.Fatal(errors.New("the device rejected the write"))
		}
		return nil, err
	}
	next := &oncewardv1.Ordering{
		Mode: oncewardv1.Ordering_STRICT_NEXT, Sequence: version + 1, OnTerminalFailure: oncewardv1.Ordering_SKIP,
	}
	_, err := onceward.Once(ctx, client, "configure", key, write, onceward.Ordered("configure/"+device.ID, next),
		onceward.Fingerprint(settings), onceward.Retention(90*24*time.Hour), onceward.Detached())
	return err
}

type OrderState struct {
	ID, Order, Status string
	Version           uint64
}

type Device struct {
	ID     string
	writes *[]string
}

func (d Device) Write(_ context.Context, settings string) (bool, error) {
	if settings == "slow" {
		return false, context.DeadlineExceeded
	}
	if settings == "invalid" {
		return false, nil
	}
	*d.writes = append(*d.writes, settings)
	return true, nil
}

func TestTheDocumentedCompleteStateKeepsTheNewestVersion(t *testing.T) {
	ctx, client, db, order := t.Context(), dial(t), recipeTables(t), keyOf(t)
	need(db.Exec(`CREATE TABLE orders (id TEXT PRIMARY KEY, status TEXT, version BIGINT NOT NULL DEFAULT -1)`))
	apply := func(status string, version uint64) error {
		return mirror(ctx, client, db, OrderState{status, order, status, version})
	}
	saved := func() (status string) {
		must(db.QueryRow(`SELECT status FROM orders`).Scan(&status))
		return status
	}
	equal(t, errors.Join(apply("paid", 1), apply("shipped", 3), apply("shipped", 3)), nil)
	equal(t, onceward.Verdict{Err: apply("packed", 2)}.Outcome(), onceward.Stale)
	equal(t, saved(), "shipped")
	// The target rejects a write that a newer one has overtaken.
	need(db.Exec(`UPDATE orders SET status = 'returned', version = 5`))
	equal(t, apply("delivered", 4), nil)
	equal(t, saved(), "returned")
}

func TestTheDocumentedCompareAndSetRejectsAStaleWriter(t *testing.T) {
	ctx, client, device := t.Context(), dial(t), Device{keyOf(t), &[]string{}}
	write := func(settings string, version uint64) error {
		return configure(ctx, client, device, settings, settings, version)
	}
	current := func() uint64 { return need(readVersion(ctx, client, device)) }
	first := current()
	equal(t, errors.Join(write("eco", first), write("eco", current())), nil)
	equal(t, onceward.Verdict{Err: write("turbo", first)}.Outcome(), onceward.Stale)
	equal(t, write("turbo", current()), nil)
	equal(t, onceward.Verdict{Err: write("invalid", current())}.Outcome(), onceward.Failed)
	equal(t, write("quiet", current()), nil)
	equal(t, fmt.Sprint(*device.writes), "[eco turbo quiet]")
}

func TestTheDocumentedCompareAndSetBlocksOtherWritersAfterAnUnknownOutcome(t *testing.T) {
	ctx, client, device := t.Context(), dial(t), Device{keyOf(t), &[]string{}}
	shortLease := dial(t, onceward.LeaseTime(200*time.Millisecond))
	eventually(t, "the key is held", func() bool {
		return onceward.Verdict{Err: configure(ctx, shortLease, device, "a", "slow", 0)}.Outcome() == onceward.Unresolved
	})
	err := configure(ctx, client, device, "b", "turbo", need(readVersion(ctx, client, device)))
	equal(t, onceward.Verdict{Err: err}.Outcome(), onceward.Conflict)
	equal(t, len(*device.writes), 0)
}
