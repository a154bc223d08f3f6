package client_test

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardecho"
	"github.com/onceward/onceward/clients/go/oncewardgin"
	"github.com/onceward/onceward/clients/go/oncewardgrpc"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"golang.org/x/time/rate"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// servers.md shows these rate limiters and logins; program.ci.test.ts checks that it does.

// payments is a provider that reports a rate limit after the second charge.
type payments struct{ charges atomic.Int32 }

func (p *payments) charge() (status int) {
	if p.charges.Add(1) == 2 {
		return http.StatusTooManyRequests
	}
	return http.StatusCreated
}

// check sends requests to a route that allows 20 per second, and expects the password "right".
func (p *payments) check(t *testing.T, post func(key, password string) (status int)) {
	key := keyOf(t)
	equal(t, post(key, "wrong"), 401)
	eventually(t, "the rate limit", func() bool {
		for range 100 {
			post(key, "wrong")
		}
		return post(key, "wrong") == 429
	})
	eventually(t, "the retry", func() bool { return post(key, "right") == 201 })
	eventually(t, "the second charge", func() bool { return post(key+"2", "right") == 429 && p.charges.Load() == 2 })
	eventually(t, "the hold", func() bool { return post(key+"2", "right") == 409 })
	equal(t, p.charges.Load(), 2)
}

func posting(handler http.Handler) func(key, password string) int {
	return func(key, password string) int {
		request, response := httptest.NewRequest("POST", "/charges", nil), httptest.NewRecorder()
		request.Header.Set("Idempotency-Key", key)
		request.SetBasicAuth("ada", password)
		handler.ServeHTTP(response, request)
		return response.Code
	}
}

func TestNetHTTPRejectsBeforeTheMiddleware(t *testing.T) {
	t.Parallel()
	type userKey struct{}
	client, mux, p, limiter := dial(t), http.NewServeMux(), &payments{}, rate.NewLimiter(20, 20)
	limit := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !limiter.Allow() {
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
	authenticate := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			user, password, _ := r.BasicAuth()
			if password != "right" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, user)))
		})
	}
	charges := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(p.charge()) })
	userOf := func(r *http.Request) string { return r.Context().Value(userKey{}).(string) } // the scope
	once := oncewardhttp.IdempotencyKey(client, userOf, oncewardhttp.Required())
	mux.Handle("POST /charges", limit(authenticate(once(charges))))
	p.check(t, posting(mux))
}

func TestEchoRejectsBeforeTheMiddleware(t *testing.T) {
	t.Parallel()
	e, p, once := echo.New(), &payments{}, oncewardecho.IdempotencyKey(dial(t), oneUser)
	checkPassword := func(_, password string, _ echo.Context) (bool, error) { return password == "right", nil }
	charge := func(c echo.Context) error { return c.NoContent(p.charge()) }
	e.Use(middleware.RateLimiter(middleware.NewRateLimiterMemoryStore(20)), middleware.BasicAuth(checkPassword))
	e.POST("/charges", charge, once)
	p.check(t, posting(e))
}

func TestGinRejectsBeforeTheMiddleware(t *testing.T) {
	t.Parallel()
	r, p, once := gin.New(), &payments{}, oncewardgin.IdempotencyKey(dial(t), oneUser)
	limiter, accounts := rate.NewLimiter(20, 20), gin.Accounts{"ada": "right"}
	limit := func(c *gin.Context) {
		if !limiter.Allow() {
			c.AbortWithStatus(429)
		}
	}
	charge := func(c *gin.Context) { c.Status(p.charge()) }
	r.POST("/charges", limit, gin.BasicAuth(accounts), once, charge) // limit calls c.AbortWithStatus(429).
	p.check(t, posting(r))
}

