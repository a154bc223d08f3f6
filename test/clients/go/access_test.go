package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

type options = []onceward.Option

type tlsEndpoint struct{ Address, CA string }

func (e tlsEndpoint) with(others ...onceward.Option) options {
	return append(options{onceward.Address(e.Address), onceward.CA(e.CA)}, others...)
}

// secured describes the sidecars with TLS, which test/clients/sidecars.ts starts.
type secured struct {
	tlsEndpoint
	Expired, WrongName tlsEndpoint
	ForeignCA, Access  string
	Tokens             map[string]string
	Client             map[string]struct{ Certificate, PrivateKey string }
}

func securedOf(t *testing.T) (s secured) {
	must(json.Unmarshal([]byte(variable(t, "TEST_SECURED")), &s))
	return s
}

func (s secured) token(name string) options { return s.with(onceward.Token(s.Tokens[name])) }

func (s secured) certificate(name string) options {
	return s.with(onceward.Certificate(s.Client[name].Certificate, s.Client[name].PrivateKey))
}

func replaceFile(path, text string) string {
	must(os.WriteFile(path+".new", []byte(text), 0o600))
	must(os.Rename(path+".new", path))
	return path
}

func readFile(path string) string { return string(need(os.ReadFile(path))) }

func tempFile(t *testing.T, text string) string {
	return replaceFile(filepath.Join(t.TempDir(), "file"), text)
}

func namesCause(t *testing.T, err error, pattern string) {
	t.Helper()
	if text := fmt.Sprint(err); !regexp.MustCompile(pattern).MatchString(text) || strings.Contains(text, "ow_") {
		t.Errorf("got %q, want %q and no token", text, pattern)
	}
}

func TestStreamsAndUnaryCallsAreAuthenticated(t *testing.T) {
	s := securedOf(t)
	// A token that the application forwards to its own backends must not reach the sidecar.
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer of-a-user")
	for _, credentials := range []options{s.token("caller"), s.certificate("good")} {
		client := dial(t, credentials...)
		equal(t, need(call(t, client, returning("receipt"))), "receipt")
		nothing := func(context.Context, onceward.Lease) error { return nil }
		equal(t, client.WithLease(ctx, keyOf(t), time.Minute, nothing), nil)
	}
}

func TestVariablesConfigureDialAndOptionsWin(t *testing.T) {
	s := securedOf(t)
	pays := func(given ...onceward.Option) bool {
		_, err := call(t, dial(t, given...), returning(1))
		return err == nil
	}
	t.Setenv("ONCEWARD_ADDRESS", s.Address)
	t.Setenv("ONCEWARD_CALLER_CA", s.CA)
	t.Setenv("ONCEWARD_CALLER_CERTIFICATE", s.Client["good"].Certificate)
	t.Setenv("ONCEWARD_CALLER_PRIVATE_KEY", s.Client["good"].PrivateKey)
	equal(t, pays(), true)
	t.Setenv("ONCEWARD_TOKEN", s.Tokens["unknown"])
	equal(t, pays(), false)
	equal(t, pays(onceward.TokenFile(tempFile(t, s.Tokens["caller"]))), true)
	t.Setenv("ONCEWARD_TOKEN", "")
	t.Setenv("ONCEWARD_TOKEN_FILE", tempFile(t, s.Tokens["observer"]))
	equal(t, pays(), false)
	equal(t, pays(onceward.Token(s.Tokens["caller"])), true)
}

func TestADeniedCallNamesItsCauseAndKeepsTheMessage(t *testing.T) {
	s := securedOf(t)
	for cause, credentials := range map[string]options{
		"no token and no client certificate":        s.with(),
		"token is not in the sidecar's access file": s.token("unknown"),
		"observer":                     s.token("observer"),
		"refunds":                      append(s.token("caller"), onceward.Namespace("refunds")),
		"client certificate .*expired": s.certificate("expired"),
		"client certificate .*CA":      s.certificate("foreign"),
	} {
		verdict := onceward.Handle(t.Context(), dial(t, credentials...), "pay", keyOf(t),
			func(context.Context, *onceward.Attempt) error { panic("the effect ran") })
		namesCause(t, verdict.Err, cause)
		equal(t, outcomeOf(verdict.Err), onceward.Denied)
		equal(t, verdict.Action, onceward.Later)
	}
}

