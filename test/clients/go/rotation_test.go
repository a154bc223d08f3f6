package client_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
)

// grant sets the namespace and tokens of one caller in the access file.
func (s secured) grant(namespace string, tokens ...string) {
	var file struct {
		Callers []map[string]any `json:"callers"`
	}
	must(json.Unmarshal([]byte(readFile(s.Access)), &file))
	var digests []string
	for _, token := range tokens {
		digests = append(digests, fmt.Sprintf("%x", sha256.Sum256([]byte(token))))
	}
	isRotating := func(caller map[string]any) bool { return caller["name"] == "rotating" }
	file.Callers = append(slices.DeleteFunc(file.Callers, isRotating),
		map[string]any{"name": "rotating", "role": "caller", "namespaces": []string{namespace}, "token_sha256": digests})
	replaceFile(s.Access, string(need(json.Marshal(file))))
}

// waitUntil waits for the sidecar to accept or deny a token.
func (s secured) waitUntil(t *testing.T, token string, accepted bool) {
	sequences := dial(t, s.with(onceward.Token(token))...).Sequences()
	eventually(t, "the reload of the access file", func() bool {
		_, err := sequences.Get(t.Context(), "probe")
		return (err == nil) == accepted
	})
}

func TestNoCallFailsWhileTheTokenIsRotated(t *testing.T) {
	s, old, fresh := securedOf(t), rand.Text(), rand.Text()
	s.grant("default", old, fresh)
	s.waitUntil(t, fresh, true)
	file := tempFile(t, old)
	client := dial(t, s.with(onceward.TokenFile(file))...)
	loading, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for range 3 {
		workers.Go(func() {
			for ; loading.Err() == nil; time.Sleep(10 * time.Millisecond) {
				_, err := onceward.Once(t.Context(), client, "pay", rand.Text(), returning(1))
				equal(t, err, nil)
				_, err = client.Sequences().Get(t.Context(), "probe")
				equal(t, err, nil)
			}
		})
	}
	need(call(t, client, returning(1)))
	replaceFile(file, fresh)
	s.grant("default", fresh)
	s.waitUntil(t, old, false)
	need(call(t, client, returning(1)))
	replaceFile(file, "") // The last good token stays in use.
	time.Sleep(1100 * time.Millisecond)
}

func TestCompleteWaitsForTheNewToken(t *testing.T) {
	s, old, fresh := securedOf(t), rand.Text(), rand.Text()
	s.grant("default", old)
	s.waitUntil(t, old, true)
	file := tempFile(t, old)
	client := dial(t, s.with(onceward.TokenFile(file))...)
	need(call(t, client, func(context.Context, *onceward.Attempt) (string, error) {
		s.grant("default", fresh)
		s.waitUntil(t, fresh, true)
		time.AfterFunc(300*time.Millisecond, func() { replaceFile(file, fresh) })
		return "receipt", nil
	}))
	equal(t, need(call(t, client, returning("another"))), "receipt")
}

func TestAMessageWhoseCompleteIsDeniedIsNotAcknowledged(t *testing.T) {
	s, token := securedOf(t), rand.Text()
	s.grant("default", token)
	s.waitUntil(t, token, true)
	client := dial(t, s.with(onceward.Token(token))...)
	verdict := onceward.Handle(t.Context(), client, "pay", keyOf(t), func(context.Context, *onceward.Attempt) error {
		s.grant("payments", token)
		s.waitUntil(t, token, false)
		return nil
	})
	namesCause(t, verdict.Err, "not stored: the sidecar denied access")
	equal(t, verdict.Action, onceward.Later)
}

func TestARenewedCertificateIsUsedWithoutARestart(t *testing.T) {
	s := securedOf(t)
	expired, good := s.Client["expired"], s.Client["good"]
	certificate, key := tempFile(t, readFile(expired.Certificate)), tempFile(t, readFile(expired.PrivateKey))
	client := dial(t, s.with(onceward.Certificate(certificate, key))...)
	replaceFile(certificate, readFile(good.Certificate))
	_, err := call(t, client, returning(1)) // The key does not match yet.
	namesCause(t, err, "expired")
	replaceFile(key, readFile(good.PrivateKey))
	equal(t, need(call(t, client, returning(1))), 1)
}
