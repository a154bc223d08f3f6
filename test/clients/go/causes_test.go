package client_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"github.com/onceward/onceward/clients/go"
)

func TestTheCauseOfAnOuterCallNamesTheInnerError(t *testing.T) {
	t.Parallel()
	client := dial(t)
	charge := func(context.Context, *onceward.Attempt) (int, error) {
		return 0, onceward.Fatal(fmt.Errorf("card 4242: %w", &fs.PathError{Err: errBroken}))
	}
	pay := func(ctx context.Context, _ *onceward.Attempt) (int, error) {
		return onceward.Once(ctx, client, "charge", keyOf(t), charge)
	}
	_, err := onceward.Once(t.Context(), client, "pay", keyOf(t), pay)
	equal(t, errors.Is(err, errBroken), true)
	equal(t, recordOf(t).GetCheckpoint().GetName(), "onceward:cause effect failed with *fs.PathError")
}