func TestMiddlewaresHideADenialFromTheirCallersAndLogIt(t *testing.T) {
	logs, client := captureLogs(t), dial(t, securedOf(t).token("unknown")...)
	handler := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the handler ran") })
	expect(t, serve(t, oncewardhttp.IdempotencyKey(client, oneUser)(handler)).send(t, "/pay"), "503 ")
	err := callGuarded(t, client, nil)
	equal(t, status.Code(err), codes.Unavailable)
	equal(t, strings.Contains(err.Error(), "token"), false)
	equal(t, logs.count("not in the sidecar's access file"), 1)
}

func TestFilesMayHaveAByteOrderMarkAndCRLF(t *testing.T) {
	s := securedOf(t)
	saved := func(text string) string { return tempFile(t, "\uFEFF"+strings.ReplaceAll(text, "\n", "\r\n")) }
	for _, credential := range (options{
		onceward.TokenFile(saved(s.Tokens["caller"] + "\n")),
		onceward.Certificate(saved(readFile(s.Client["good"].Certificate)), saved(readFile(s.Client["good"].PrivateKey))),
	}) {
		need(call(t, dial(t, s.with(onceward.CA(saved(readFile(s.CA))), credential)...), returning(1)))
	}
}

func TestDialNamesTheCauseOfAFailure(t *testing.T) {
	s := securedOf(t)
	token, good, foreign := onceward.Token(s.Tokens["caller"]), s.Client["good"], s.Client["foreign"]
	open := variable(t, "ONCEWARD_ADDRESS")
	for cause, given := range map[string]options{
		"not trusted.*unknown authority":       s.with(onceward.CA(s.ForeignCA)),
		"not trusted.*certificate has expired": s.Expired.with(),
		"not trusted.*IP SANs":                 s.WrongName.with(),
		"accepts only TLS":                     {onceward.Address(strings.TrimPrefix(s.Address, "https://"))},
		"sidecar does not use TLS":             {onceward.Address("https://" + open)},
		"without a user":                       {onceward.Address("https://user:ow_secret@" + open)},
		"is set, but .* does not use TLS":      {onceward.CA(s.CA)},
		"remove one":                           {token, onceward.TokenFile(s.CA)},
		"without spaces":                       {onceward.Token("Bearer ow_a")},
		"path of a file":                       {onceward.TokenFile("ow_a")},
		"no such file":                         {onceward.TokenFile(filepath.Join(t.TempDir(), "missing"))},
		"UTF-16":                               {onceward.TokenFile(tempFile(t, "\xff\xfeo\x00w\x00"))},
		"is empty":                             {onceward.TokenFile(tempFile(t, "\n"))},
		"no PEM certificate":                   s.with(onceward.CA(good.PrivateKey)),
		"needs both":                           s.with(onceward.Certificate(good.Certificate, "")),
		"matching":                             s.with(onceward.Certificate(good.Certificate, foreign.PrivateKey)),
	} {
		_, err := onceward.Dial(t.Context(), given...)
		namesCause(t, err, cause)
	}
}

func TestATokenIsSentInPlaintextOnlyToLoopbackOrInAMesh(t *testing.T) {
	// Dial reads the token after it has checked the address, so an empty file stops it before it connects.
	check := func(address, cause string, others ...onceward.Option) {
		t.Helper()
		given := append(others, onceward.Address(address), onceward.TokenFile(tempFile(t, "")))
		_, err := onceward.Dial(t.Context(), given...)
		namesCause(t, err, cause)
	}
	const allowed, rejected = "is empty", "unencrypted.*https://.*ONCEWARD_CALLER_PLAINTEXT"
	for _, address := range []string{"localhost:1", "127.0.0.2:1", "[::1]:1", stoppedSidecar(t), "https://a.invalid"} {
		check(address, allowed)
	}
	check("sidecar.invalid:7600", rejected)
	check("127.0.0.1.invalid:7600", rejected)
	check("sidecar.invalid:7600", allowed, onceward.Plaintext(true))
	t.Setenv("ONCEWARD_CALLER_PLAINTEXT", "true")
	check("sidecar.invalid:7600", allowed)
	check("sidecar.invalid:7600", rejected, onceward.Plaintext(false))
}

func TestAnOptionOfDialIsNotIgnoredElsewhere(t *testing.T) {
	_, err := call(t, dial(t), returning(1), onceward.Token("ow_a"))
	namesCause(t, err, "options of Dial")
	_, err = call(t, onceward.New(connect(t), onceward.Token("ow_a")), returning(1))
	namesCause(t, err, "options of Dial")
}
