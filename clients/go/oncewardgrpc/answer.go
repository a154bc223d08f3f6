package oncewardgrpc

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/shared"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	contentType = "application/protobuf"
	// typeName is the result metadata entry that holds the full name of the stored message.
	typeName = "message"
	// atOnce is the minimal backoff, used after an error that allows a retry.
	atOnce = time.Millisecond
)

var (
	// temporaryCodes invite a retry, so they cannot be stored. They do not prove that nothing has happened.
	temporaryCodes = []codes.Code{codes.Unauthenticated, codes.Aborted, codes.ResourceExhausted}
	// ambiguousCodes are the equivalent of a 5xx.
	ambiguousCodes = []codes.Code{
		codes.Canceled, codes.Unknown, codes.DeadlineExceeded, codes.Internal, codes.Unavailable, codes.DataLoss,
	}
)

// call is one run of a handler.
type call struct {
	handler   grpc.UnaryHandler
	request   any
	ambiguous Ambiguous
	retryOn   []codes.Code
	ran       bool
	response  any
	err       error
}

// run is the effect. It calls the handler, and decides the outcome by the handler's status.
func (c *call) run(ctx context.Context, attempt *onceward.Attempt) (onceward.Result, error) {
	c.ran = true
	c.response, c.err = c.handler(ctx, c.request)
	code, mark := status.Code(c.err), shared.MarkOf(ctx, c.err)
	switch {
	case code == codes.OK:
		message, found := c.response.(proto.Message)
		if !found {
			return onceward.Result{}, fmt.Errorf("the handler returned %T, which is not a protobuf message", c.response)
		}
		return resultOf(message)
	case mark.Kind == shared.Fatal:
		return resultOf(status.Convert(c.err).Proto())
	case mark.Kind == shared.Retryable:
		return onceward.Result{}, onceward.RetryableAfter(c.err, max(mark.Pause, atOnce))
	}
	isListed := slices.Contains(c.retryOn, code)
	if isListed && mark.Kind != shared.Foreign && mark.Kind != shared.OfInnerCall {
		return onceward.Result{}, onceward.RetryableAfter(c.err, atOnce)
	}
	// A doubtful error is never stored. That includes an error while an inner Once or a transaction of the handler can
	// still succeed on a retry.
	isAmbiguous := slices.Contains(ambiguousCodes, code)
	isDoubtful := isListed || mark.Kind == shared.Foreign || slices.Contains(temporaryCodes, code) ||
		!isAmbiguous && attempt.HasPendingCall()
	switch {
	case (isAmbiguous || isDoubtful) && c.ambiguous == Retry:
		return onceward.Result{}, onceward.RetryableAfter(c.err, atOnce)
	case isDoubtful, isAmbiguous && c.ambiguous == Hold:
		return onceward.Result{}, c.err // After a rollback, it is the Retryable of InTx.
	}
	return resultOf(status.Convert(c.err).Proto())
}

func resultOf(message proto.Message) (onceward.Result, error) {
	body, err := proto.Marshal(message)
	name := string(message.ProtoReflect().Descriptor().FullName())
	return onceward.Result{Body: body, ContentType: contentType, Metadata: map[string]string{typeName: name}}, err
}

// answerOf decodes a stored response or status, as the handler returned it.
func answerOf(stored onceward.Result) (any, error) {
	kind, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(stored.Metadata[typeName]))
	if err != nil {
		return nil, refusalOf(&onceward.NotRun{Outcome: onceward.ResultGone})
	}
	message := kind.New().Interface()
	if err := proto.Unmarshal(stored.Body, message); err != nil {
		return nil, refusalOf(&onceward.NotRun{Outcome: onceward.ResultGone})
	}
	if failure, failed := message.(*rpcstatus.Status); failed {
		return nil, status.FromProto(failure).Err()
	}
	return message, nil
}

// refusalOf converts a NotRun to a gRPC status, with a retry delay if one is known.
func refusalOf(notRun *onceward.NotRun) error {
	code := codes.FailedPrecondition
	switch notRun.Outcome {
	case onceward.Mismatch:
		code = codes.InvalidArgument
	case onceward.InProgress, onceward.BackingOff:
		code = codes.Aborted
	case onceward.Refused:
		code = codes.Internal
	case onceward.NoAnswer:
		code = codes.Unavailable
	case onceward.Denied: // Hide the service's role and namespace from its callers. The client has logged them.
		return status.Error(codes.Unavailable, "the call was not processed: retry it")
	}
	refusal := status.New(code, notRun.Error())
	if notRun.RetryAfter > 0 {
		info := &errdetails.RetryInfo{RetryDelay: durationpb.New(notRun.RetryAfter)}
		if detailed, err := refusal.WithDetails(info); err == nil {
			refusal = detailed
		}
	}
	return refusal.Err()
}
