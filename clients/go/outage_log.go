package onceward

import (
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"
)

// outageLog logs why calls cannot begin, because a middleware turns their error into a 503 that hides the cause.
type outageLog struct {
	conn       grpc.ClientConnInterface
	mu         sync.Mutex
	quietUntil time.Time
}

// warn logs at most once a minute.
func (l *outageLog) warn(notRun *NotRun) {
	if notRun.Outcome != NoAnswer || !l.isDue() {
		return
	}
	address := "unknown"
	if conn, named := l.conn.(interface{ Target() string }); named {
		address = conn.Target()
	}
	slog.Warn("onceward: a call to the sidecar failed, so its effect was not run",
		"address", address, "cause", notRun.reason())
}

func (l *outageLog) isDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().Before(l.quietUntil) {
		return false
	}
	l.quietUntil = time.Now().Add(time.Minute)
	return true
}