func TestGRPCRejectsBeforeTheInterceptor(t *testing.T) {
	t.Parallel()
	type ChargeRequest = errdetails.RequestInfo
	client, tenantOf, p := dial(t, onceward.Wait(0)), oneUser[context.Context], &payments{}
	rejecting := func(code codes.Code, allows func(context.Context) bool) grpc.UnaryServerInterceptor {
		return func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if !allows(ctx) {
				return nil, status.Error(code, "rejected")
			}
			return next(ctx, request)
		}
	}
	limiter := rate.NewLimiter(20, 20)
	limitInterceptor := rejecting(codes.ResourceExhausted, func(context.Context) bool { return limiter.Allow() })
	authInterceptor := rejecting(codes.Unauthenticated, func(ctx context.Context) bool {
		return metadata.ValueFromIncomingContext(ctx, "password")[0] == "right"
	})
	guard := oncewardgrpc.UnaryServerInterceptor(client, tenantOf, oncewardgrpc.Key((*ChargeRequest).GetRequestId))
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(limitInterceptor, authInterceptor, guard))

	charge := func(_ context.Context, request any) (any, error) {
		if p.charge() == 429 {
			return nil, status.Error(codes.ResourceExhausted, "the provider's limit")
		}
		return request, nil
	}
	handler := func(_ any, ctx context.Context, decode func(any) error, chain grpc.UnaryServerInterceptor) (any, error) {
		request := &ChargeRequest{}
		must(decode(request))
		return chain(ctx, request, &grpc.UnaryServerInfo{FullMethod: "/Pay/Charge"}, charge)
	}
	methods := []grpc.MethodDesc{{MethodName: "Charge", Handler: handler}}
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "Pay", Methods: methods}, nil)
	listener := need(net.Listen("tcp", "127.0.0.1:0"))
	go server.Serve(listener)
	defer server.Stop()
	conn := need(grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer conn.Close()
	statuses := map[codes.Code]int{
		codes.OK: 201, codes.Unauthenticated: 401, codes.Aborted: 409, codes.ResourceExhausted: 429,
	}
	p.check(t, func(key, password string) int {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "password", password)
		return statuses[status.Code(conn.Invoke(ctx, "/Pay/Charge", &ChargeRequest{RequestId: key}, &ChargeRequest{}))]
	})
}

func TestRetryOnDoesNotCoverATimeout(t *testing.T) {
	var s *shop
	once := oncewardhttp.IdempotencyKey(dial(t), oneUser, oncewardhttp.RetryOn(503))
	slow := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	busy := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.charges.Add(1)
		w.WriteHeader(503)
	})
	mux := http.NewServeMux()
	mux.Handle("/inside", once(http.TimeoutHandler(slow, time.Millisecond, "late")))
	mux.Handle("/outside", http.TimeoutHandler(once(busy), time.Minute, "late"))
	s = serve(t, mux)
	s.expectRetry(t, "/inside", "503 late", isHeld)
	s.expectRetry(t, "/outside", "503 ", runsAgain)
}

func TestASuccessIsNotSentIfItsRunningTransactionFails(t *testing.T) {
	client, db := dial(t, onceward.Wait(0)), databases[0].open(t)
	startFailing := func(ctx context.Context) {
		started := make(chan struct{})
		go onceward.InTx(ctx, onceward.AttemptFrom(ctx), db, func(context.Context, *sql.Tx) (int, error) {
			close(started)
			time.Sleep(300 * time.Millisecond)
			return 0, errBroken
		})
		<-started
	}
	s := serve(t, oncewardhttp.IdempotencyKey(client, oneUser)(
		http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { startFailing(r.Context()) })))
	expect(t, s.send(t, "/"), "500 ")
	expect(t, s.send(t, "/"), "409 ")
	equal(t, status.Code(callGuarded(t, client, func(ctx context.Context, request any) (any, error) {
		startFailing(ctx)
		return request, nil
	})), codes.Internal)
}

func TestAGRPCHandlersOwnMarkDecidesWhateverItsCode(t *testing.T) {
	client, limited := dial(t, onceward.Wait(0)), status.Error(codes.ResourceExhausted, "limited")
	guard := oncewardgrpc.UnaryServerInterceptor(client, oneUser,
		oncewardgrpc.Key((*errdetails.RequestInfo).GetRequestId).RetryOn(codes.ResourceExhausted))
	inner := errorOf(call(t, client, func(context.Context, attempt) (int, error) { return 0, onceward.Fatal(limited) }))
	for index, each := range []struct {
		err   error
		again codes.Code
		runs  int
	}{
		{limited, codes.ResourceExhausted, 2}, {onceward.Fatal(limited), codes.ResourceExhausted, 1},
		{onceward.Fatal(status.Error(codes.Internal, "broken")), codes.Internal, 1}, {inner, codes.Aborted, 1},
	} {
		var err error
		request, runs := &errdetails.RequestInfo{RequestId: fmt.Sprint(keyOf(t), index)}, 0
		for range 2 {
			time.Sleep(5 * time.Millisecond) // A released key has a backoff of 1 ms.
			_, err = guard(t.Context(), request, &grpc.UnaryServerInfo{FullMethod: "/Pay/Charge"},
				func(context.Context, any) (any, error) {
					runs++
					return nil, each.err
				})
		}
		equal(t, status.Code(err), each.again)
		equal(t, runs, each.runs)
	}
}

func TestRetryOnRejectsOK(t *testing.T) {
	defer func() { expect(t, fmt.Sprint(recover()), "oncewardgrpc: RetryOn must list error codes") }()
	oncewardgrpc.Method{}.RetryOn(codes.OK)
}
