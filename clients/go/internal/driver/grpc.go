package driver

import (
	"context"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardgrpc"
	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

type grpcCall struct {
	Key, Scope, Ambiguous string
	WaitMs                *int         `json:"wait_ms"`
	RetryOn               []codes.Code `json:"retry_on"`
	Repeatable            bool
	Handler               struct {
		Returns, Text string
		Status        codes.Code
	}
}

// answerHeaders is a fake server stream that records the response headers.
type answerHeaders struct {
	grpc.ServerTransportStream
	sent metadata.MD
}

func (h *answerHeaders) SetHeader(header metadata.MD) error {
	h.sent = metadata.Join(h.sent, header)
	return nil
}

func (c *grpcCall) run(client *onceward.Client) result {
	runs := 0
	handler := func(context.Context, any) (any, error) {
		runs++
		if c.Handler.Status != codes.OK {
			return nil, status.Error(c.Handler.Status, c.Handler.Text)
		}
		return wrapperspb.String(c.Handler.Returns), nil
	}
	modes := map[string]oncewardgrpc.Ambiguous{"store": oncewardgrpc.Store, "retry": oncewardgrpc.Retry}
	var options []func(*wrapperspb.StringValue) onceward.Option
	for _, option := range waitOf(c.WaitMs) {
		options = append(options, func(*wrapperspb.StringValue) onceward.Option { return option })
	}
	if c.Repeatable {
		options = append(options, func(*wrapperspb.StringValue) onceward.Option { return onceward.Repeatable() })
	}
	guard := oncewardgrpc.UnaryServerInterceptor(client, func(context.Context) string { return c.Scope },
		oncewardgrpc.Key((*wrapperspb.StringValue).GetValue, options...).OnAmbiguous(modes[c.Ambiguous]).RetryOn(c.RetryOn...))
	headers := &answerHeaders{}
	ctx := grpc.NewContextWithServerTransportStream(context.Background(), headers)
	info := &grpc.UnaryServerInfo{FullMethod: "/conformance.Charges/Charge"}
	response, err := guard(ctx, wrapperspb.String(c.Key), info, handler)
	told := result{
		"code": code.Code_name[int32(status.Code(err))], "text": status.Convert(err).Message(),
		"replayed": len(headers.sent["idempotent-replayed"]) > 0, "handler_runs": runs,
	}
	if message, found := response.(*wrapperspb.StringValue); found {
		told["returns"] = message.GetValue()
	}
	for _, detail := range status.Convert(err).Details() {
		if info, found := detail.(*errdetails.RetryInfo); found {
			told["retry_after_ms"] = info.RetryDelay.AsDuration().Milliseconds()
		}
	}
	return told
}
