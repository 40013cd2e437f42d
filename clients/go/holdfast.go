// Package holdfast runs work in one pod at a time, with the locks of the pod's Holdfast sidecar.
//
// Each kind of work gets a context that ends before another pod can hold the lock, even if the sidecar is frozen.
// [context.Cause] then wraps [ErrLost]. The lock is released when the work has returned or panicked, so
// the work must wait for the goroutines that it starts.
package holdfast

import (
	"cmp"
	"errors"
	"os"
	"strings"
)

// Test for these errors with [errors.Is].
var (
	// ErrHeld means that another caller held a key for the whole wait, or when it was tried. The work has not run.
	ErrHeld = errors.New("holdfast: another caller holds the key")
	// ErrLost means that the lease was lost before the work had ended. Another pod may do the same work.
	ErrLost = errors.New("holdfast: the lease was lost")
	// ErrUnavailable means that the sidecar did not respond or had no quorum for ten seconds, or for the wait if that
	// is longer. The work has not run.
	ErrUnavailable = errors.New("holdfast: the sidecar is unavailable")
	// ErrNested means that the caller already runs work under this key, leadership or lock of shards.
	// A goroutine that the work does not wait for can wait for the same key, with a context from outside the work.
	// [context.WithoutCancel] is not enough, because it keeps the values that name the work's keys.
	ErrNested = errors.New("holdfast: the lock is not reentrant")
	// ErrRefused means that the call is wrong, for example because the pod has no such lock. A retry does not help.
	ErrRefused = errors.New("holdfast: the call was refused")
)

// A Client calls one sidecar, and never uses a proxy. It is safe for concurrent use, and needs no closing.
// It logs to the default logger of [log/slog].
type Client struct {
	url string
}

// New returns a client of the sidecar at $HOLDFAST_URL, or else at http://127.0.0.1:4040.
func New() *Client {
	return NewAt(cmp.Or(strings.TrimSpace(os.Getenv("HOLDFAST_URL")), "http://127.0.0.1:4040"))
}

// NewAt returns a client of the sidecar at a URL such as http://127.0.0.1:4050.
func NewAt(url string) *Client {
	return &Client{url: strings.TrimRight(url, "/")}
}
