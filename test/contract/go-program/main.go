// This program is built with a released client and with today's. Its arguments are a run name and a SQLite file. It
// prints what each call returned, which names the run that executed the effect.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	_ "modernc.org/sqlite"
)

type money struct{ cents int64 }

func once[T any](client *onceward.Client, key string, fingerprint any, value T) T {
	effect := func(context.Context, *onceward.Attempt) (T, error) { return value, nil }
	return must(onceward.Once(context.Background(), client, "charge", key, effect, onceward.Fingerprint(fingerprint)))
}

func post(client *onceward.Client, run string, parsed bool) {
	request, response := httptest.NewRequest("POST", "/pay?a=1", strings.NewReader("cents=1")), httptest.NewRecorder()
	request.Header.Set("Idempotency-Key", fmt.Sprint(parsed))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if parsed {
		request.FormValue("cents")
	}
	guard := oncewardhttp.IdempotencyKey(client, func(*http.Request) string { return "user" })
	guard(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "/"+run)
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, run)
	})).ServeHTTP(response, request)
	fmt.Println(response.Code, response.Header().Get("Location"), response.Body)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx, run, db := context.Background(), os.Args[1], must(sql.Open("sqlite", os.Args[2]))
	client := must(onceward.Dial(ctx))
	must(db.Exec(onceward.Schema))
	_, _ = onceward.Once(ctx, client, "charge", "row", func(ctx context.Context, a *onceward.Attempt) (int, error) {
		fmt.Println(onceward.InTx(ctx, a, db, func(context.Context, *sql.Tx) (string, error) { return run, nil }))
		decline := func(context.Context, *sql.Tx) (int, error) { return 0, onceward.Fatal(errors.New(run)) }
		fmt.Println(onceward.InTx(ctx, a, db, decline, "declined"))
		return 0, onceward.RetryableAfter(errors.New("the next run reads the rows"), time.Millisecond)
	})
	fmt.Println(once(client, "map", map[string]any{"cents": 100}, map[string]any{"run": run, "fee": 1.5}))
	fmt.Println(once(client, "unexported", money{100}, run))
	message := &oncewardv1.BeginRequest{AttemptId: run, Fingerprint: &oncewardv1.Fingerprint{}}
	fmt.Println(once(client, "protobuf", "text", message).AttemptId)
	post(client, run, false)
	post(client, run, true)
}
