package holdfast

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const (
	longestWait       = 5 * time.Minute // of one request
	pingTimeout       = 5 * time.Second
	mostLateResponses = 3
)

// An Option changes how keys are acquired.
type Option func(*keyRequest)

// Wait sets how long to wait while another caller holds a key. Without it, [Client.WithKey] waits only until that
// holder shows that it lives, for a third of its lease at most, and takes the key of a holder that has crashed.
func Wait(duration time.Duration) Option {
	return func(r *keyRequest) { r.longest = duration }
}

// WithKey runs work while this process holds a key of a lock of mode Mutex. A key is any text that is not empty.
// It returns the error of the work, the cause of ctx, or one of this package's errors.
// Pass the work's context to inner calls, so that a call for the same key returns [ErrNested].
func (c *Client) WithKey(ctx context.Context, lock, key string, work func(context.Context, Lease) error, options ...Option) error {
	name, err := keyName(key)
	if err != nil {
		return err
	}
	k := keyRequest{path: lockPath(lock) + "/keys/" + url.PathEscape(name) + "/acquire"}
	return c.hold(ctx, lock, []string{name}, k, options, func(ctx context.Context, t *term, r response) error {
		return work(ctx, t.lease(lock, name, r.Slot, r.FencingToken))
	})
}

// WithKeys is like [Client.WithKey] for all of 1 to 16 keys, or none. The work gets a lease for each key.
// Such calls never deadlock, whatever the order of their keys. To get the keys of a holder that has crashed,
// [Wait] for longer than a lease.
func (c *Client) WithKeys(ctx context.Context, lock string, keys []string, work func(context.Context, map[string]Lease) error, options ...Option) error {
	names := make([]string, len(keys))
	for i, key := range keys {
		var err error
		if names[i], err = keyName(key); err != nil {
			return err
		}
	}
	k := keyRequest{path: lockPath(lock) + "/acquire", Keys: names}
	return c.hold(ctx, lock, names, k, options, func(ctx context.Context, t *term, r response) error {
		leases := make(map[string]Lease, len(keys))
		for i, key := range keys {
			leases[key] = t.lease(lock, names[i], 0, r.FencingTokens[names[i]])
		}
		return work(ctx, leases)
	})
}

// A heldKey finds the term of outer work in a context.
type heldKey struct{ url, lock, name string }

func (c *Client) hold(ctx context.Context, lock string, names []string, k keyRequest, options []Option, work func(context.Context, *term, response) error) error {
	for _, name := range names {
		if outer, ok := ctx.Value(heldKey{c.url, lock, name}).(*term); ok && outer.validFor() > 0 {
			return fmt.Errorf("%w: the caller holds %s/%s; pass its lease to the inner work", ErrNested, lock, name)
		}
	}
	for _, option := range options {
		option(&k)
	}
	t, r, err := c.acquire(ctx, k)
	if err != nil {
		return err
	}
	defer c.release(t, r.deletion())
	renewal := request{method: http.MethodPost, path: "/v1/leases/" + r.LeaseID + "/renew"}
	defer time.AfterFunc(t.interval(renewalsPerLease, 0), func() { c.renew(t, renewal) }).Stop()
	ctx = t.ctx
	if r.Slot == noSlot {
		for _, name := range names {
			ctx = context.WithValue(ctx, heldKey{c.url, lock, name}, t)
		}
	}
	return t.result(work(ctx, t, r))
}

func (r response) deletion() request {
	return request{method: http.MethodDelete, path: "/v1/leases/" + r.LeaseID}
}

// isKnownRequest reports that the sidecar knows the request's id with another wait, or that its lease has ended.
func (r response) isKnownRequest() bool {
	return r.status == http.StatusConflict && r.Holder == nil
}

type keyRequest struct {
	Keys      []string `json:"keys,omitempty"`
	Wait      string   `json:"wait,omitempty"`
	WaitFor   string   `json:"waitFor,omitempty"`
	RequestID string   `json:"requestId"`

	path    string
	longest time.Duration
}

func (c *Client) acquire(ctx context.Context, k keyRequest) (*term, response, error) {
	begun, late, isPending := time.Now(), 0, false
	for ctx.Err() == nil {
		var r response
		var err error
		if isPending {
			r, err = c.findLease(ctx, k)
		} else {
			left := min(max(k.longest-time.Since(begun), 0), longestWait)
			k.RequestID = strconv.FormatUint(rand.Uint64(), 36) + strconv.FormatUint(rand.Uint64(), 36)
			if k.longest <= 0 && k.Keys == nil {
				k.WaitFor = "vanished"
			} else {
				k.Wait = strconv.FormatInt(left.Milliseconds(), 10) + "ms"
			}
			r, err = c.sendWhileAlive(ctx, left, k)
		}
		hasWaited := !isPending && time.Since(begun) >= k.longest
		isPending = r.status == 0
		switch {
		case errors.Is(err, ErrUnavailable) && (ctx.Err() != nil || time.Since(begun) < max(k.longest, requestTimeout)):
			sleep(ctx, retryDelay, nil)
		case err != nil:
			return nil, r, err
		case r.status < 300:
			t := newTerm(ctx, r.grant, r.sentAt)
			if t.check() == nil && ctx.Err() == nil {
				return t, r, nil
			}
			c.release(t, r.deletion())
			if late++; late == mostLateResponses {
				return nil, r, fmt.Errorf("%w: each lease was over when its response came; raise leaseDuration", ErrUnavailable)
			}
		case hasWaited:
			return nil, r, fmt.Errorf("%w: %s", ErrHeld, r.Detail)
		}
	}
	if isPending {
		go c.abandon(k)
	}
	return nil, response{}, context.Cause(ctx)
}

// findLease returns the lease of a request whose response did not arrive, without waiting again. If the sidecar
// knows the id, it refuses another wait, and responds to the original request at once.
func (c *Client) findLease(ctx context.Context, k keyRequest) (response, error) {
	r, err := c.sendWhileAlive(ctx, 0, keyRequest{path: k.path, Keys: k.Keys, RequestID: k.RequestID})
	if r.isKnownRequest() {
		return c.sendWhileAlive(ctx, 0, k)
	}
	return r, err
}

// abandon releases the lease of a cancelled request. The transport may have read its response, and dropped it.
func (c *Client) abandon(k keyRequest) {
	if r, _ := c.findLease(context.Background(), k); r.LeaseID != "" {
		_, _ = c.sendWithin(context.Background(), requestTimeout, r.deletion())
	}
}

// sendWhileAlive has no timeout, because lockDelay may add minutes to the wait. It checks that the sidecar lives.
func (c *Client) sendWhileAlive(ctx context.Context, wait time.Duration, k keyRequest) (response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(wait+pingTimeout, func() {
		for ; ctx.Err() == nil; sleep(ctx, pingTimeout, nil) {
			if r, _ := c.sendWithin(ctx, pingTimeout, request{method: http.MethodGet, path: "/v1.0/healthz/outbound"}); r.status == 0 {
				cancel(errors.New("timeout"))
			}
		}
	}).Stop()
	return c.send(ctx, request{method: http.MethodPost, path: k.path, body: k})
}
