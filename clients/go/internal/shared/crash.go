package shared

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// ErrSimulatedCrash is what oncewardtest returns to an attempt that died in a crash. No retry can store its outcome.
var ErrSimulatedCrash = status.Error(codes.FailedPrecondition, "oncewardtest.CrashAfterEffect simulated a crash")
