package onceward

import (
	"fmt"
	"slices"

	"github.com/onceward/onceward/clients/go/internal/shared"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// errSidecarTooOld has the code Unimplemented, which is not retried, and for which no consumer dead-letters a message.
var errSidecarTooOld = status.Errorf(codes.Unimplemented,
	"client %s needs a sidecar at least as new, so upgrade the sidecar first", shared.ClientVersion)

// isOlder reports whether the major and minor version of a sidecar are below this client's. Such a sidecar ignores the
// request fields that it does not know, such as a limit on retries. An empty version is older.
func isOlder(version string) bool {
	return version != shared.ClientVersion && slices.Compare(majorMinor(version), majorMinor(shared.ClientVersion)) < 0
}

func majorMinor(version string) []int {
	var major, minor int
	_, _ = fmt.Sscanf(version, "%d.%d", &major, &minor) // A missing number stays 0.
	return []int{major, minor}
}
