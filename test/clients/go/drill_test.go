package client_test

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
)

// steps are where a worker is killed: in the order in which it passes them.
var steps = []string{"begun", "in the transaction", "row written", "charged", "committed", "completed", "at any moment"}

const (
	price  = 100
	before = 1_000_000
)

// kills is how often a worker is killed at each step: DRILL_KILLS, or 5.
var kills = func() int {
	if asked, err := strconv.Atoi(os.Getenv("DRILL_KILLS")); err == nil {
		return asked
	}
	return 5
}()

// TestMain lets the test program be the worker, too: a process that can be killed.
func TestMain(m *testing.M) {
	if order := os.Getenv("DRILL_ORDER"); order != "" {
		work(order, os.Getenv("DRILL_STEP"))
		return
	}
	if stream := os.Getenv("CONSUMER_STREAM"); stream != "" {
		consume(stream)
	}
	os.Exit(m.Run())
}

// work charges one order, and dies at a step.
func work(order, killed string) {
	at := func(step string) {
		if step == killed {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		}
	}
	must := func(err error) {
		if err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
	}
	ctx := context.Background()
	client, err := onceward.Dial(ctx, onceward.Repeatable(), onceward.LeaseTime(300*time.Millisecond))
	must(err)
	db, err := sql.Open("pgx", os.Getenv("DRILL_DATABASE"))
	must(err)
	_, err = onceward.Once(ctx, client, "drill", order, func(ctx context.Context, attempt *onceward.Attempt) (int, error) {
		at("begun")
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return 0, onceward.Retryable(err)
		}
		defer tx.Rollback()
		at("in the transaction")
		first, err := attempt.FirstTime(ctx, tx)
		if err != nil {
			return 0, err
		}
		at("row written")
		if first {
			if _, err := tx.ExecContext(ctx, `UPDATE drill SET balance = balance - $1`, price); err != nil {
				return 0, onceward.Retryable(err)
			}
			at("charged")
		}
		err = tx.Commit()
		at("committed")
		return price, err
	}, onceward.Wait(20*time.Second))
	must(err)
	at("completed")
}

func TestBalancesAreExactWhereverWorkersAreKilled(t *testing.T) {
	t.Parallel()
	source := postgres(t)
	db := open(t, "pgx", source)
	for _, statement := range []string{
		`CREATE TABLE drill (balance BIGINT NOT NULL)`, fmt.Sprint(`INSERT INTO drill VALUES (`, before, `)`),
	} {
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	defer db.Exec(`DROP TABLE drill`)
	type kill struct {
		order, step string
		delay       time.Duration
	}
	random := rand.New(rand.NewPCG(need(strconv.ParseUint(cmp.Or(os.Getenv("SEED"), "1"), 10, 64)), 0))
	orders := make(chan kill)
	var workers sync.WaitGroup
	for range 4 {
		workers.Go(func() {
			for one := range orders {
				if err := runWorker(t, source, one.order, one.step, one.delay); err == nil && one.step != "at any moment" {
					t.Errorf("%s: the worker was not killed", one.order)
				}
				if err := runWorker(t, source, one.order, "", 0); err != nil {
					t.Errorf("%s: the next worker failed: %v", one.order, err)
				}
			}
		})
	}
	for number := range kills {
		for _, step := range steps {
			delay := time.Duration(random.IntN(100_000)) * time.Microsecond
			orders <- kill{fmt.Sprint(time.Now().UnixNano(), " ", step, " ", number), step, delay}
		}
	}
	close(orders)
	workers.Wait()
	var balance int
	if err := db.QueryRow(`SELECT balance FROM drill`).Scan(&balance); err != nil {
		t.Fatal(err)
	}
	if want := before - kills*len(steps)*price; balance != want {
		t.Errorf("the balance is %d, want %d", balance, want)
	}
}

func runWorker(t *testing.T, source, order, step string, delay time.Duration) error {
	worker := exec.CommandContext(t.Context(), os.Args[0])
	worker.Env = append(os.Environ(), "DRILL_ORDER="+order, "DRILL_STEP="+step, "DRILL_DATABASE="+source)
	worker.Stdout = t.Output()
	if err := worker.Start(); err != nil {
		return err
	}
	if step == "at any moment" {
		time.Sleep(delay)
		_ = worker.Process.Kill()
	}
	return worker.Wait()
}
