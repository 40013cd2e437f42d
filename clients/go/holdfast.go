// Package holdfast runs work in one pod at a time, using the locks of the pod's Holdfast sidecar.
//
// Each work function gets a context that is cancelled before another pod can hold the lock, even if the sidecar is
// frozen. [context.Cause] then wraps [ErrLost]. The lock is released when the work function returns or panics, so the
// function must wait for the goroutines that it starts.
package holdfast

import (
	"cmp"
	"errors"
	"os"
	"strings"
)

// The errors that a [Client] returns. They may be wrapped, so test for them with [errors.Is].
var (
	// ErrHeld means that a live caller held the key at the end of the wait, or at the time of a [Client.TryWithKey]
	// call. The work has not run.
	ErrHeld = errors.New("holdfast: another caller holds the key")
	// ErrLost means that the lease was lost before the work finished. Another pod may do the same work. The message says
	// if the lock's maxHold or a revocation ended the lease of a key.
	ErrLost = errors.New("holdfast: the lease was lost")
	// ErrUnavailable means that the sidecar was unreachable or had no Redis quorum for ten seconds, or for the call's
	// wait time if that is longer. The work has not run.
	ErrUnavailable = errors.New("holdfast: the sidecar is unavailable")
	// ErrNested means that the caller is already running work under the same key, Leader lock or Shards lock. Locks are
	// not reentrant.
	//
	// A call for a key gets this error if it runs on the goroutine of the work that holds the key, or has that work's
	// context, even if the lock allows several holders. Any other call waits, such as that of a detached goroutine with
	// [context.WithoutCancel].
	ErrNested = errors.New("holdfast: the lock is not reentrant")
	// ErrRefused means that the call is invalid, for example because the pod has no such lock. A retry does not help.
	ErrRefused = errors.New("holdfast: the call was refused")
)

// A Client acquires locks through one sidecar. It is safe for concurrent use, does not need to be closed, and never
// uses an HTTP proxy. It logs to the default logger of [log/slog].
type Client struct {
	url           string
	allowsOverrun bool
}

// New returns a client of the sidecar at $HOLDFAST_URL, or else at http://127.0.0.1:4040.
func New(options ...ClientOption) *Client {
	return NewAt(cmp.Or(strings.TrimSpace(os.Getenv("HOLDFAST_URL")), "http://127.0.0.1:4040"), options...)
}

// NewAt returns a client of the sidecar at a URL such as http://127.0.0.1:4050.
func NewAt(url string, options ...ClientOption) *Client {
	c := &Client{url: strings.TrimRight(url, "/")}
	for _, option := range options {
		option(c)
	}
	return c
}
