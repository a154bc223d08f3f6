package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/stripe/stripe-go/v87"
)

// declined is the result of a charge that did not pay.
const declined = "declined"

// declineAfter is the time to roll back a bad deploy, which gets the same 400 as a spent payment method.
const declineAfter = 15 * time.Minute

// Effects has the two calls that no transaction can undo. Neither writes to the database, so an operator can resolve
// either.
type Effects struct {
	client  *onceward.Client
	stripe  *stripe.Client
	mailer  *http.Client
	mailURL string
}

// OpenEffects connects to the sidecar at ONCEWARD_ADDRESS.
func OpenEffects(ctx context.Context, config Config) (*Effects, error) {
	// Results must outlast the sweep. There is no MaxAttempts, because an outage would use the attempts up. Detached
	// keeps a canceled context from interrupting an effect, so each call needs its own timeout.
	client, err := onceward.Dial(ctx, onceward.Retention(90*24*time.Hour), onceward.Wait(0), onceward.Detached())
	if err != nil {
		return nil, err
	}
	provider := &http.Client{
		Timeout: config.Timeout,
		// The status of a redirect's target does not show whether the effect happened.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment,
			// A slow connection must leave time for the response, because a timeout after connecting holds a mail.
			DialContext:         (&net.Dialer{Timeout: config.Timeout / 2}).DialContext,
			TLSHandshakeTimeout: config.Timeout / 2,
			// If a reused connection breaks, net/http resends a request that has an Idempotency-Key, which
			// MaybeExecuted would not show.
			DisableKeepAlives: true,
		},
	}
	backends := stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL:               stripe.String(config.StripeURL),
		HTTPClient:        provider,
		MaxNetworkRetries: stripe.Int64(0), // The sweep retries.
		EnableTelemetry:   stripe.Bool(false),
	})
	return &Effects{
		client:  client,
		stripe:  stripe.NewClient(config.StripeKey, stripe.WithBackends(backends)),
		mailer:  provider,
		mailURL: config.MailURL,
	}, nil
}

// Close stores pending results. Call it after the last effect has returned.
func (e *Effects) Close() error { return e.client.Close() }

// Charge returns the payment's ID, which is empty if it was not stored, or declined. It fails while that is undecided.
func (e *Effects) Charge(ctx context.Context, order *Order) (string, error) {
	effect := func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
		return e.callStripe(ctx, order, attempt)
	}
	payment, err := onceward.Once(ctx, e.client, "charge", order.ID, effect, onceward.Repeatable())
	// An operator found no payment, or the charge succeeded and its result is gone.
	switch outcomeOf(err) {
	case onceward.Failed:
		return declined, nil
	case onceward.ResultGone:
		return "", nil
	}
	return payment, err
}

func (e *Effects) callStripe(ctx context.Context, order *Order, attempt *onceward.Attempt) (string, error) {
	// Every attempt must send the same parameters, so use only constants and the saved order.
	params := &stripe.PaymentIntentCreateParams{
		Amount:                stripe.Int64(order.Cents),
		Currency:              stripe.String("usd"),
		PaymentMethod:         stripe.String(order.PaymentMethod),
		Confirm:               stripe.Bool(true),
		ErrorOnRequiresAction: stripe.Bool(true),
		AutomaticPaymentMethods: &stripe.PaymentIntentCreateAutomaticPaymentMethodsParams{
			Enabled:        stripe.Bool(true),
			AllowRedirects: stripe.String("never"),
		},
		Metadata: map[string]string{"order": order.ID},
	}
	params.SetIdempotencyKey(attempt.DownstreamKey("charge"))
	intent, err := e.stripe.V1PaymentIntents.Create(ctx, params)
	if rejection, ok := errors.AsType[*stripe.Error](err); ok {
		return declineOrFail(rejection, order, attempt)
	}
	// A replayed response has the status of the first request, so read the current one.
	if err == nil && intent.Status != stripe.PaymentIntentStatusSucceeded {
		intent, err = e.stripe.V1PaymentIntents.Retrieve(ctx, intent.ID, nil)
	}
	if err != nil {
		return "", err // This attempt or an earlier one may have paid.
	}
	switch intent.Status {
	case stripe.PaymentIntentStatusSucceeded:
		return intent.ID, nil
	case stripe.PaymentIntentStatusRequiresPaymentMethod, stripe.PaymentIntentStatusCanceled:
		return declined, nil
	}
	return "", fmt.Errorf("the payment is %s", intent.Status)
}

func declineOrFail(rejection *stripe.Error, order *Order, attempt *onceward.Attempt) (string, error) {
	switch {
	case rejection.HTTPStatusCode == http.StatusPaymentRequired:
		return declined, nil
	case !provesUnpaid(rejection, attempt):
		return "", rejection
	case rejection.Param == "payment_method" || time.Since(order.CreatedAt) >= declineAfter:
		return declined, nil
	}
	return "", onceward.Retryable(rejection)
}

func provesUnpaid(rejection *stripe.Error, attempt *onceward.Attempt) bool {
	if rejection.Type != stripe.ErrorTypeInvalidRequest || rejection.HTTPStatusCode != http.StatusBadRequest {
		return false
	}
	// Stripe can reject a request before it looks up the key, although an earlier attempt has paid.
	return !attempt.MaybeExecuted || rejection.LastResponse.Header.Get("Idempotent-Replayed") == "true"
}

// SendReceipt is not Repeatable, because the mail API accepts no key: an unknown outcome is held for an operator.
func (e *Effects) SendReceipt(ctx context.Context, order *Order) error {
	effect := func(ctx context.Context, _ *onceward.Attempt) (any, error) { return nil, e.callMailer(ctx, order) }
	_, err := onceward.Once(ctx, e.client, "receipt", order.ID, effect)
	if outcome := outcomeOf(err); outcome == onceward.Failed || outcome == onceward.ResultGone {
		return nil
	}
	return err
}

func (e *Effects) callMailer(ctx context.Context, order *Order) error {
	body, err := json.Marshal(map[string]string{"to": order.Customer, "order": order.ID})
	if err != nil {
		return onceward.Retryable(err)
	}
	var connected atomic.Bool // This includes a proxy's tunnel and the TLS handshake.
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	ctx = httptrace.WithClientTrace(ctx, trace)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.mailURL+"/send", bytes.NewReader(body))
	if err != nil {
		return onceward.Retryable(err)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := e.mailer.Do(request)
	if err != nil && !connected.Load() {
		return onceward.Retryable(fmt.Errorf("the mail API is unreachable: %w", err))
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch status := response.StatusCode; {
	case status/100 == 2:
		return nil
	case status == http.StatusUnprocessableEntity:
		return onceward.Fatal(errors.New("the mail API rejected the address"))
	case status/100 == 4 || status == http.StatusServiceUnavailable:
		return onceward.Retryable(fmt.Errorf("the mail API rejected the request with %d", status))
	default:
		return fmt.Errorf("the mail API failed with %d, and may have sent the mail", status)
	}
}

// outcomeOf returns why Once did not run its effect, or "" for any other error.
func outcomeOf(err error) onceward.Outcome {
	if notRun, ok := errors.AsType[*onceward.NotRun](err); ok {
		return notRun.Outcome
	}
	return ""
}
