package holdfast

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

const (
	// overrunExitCode is EX_SOFTWARE of sysexits.h. All clients use this code.
	overrunExitCode = 70
	// minTimeToStop is how long work may run after it was told to stop, even without validity. After a process pause,
	// the lease has already expired when the work first has a chance to notice.
	minTimeToStop = time.Second
	// overrunLogTimeout is how long a blocked logger or a full pipe may delay the exit.
	overrunLogTimeout = 200 * time.Millisecond
	// minKeyReleaseTimeout is how long the release of a key waits for its response even if an overrun is near.
	minKeyReleaseTimeout = 200 * time.Millisecond
)

// A ClientOption changes the behavior of a [Client].
type ClientOption func(*Client)

// ExitOnOverrun sets whether the process exits if the work of a leader or a shard overruns, which it does by default.
// Work overruns if it still runs at the end of its validity, or one second after the loss of its lease has cancelled its
// context if that is later. The client then logs why, and calls [os.Exit] with the code 70. Keys and the package
// holdfasttest never cause an exit.
//
// Pass false only if all writes of that work are fenced, because it then continues beside the next holder's.
func ExitOnOverrun(exits bool) ClientOption {
	return func(c *Client) { c.allowsOverrun = !exits }
}

// termsThatExitOnOverrun has a *term as a key while work is running whose overrun would exit the process.
var termsThatExitOnOverrun sync.Map

// exitsOnOverrun reports whether an overrun exits the process, for work under a term that r grants. holdfast-run is
// exempt, because it kills its program itself.
func (c *Client) exitsOnOverrun(ctx context.Context, r response) bool {
	return !c.allowsOverrun && !r.IsInMemory && supervision.FromContext(ctx) == nil
}

// runWork calls the work of a leader or a shard. Only while that call lasts can an overrun exit the process.
func (t *term) runWork(exitsOnOverrun bool, work func() error) error {
	if exitsOnOverrun {
		termsThatExitOnOverrun.Store(t, nil)
		defer termsThatExitOnOverrun.Delete(t)
	}
	return work()
}

// onOverrunTimer exits the process or logs a warning if the validity has expired before the term is released. Until
// then it resets the timer, because a hand-over keeps extending the validity while the work stops.
func (t *term) onOverrunTimer() {
	t.mu.Lock()
	left, isReleased, reason := t.deadline-clock.Now(), t.isReleased, t.lossErr
	if !isReleased && left > 0 {
		t.overrunTimer.Reset(left)
	}
	t.mu.Unlock()
	if isReleased || left > 0 {
		return
	}
	const overrun = "the work still runs, and another pod may do the same now; pass its context to each step, or stop it with context.AfterFunc"
	if _, exits := termsThatExitOnOverrun.Load(t); exits {
		logAndExit("exiting, because "+overrun+"; if all its writes are fenced, use ExitOnOverrun(false)", t.name, reason)
	}
	slog.Warn(overrun, "lock", t.name, "reason", reason)
}

// logAndExit also writes to standard error, because the logger may buffer or drop the line.
func logAndExit(message, lock string, reason error) {
	time.AfterFunc(overrunLogTimeout, func() { os.Exit(overrunExitCode) })
	fmt.Fprintf(os.Stderr, "holdfast: %s: %s (%v)\n", lock, message, reason)
	slog.Error(message, "lock", lock, "reason", reason)
	os.Exit(overrunExitCode)
}

// keyReleaseTimeout returns how long the release of a key may wait for the sidecar. The work of a leader or a shard may
// be the one that releases the key, so the wait ends when such work must stop. Otherwise an unresponsive sidecar would
// make that work overrun.
func keyReleaseTimeout() time.Duration {
	timeout := requestTimeout
	termsThatExitOnOverrun.Range(func(key, _ any) bool {
		t := key.(*term)
		t.mu.Lock()
		defer t.mu.Unlock()
		timeout = min(timeout, t.workTimeLeftLocked())
		return true
	})
	return max(timeout, minKeyReleaseTimeout)
}
