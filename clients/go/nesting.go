package holdfast

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// heldKeys records which keys the running work of this process holds through one sidecar, to detect nested calls. It is
// safe for concurrent use.
type heldKeys struct {
	mu      sync.Mutex
	holders map[lockKey][]keyHolder // A lock with several holders can have several for a key.
}

type lockKey struct{ lock, name string }

// A keyHolder is work that runs under a key.
type keyHolder struct {
	term      *term
	goroutine string
}

// add records that the calling goroutine runs work under these keys, until it calls remove.
func (h *heldKeys) add(lock string, names []string, t *term) {
	holder := keyHolder{t, goroutineID()}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.holders == nil {
		h.holders = map[lockKey][]keyHolder{}
	}
	for _, name := range names {
		key := lockKey{lock, name}
		h.holders[key] = append(h.holders[key], holder)
	}
}

func (h *heldKeys) remove(lock string, names []string, t *term) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range names {
		key := lockKey{lock, name}
		if h.holders[key] = slices.DeleteFunc(h.holders[key], func(each keyHolder) bool { return each.term == t }); len(h.holders[key]) == 0 {
			delete(h.holders, key)
		}
	}
}

// of returns the work that holds any of these keys with a valid lease.
func (h *heldKeys) of(lock string, names []string) (holders []keyHolder) {
	h.mu.Lock()
	for _, name := range names {
		holders = append(holders, h.holders[lockKey{lock, name}]...)
	}
	h.mu.Unlock()
	return slices.DeleteFunc(holders, func(each keyHolder) bool { return each.term.validFor() == 0 })
}

// isNested reports whether a call for these keys certainly cannot outlast work that holds one of them: it runs on that
// work's goroutine, or its context is cancelled exactly when that work's is.
//
// The values of a context prove nothing. They pass through context.WithoutCancel to a detached goroutine, which gets the
// key after the work, and a nested call that is given an outer context lacks them.
func (h *heldKeys) isNested(ctx context.Context, lock string, names []string) bool {
	holders := h.of(lock, names)
	if len(holders) == 0 {
		return false
	}
	goroutine := goroutineID()
	return slices.ContainsFunc(holders, func(each keyHolder) bool {
		return each.goroutine == goroutine || each.term.ctx.Done() == ctx.Done()
	})
}

// goroutineID returns the number in the first line of the stack trace, such as "goroutine 18 [running]:". The runtime
// never reuses it.
func goroutineID() string {
	var trace [32]byte
	return strings.Fields(string(trace[:runtime.Stack(trace[:], false)]))[1]
}
