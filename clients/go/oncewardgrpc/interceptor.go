// Package oncewardgrpc is a gRPC server interceptor that runs a call once and replays its response to retries.
package oncewardgrpc

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/shared"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// keyMax is the maximum length of an idempotency key, in bytes: the sidecar's limit of 512, minus the scope prefix.
const keyMax = 479

// Ambiguous selects what happens when a handler returns an error that leaves its outcome unknown, such as INTERNAL.
// [Store] does not apply to UNAUTHENTICATED, ABORTED and RESOURCE_EXHAUSTED.
type Ambiguous int

const (
	// Hold blocks the key until an operator resolves it. It is the default, and the safe choice for payments.
	Hold Ambiguous = iota
	// Store stores the error and replays it to retries.
	Store
	// Retry lets a retry run the handler again.
	Retry
)

// Method configures the guard for one request type. Create it with [Key].
type Method struct {
	request   reflect.Type
	key       func(proto.Message) string
	options   func(proto.Message) []onceward.Option
	ambiguous Ambiguous
	retryOn   []codes.Code
}

// Key guards the calls that have this request type, using the idempotency key that key extracts. Each option is
// computed from the request too. The default fingerprint is the whole request, so pass [onceward.Fingerprint] if a
// field such as a timestamp changes between retries.
func Key[Request proto.Message](key func(Request) string, options ...func(Request) onceward.Option) Method {
	return Method{
		request: reflect.TypeFor[Request](),
		key:     func(request proto.Message) string { return key(request.(Request)) },
		options: func(request proto.Message) []onceward.Option {
			var made []onceward.Option
			for _, option := range options {
				made = append(made, option(request.(Request)))
			}
			return made
		},
	}
}

// OnAmbiguous returns a copy of the method with another mode for ambiguous errors. The default is [Hold].
func (m Method) OnAmbiguous(mode Ambiguous) Method {
	m.ambiguous = mode
	return m
}

// RetryOn returns a copy of the method for which these codes let a retry run the handler again. The default is none.
// List only codes that the method returns if nothing has happened: an error that it passes on from another gRPC call
// looks like its own. It panics unless every code is an error code.
func (m Method) RetryOn(listed ...codes.Code) Method {
	for _, code := range listed {
		if code == codes.OK || code > codes.Unauthenticated {
			panic(fmt.Sprint("oncewardgrpc: RetryOn must list error codes, such as ResourceExhausted, but has ", code))
		}
	}
	m.retryOn = slices.Clone(listed)
	return m
}

// UnaryServerInterceptor runs the handler of the given methods once per key, and replays its response to retries. Other
// calls pass through. Authenticate and limit rates before the interceptor, because UNAUTHENTICATED, ABORTED and
// RESOURCE_EXHAUSTED leave the outcome unknown unless [Method.RetryOn] lists them.
//
// scope returns the owner of the key, such as the ID of the user or tenant, so that clients cannot read each other's
// responses.
func UnaryServerInterceptor(
	client *onceward.Client, scope func(context.Context) string, methods ...Method,
) grpc.UnaryServerInterceptor {
	guarded := map[reflect.Type]Method{}
	for _, method := range methods {
		guarded[method.request] = method
	}
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		method, found := guarded[reflect.TypeOf(request)]
		if !found {
			return handler(ctx, request)
		}
		message := request.(proto.Message)
		key, owner := method.key(message), scope(ctx)
		if key == "" || owner == "" {
			return nil, status.Error(codes.InvalidArgument, "the call needs an idempotency key and a caller identity")
		}
		if len(key) > keyMax {
			return nil, status.Errorf(codes.InvalidArgument,
				"the idempotency key has %d bytes, and may have %d: use a hash of it", len(key), keyMax)
		}
		payload, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
		if err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
		digest := sha256.Sum256([]byte(owner)) // Hashed, because the scope may be a credential.
		call := &call{handler: handler, request: request, ambiguous: method.ambiguous, retryOn: method.retryOn}
		options := append([]onceward.Option{onceward.Detached(), onceward.Fingerprint(payload)}, method.options(message)...)
		operation := strings.TrimPrefix(info.FullMethod, "/")
		stored, err := onceward.Once(ctx, client, operation, hex.EncodeToString(digest[:16])+":"+key, call.run, options...)
		var notRun *onceward.NotRun
		switch {
		case errors.Is(err, shared.ErrUncommitted) && call.err == nil:
			return nil, status.Error(codes.Internal, "the outcome of the call is unknown")
		// If the handler ran, return its response. The exception is a NotRun, which then means that the handler found
		// an effect row from a different request with the same key.
		case call.ran && !errors.As(err, &notRun):
			return call.response, call.err // The handler ran, so its response is valid even if it was not stored.
		case errors.As(err, &notRun):
			return nil, refusalOf(notRun)
		}
		_ = grpc.SetHeader(ctx, metadata.Pairs("idempotent-replayed", "true"))
		return answerOf(stored)
	}
}
