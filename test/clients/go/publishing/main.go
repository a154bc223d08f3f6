// Command publishing books each payment in its arguments with the recipe "Publishing an event" of docs/workflows.md.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"os"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/onceward/onceward/clients/go"
)

func book(ctx context.Context, client *onceward.Client, db *sql.DB, id string, cents int64) error {
	body, err := json.Marshal(map[string]any{"id": id, "cents": cents})
	if err != nil {
		return err
	}
	write := func(ctx context.Context, tx *sql.Tx) (string, error) {
		if _, err := tx.ExecContext(ctx, `INSERT INTO payments (id, cents) VALUES ($1, $2)`, id, cents); err != nil {
			return "", err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO onceward_outbox (topic, body) VALUES ('payments', $1)`, string(body))
		return id, err
	}
	effect := func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
		return onceward.InTx(ctx, attempt, db, write)
	}
	_, err = onceward.Once(ctx, client, "book", id, effect, onceward.Fingerprint(cents), onceward.Repeatable())
	return err
}

func main() {
	ctx := context.Background()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	client, err := onceward.Dial(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	for _, id := range os.Args[1:] {
		if err := book(ctx, client, db, id, 100); err != nil {
			fmt.Println(err)
		}
	}
}
