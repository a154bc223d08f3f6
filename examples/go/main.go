// Payments charges an account once per payment id, despite retries and crashes.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"log"
	"net"
	"net/http"
	"os"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/onceward/onceward/clients/go"
)

type receipt struct {
	Payment string `json:"payment"`
	Balance int64  `json:"balance"`
}

func main() {
	client, err := onceward.Dial(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	if _, err := db.Exec(onceward.Schema); err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /payments/{payment}", func(w http.ResponseWriter, r *http.Request) {
		payment := r.PathValue("payment")
		paid, err := onceward.Once(r.Context(), client, "charge", payment,
			func(ctx context.Context, attempt *onceward.Attempt) (receipt, error) {
				return onceward.InTx(ctx, attempt, db, func(ctx context.Context, tx *sql.Tx) (receipt, error) {
					paid := receipt{Payment: payment}
					row := tx.QueryRowContext(ctx, `UPDATE accounts SET balance = balance - 100 WHERE id = 1 RETURNING balance`)
					return paid, row.Scan(&paid.Balance)
				})
			}, onceward.Repeatable(), onceward.RetryWindow(0)) // The effect row makes a late retry safe too.
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(paid)
	})
	listener, err := net.Listen("tcp", os.Getenv("LISTEN"))
	if err != nil {
		log.Fatal(err)
	}
	log.Print("listening on ", listener.Addr())
	log.Fatal(http.Serve(listener, nil))
}
