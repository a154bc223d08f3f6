// Package oncewardgrpc answers repeated calls of a gRPC server with the answer to the first one.
package oncewardgrpc

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"

	"github.com/onceward/onceward/clients/go"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// keyMax is the longest idempotency key, in bytes: what a record's key may have, 512, without the scope before it.
const keyMax = 479

// Ambiguous says what becomes of a call whose handler ends with an error after which nobody knows whether its effect
// has happened, such as INTERNAL.
type Ambiguous int

const (
	// Hold keeps the call from running again until an operator has looked. It is the default, and right for money.
	Hold Ambiguous = iota
	// Store keeps the error, and repeats it.
	Store
	// Retry lets the next call run the handler again.
	Retry
)

// Method says how the calls of one kind of request are guarded.
type Method struct {
	request   reflect.Type
	key       func(proto.Message) string
	options   func(proto.Message) []onceward.Option
	ambiguous Ambiguous
}

// Key guards the calls with this type of request by the key that it finds in them. The options are made of the request,
// too: give onceward.Fingerprint where two tries of one call differ, as in the time of sending.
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

// OnAmbiguous returns the same method with another way to treat ambiguous errors.
func (m Method) OnAmbiguous(mode Ambiguous) Method {
	m.ambiguous = mode
	return m
}

// UnaryServerInterceptor runs the handler once for each key of the given methods, and gives later calls its answer.
// Other calls pass. After UNAUTHENTICATED, ABORTED and RESOURCE_EXHAUSTED the next call runs the handler, so answer so
// only if nothing has happened.
//
// The scope says whose keys they are, such as the id of the user or the tenant. Without it one customer would read the
// answer of another.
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
		digest := sha256.Sum256([]byte(owner)) // It may be a credential.
		call := &call{handler: handler, request: request, ambiguous: method.ambiguous}
		options := append([]onceward.Option{onceward.Detached(), onceward.Fingerprint(payload)}, method.options(message)...)
		operation := strings.TrimPrefix(info.FullMethod, "/")
		stored, err := onceward.Once(ctx, client, operation, hex.EncodeToString(digest[:16])+":"+key, call.run, options...)
		var notRun *onceward.NotRun
		switch {
		case call.ran && !errors.As(err, &notRun): // The effect's row may belong to a different request.
			return call.response, call.err // Whether or not it was stored: the handler has done what it says.
		case errors.As(err, &notRun):
			return nil, refusalOf(notRun)
		}
		_ = grpc.SetHeader(ctx, metadata.Pairs("idempotent-replayed", "true"))
		return answerOf(stored)
	}
}
