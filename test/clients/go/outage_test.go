package client_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

// outage is a store that is down. It executes Begins but loses their responses, and executes no Complete.
type outage struct {
	begins, completes atomic.Bool
	// retryDelay makes the caller give up immediately if it is beyond the call's timeout.
	retryDelay time.Duration
	// afterLoss, if set, is called for each lost response.
	afterLoss func()
	// beforeComplete, if set, is called before each Complete is sent.
	beforeComplete func()
}

type outageStream struct {
	grpc.ClientStream
	*outage
}

func (s outageStream) SendMsg(message any) error {
	request := message.(*oncewardv1.SessionRequest)
	if request.GetComplete() != nil && s.beforeComplete != nil {
		s.beforeComplete()
	}
	if request.GetComplete() != nil && s.completes.Load() {
		// The sidecar rejects a call without content, and that becomes the outage's error.
		message = &oncewardv1.SessionRequest{CorrelationId: request.CorrelationId}
	}
	return s.ClientStream.SendMsg(message)
}

func (s outageStream) RecvMsg(message any) error {
	err := s.ClientStream.RecvMsg(message)
	response := message.(*oncewardv1.SessionResponse)
	if response.GetError() != nil || response.GetBegin() != nil && s.begins.Load() {
		delay := &errdetails.RetryInfo{RetryDelay: durationpb.New(s.retryDelay)}
		down := need(status.New(codes.Unavailable, "the store is down").WithDetails(delay))
		response.Answer = &oncewardv1.SessionResponse_Error{Error: down.Proto()}
		if s.afterLoss != nil {
			s.afterLoss()
		}
	}
	return err
}

func (o *outage) client(t *testing.T) *onceward.Client {
	conn := need(grpc.NewClient(variable(t, "ONCEWARD_ADDRESS"), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStreamInterceptor(func(
			ctx context.Context, description *grpc.StreamDesc, conn *grpc.ClientConn, method string,
			open grpc.Streamer, options ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			stream, err := open(ctx, description, conn, method, options...)
			return outageStream{stream, o}, err
		})))
	client := onceward.New(conn, onceward.LeaseTime(time.Second))
	t.Cleanup(func() { client.Close(); conn.Close() })
	return client
}

func awaitState(t *testing.T, state oncewardv1.Record_State) {
	t.Helper()
	sidecar := oncewardv1.NewIdempotencyServiceClient(connect(t))
	request := &oncewardv1.GetRequest{Address: &oncewardv1.RecordAddress{Operation: "pay", Key: keyOf(t)}}
	eventually(t, state.String(), func() bool { return need(sidecar.Get(t.Context(), request)).Record.GetState() == state })
}

func attemptNumber(_ context.Context, a *onceward.Attempt) (int, error) { return a.Number, nil }

func TestABeginWhoseResponseWasLostIsReleasedAfterTheOutage(t *testing.T) {
	o := &outage{retryDelay: time.Minute}
	client := o.client(t)
	o.begins.Store(true)
	_, err := call(t, client, attemptNumber)
	equal(t, outcomeOf(err), onceward.NoAnswer)
	awaitState(t, oncewardv1.Record_UNKNOWN)
	o.begins.Store(false)
	awaitState(t, oncewardv1.Record_RETRYABLE)
	equal(t, need(call(t, client, attemptNumber)), 1)
}

func TestABeginThatIsRetriedAfterItsLeaseRuns(t *testing.T) {
	o := &outage{retryDelay: 2 * time.Second}
	o.afterLoss = func() { o.begins.Store(false) }
	o.begins.Store(true)
	equal(t, need(call(t, o.client(t), attemptNumber)), 1)
}

func TestAKnownOutcomeIsStoredAfterTheOutage(t *testing.T) {
	for state, outcome := range map[oncewardv1.Record_State]error{
		oncewardv1.Record_SUCCEEDED: nil,
		oncewardv1.Record_FAILED:    onceward.Fatal(errBroken),
		oncewardv1.Record_RETRYABLE: onceward.Retryable(errBroken),
	} {
		t.Run(state.String(), func(t *testing.T) {
			t.Parallel()
			o := &outage{retryDelay: time.Minute}
			o.completes.Store(true)
			_, err := call(t, o.client(t), func(context.Context, *onceward.Attempt) (int, error) { return 1, outcome })
			equal(t, err != nil, true)
			awaitState(t, oncewardv1.Record_UNKNOWN)
			o.completes.Store(false)
			awaitState(t, state)
		})
	}
}

func TestCloseReportsTheOutcomesThatItCouldNotStore(t *testing.T) {
	logs, o := captureLogs(t), &outage{retryDelay: time.Minute}
	client := o.client(t)
	o.completes.Store(true)
	_, err := call(t, client, returning(1))
	equal(t, errors.As(err, new(*onceward.NotStored)), true)
	client.Close()
	equal(t, logs.count("keys=1"), 1)
}

func TestCloseStoresAResultWhoseBackgroundTryIsRunning(t *testing.T) {
	for name, failingTries := range map[string]int32{"the try succeeds": 1, "the try fails": 2} {
		t.Run(name, func(t *testing.T) {
			logs, o := captureLogs(t), &outage{retryDelay: time.Minute}
			running, closed := make(chan struct{}), make(chan struct{})
			var tries atomic.Int32
			o.beforeComplete = func() {
				try := tries.Add(1)
				if try == 2 {
					close(running)
					select {
					case <-closed:
					case <-time.After(100 * time.Millisecond):
					}
				}
				o.completes.Store(try <= failingTries)
			}
			client := o.client(t)
			_, err := call(t, client, returning(1))
			if !errors.As(err, new(*onceward.NotStored)) {
				t.Fatalf("got %v, want NotStored", err)
			}
			<-running
			client.Close()
			close(closed)
			equal(t, logs.count("keys=1"), 0)
			equal(t, need(call(t, dial(t), returning(2))), 1)
		})
	}
}
