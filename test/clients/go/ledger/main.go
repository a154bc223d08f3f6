// The Go worker of the system campaign: POST /payments/KEY inserts one row into the ledger.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/onceward/onceward/clients/go"
)

type receipt struct {
	Row int64 `json:"row"`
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
	db.SetMaxOpenConns(5)
	http.HandleFunc("POST /payments/{key}", func(w http.ResponseWriter, r *http.Request) {
		key := r.PathValue("key")
		paid, err := onceward.Once(r.Context(), client, "charge", key,
			func(ctx context.Context, attempt *onceward.Attempt) (receipt, error) {
				return onceward.InTx(ctx, attempt, db, func(ctx context.Context, tx *sql.Tx) (receipt, error) {
					var paid receipt
					err := tx.QueryRowContext(ctx, `INSERT INTO ledger (key) VALUES ($1) RETURNING id`, key).Scan(&paid.Row)
					return paid, err
				})
			}, onceward.Repeatable())
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(paid)
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("listening", listener.Addr().(*net.TCPAddr).Port)
	log.Fatal(http.Serve(listener, nil))
}
