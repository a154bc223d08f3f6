// Checkout finishes each order, even if this process is killed and the customer never retries.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"regexp"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	workers     = 4 // A crash can hold one mail per worker.
	stepTimeout = 20 * time.Second
	invalid     = "send the headers Customer and Idempotency-Key, and a sku, a payment_method and a quantity of 1 to 100"
)

var (
	httpStatus = map[string]int{"paid": 201, "pending": 202, "declined": 402, "sold_out": 409}
	isText     = regexp.MustCompile(`^[ -~]{1,255}$`).MatchString
)

// Shop serves the checkout and sweeps its orders.
type Shop struct {
	orders  Orders
	effects *Effects
}

// advance takes the order's next step. The row changes only after Once has returned, so any failure leaves it due.
func (s Shop) advance(ctx context.Context, order *Order) {
	// Neither a customer who disconnects nor a shutdown interrupts a step.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	var err error
	switch order.Status {
	case "pending":
		err = s.pay(ctx, order)
	case "paid":
		if err = s.effects.SendReceipt(ctx, order); err == nil {
			err = s.orders.Finish(ctx, order)
		}
	}
	if err != nil {
		slog.Warn("the order is left for the sweep", "order", order.ID, "error", err)
	}
}

func (s Shop) pay(ctx context.Context, order *Order) error {
	payment, err := s.effects.Charge(ctx, order)
	if err != nil {
		return err
	}
	if payment == declined {
		return s.orders.Decline(ctx, order)
	}
	return s.orders.Confirm(ctx, order, payment)
}

// sweep runs in every replica. It finishes its step before it stops, because an interrupted mail would be held.
func (s Shop) sweep(ctx context.Context) {
	for ctx.Err() == nil {
		order, err := s.orders.TakeDue(ctx)
		if order != nil {
			s.advance(ctx, order)
			continue
		}
		if err != nil && ctx.Err() == nil {
			slog.Warn("the sweep failed", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

func (s Shop) checkOut(w http.ResponseWriter, r *http.Request) {
	purchase, ok := readPurchase(w, r)
	if !ok {
		reject(w, invalid)
		return
	}
	reserved, err := s.orders.Reserve(r.Context(), purchase)
	if err != nil {
		fail(w, err)
		return
	}
	if reserved != nil {
		s.advance(r.Context(), reserved)
	}

	switch order, err := s.orders.Find(r.Context(), purchase); {
	case err != nil:
		fail(w, err)
	case order == nil:
		reject(w, "no such product, or the total is under 50 cents")
	case order.Purchase != purchase:
		reject(w, "the key belongs to another order")
	default:
		status := cmp.Or(httpStatus[order.Status], http.StatusOK)
		respond(w, status, map[string]string{"id": order.ID, "status": order.Status})
	}
}

func readPurchase(w http.ResponseWriter, r *http.Request) (Purchase, bool) {
	// A real shop takes the customer from its session.
	p := Purchase{Customer: r.Header.Get("Customer"), RequestKey: r.Header.Get("Idempotency-Key")}
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<16)).Decode(&p)
	hasTexts := isText(p.Customer) && isText(p.RequestKey) && isText(p.SKU) && isText(p.PaymentMethod)
	return p, err == nil && hasTexts && p.Quantity >= 1 && p.Quantity <= 100
}

func reject(w http.ResponseWriter, detail string) {
	respond(w, http.StatusUnprocessableEntity, map[string]string{"detail": detail})
}

func fail(w http.ResponseWriter, err error) {
	slog.Error("the request failed", "error", err)
	respond(w, http.StatusInternalServerError, map[string]string{"detail": "retry with the same key"})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // It fails only if the customer has disconnected.
}

// Config is read from the environment.
type Config struct {
	Port, DatabaseURL, StripeURL, StripeKey, MailURL string
	// Timeout limits each call to a provider. A step makes up to two, and must finish within stepTimeout.
	Timeout time.Duration
}

func readConfig() (Config, error) {
	timeout, err := time.ParseDuration(cmp.Or(os.Getenv("TIMEOUT_MS"), "8000") + "ms")
	if err != nil {
		return Config{}, fmt.Errorf("set TIMEOUT_MS to a number: %w", err)
	}
	config := Config{
		Port:        cmp.Or(os.Getenv("PORT"), "8080"),
		DatabaseURL: os.Getenv("DATABASE_URL"),
		StripeURL:   os.Getenv("STRIPE_URL"),
		StripeKey:   cmp.Or(os.Getenv("STRIPE_KEY"), "sk_test_dummy"),
		MailURL:     os.Getenv("MAIL_URL"),
		Timeout:     timeout,
	}
	if config.DatabaseURL == "" || config.StripeURL == "" || config.MailURL == "" {
		return Config{}, errors.New("set DATABASE_URL, STRIPE_URL and MAIL_URL")
	}
	return config, nil
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	config, err := readConfig()
	if err != nil {
		return err
	}
	pool, err := pgxpool.New(ctx, config.DatabaseURL)
	if err != nil {
		return err
	}
	defer pool.Close()
	effects, err := OpenEffects(ctx, config)
	if err != nil {
		return err
	}
	defer effects.Close()
	shop := Shop{orders: Orders{pool}, effects: effects}

	var sweeping sync.WaitGroup
	defer sweeping.Wait()
	for range workers {
		sweeping.Go(func() { shop.sweep(ctx) })
	}

	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders", shop.checkOut)
	server := &http.Server{
		Addr:        "127.0.0.1:" + config.Port,
		Handler:     mux,
		ReadTimeout: 10 * time.Second,
		IdleTimeout: 2 * time.Minute,
	}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		stop()
		return err
	case <-ctx.Done():
		draining, cancel := context.WithTimeout(context.Background(), stepTimeout)
		defer cancel()
		return server.Shutdown(draining)
	}
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
