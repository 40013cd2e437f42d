package holdfast

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

func TestOnlyAWaitUntilTheDeadlineForABusyKeyIsReported(t *testing.T) {
	const timeout, late, long = time.Hour, 55 * time.Minute, 5 * time.Hour
	expired, cancel := context.WithDeadline(context.Background(), time.Now())
	defer cancel()
	cancelled, cancel := context.WithTimeout(context.Background(), time.Minute)
	cancel()
	defer slog.SetDefault(slog.Default())
	for _, each := range []struct {
		name                    string
		ctx                     context.Context
		request                 keyRequest
		waited                  time.Duration
		processGotKeyDuringWait bool
		warnings                int
	}{
		{"it got the key late", expired, keyRequest{maxWait: long}, late, true, 1},
		{"it waited while other calls got the key", expired, keyRequest{maxWait: long}, timeout, true, 1},
		{"it has no Wait", expired, keyRequest{}, late, true, 1},
		{"its Wait is negative", expired, keyRequest{maxWait: -time.Second}, late, true, 1},
		{"nobody got the key", expired, keyRequest{maxWait: long}, timeout, false, 0},
		{"its work was slow", expired, keyRequest{maxWait: long}, time.Minute, true, 0},
		{"the sidecar delayed a short wait", expired, keyRequest{maxWait: timeout / 2}, late, true, 0},
		{"it was cancelled", cancelled, keyRequest{maxWait: long}, late, true, 0},
		{"it has no deadline", context.Background(), keyRequest{maxWait: long}, late, true, 0},
		{"it is a call of Once", expired, keyRequest{keepFor: new(time.Duration)}, late, true, 0},
	} {
		var log bytes.Buffer
		slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
		each.request.startedAt = clock.Now() - timeout
		var limiter callLimiter
		for range 2 {
			limiter.warnIfWaitConsumedDeadline(each.ctx, each.request, callOutcome{completedAt: each.request.startedAt + each.waited, processGotKeyDuringWait: each.processGotKeyDuringWait})
		}
		if got := strings.Count(log.String(), "deadline;"); got != each.warnings {
			t.Errorf("%s: got %d warnings, want %d", each.name, got, each.warnings)
		}
	}
}
