package holdfast

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

const (
	maxKeyWaitPerRequest    = 5 * time.Minute // the longest wait that the sidecar accepts in one request
	maxKeepFor              = 24 * time.Hour
	pingTimeout             = 5 * time.Second
	maxExpiredGrantsPerCall = 3 // A call fails after this many leases that had expired when their response arrived.
	maxKeysPerCall          = 16
)

// pidHeader sends this process's PID with each acquire request. If the process freezes, the sidecar can then drop its
// waiting requests.
var pidHeader = http.Header{"Holdfast-Pid": {strconv.Itoa(os.Getpid())}}

// An Option changes how keys are acquired.
type Option func(*keyRequest)

// Wait sets how long to wait while a live caller holds a key. A duration of zero or less is the same as no Wait. The
// call keeps its place among the waiting calls, however long it waits.
//
// If the holder's lease is overdue when the wait ends, the call continues until it is certain that the holder is gone,
// and then acquires the key. That takes up to one lease duration plus the lock's lockDelay. Only the context limits the
// whole call.
//
// Without Wait, [Client.WithKey] waits only to find out whether the holder is alive. It returns [ErrHeld] when the
// holder renews its lease, which takes a third of the lease at most. It acquires the key if the holder releases it or
// has crashed. [Client.TryWithKey] does not wait for a live holder.
//
// If the context has a deadline, choose a wait that leaves time for the work, such as half of the time until the
// deadline. Otherwise the calls for a busy key get it just before their deadline, and the client logs one warning.
func Wait(duration time.Duration) Option {
	return func(r *keyRequest) { r.maxWait = duration }
}

// KeepFor keeps the key locked for a duration, from one second to 24 hours, after the work has returned nil. It cannot
// be used with [Client.WithKeys]. The time counts from the release, so see [Client.Once] before you use it for a
// scheduled job. If the lock allows several holders per key, only the caller's slot stays locked, and the other slots
// remain available.
func KeepFor(duration time.Duration) Option {
	return func(r *keyRequest) { r.keepFor = &duration }
}

// Once runs work once, even if many processes call it for the same key, and reports whether this call has run it. A nil
// error means that this or another process has completed the work. If the process that runs it crashes or fails, one of
// the waiting processes runs it.
//
// The work counts as done for keepFor, from one second to 24 hours. That time counts from the release, not from the
// start, so a scheduled job with a fixed key skips its next run when its duration plus keepFor exceeds its period. Give
// each scheduled time its own key, such as "report-2030-01-31T03:00:00Z", and a keepFor that is long enough to cover
// the last call for that key. Runs with different keys can overlap; docs/scheduled-jobs.md shows how to prevent that.
//
// The lock must have holders: 1. If it allows several holders, Once releases the key without running the work, and
// returns [ErrRefused].
//
// Completion is recorded in Redis when the key is released. If that record is missing, the work can run again, as in
// these cases:
//   - The process crashes or loses its lease before the release.
//   - The sidecar does not save the release. Once then logs a warning, but returns no error.
//   - A majority of the Redis nodes restart without persistent storage.
//
// If the work must never run twice, record that it is done in the same transaction as its results. The errors are those
// of [Client.WithKey], without [ErrHeld].
func (c *Client) Once(ctx context.Context, lock, key string, keepFor time.Duration, work func(context.Context, Lease) error) (hasRun bool, err error) {
	firstSentAt := new(time.Duration)
	for ; ; sleep(ctx, 2*retryDelay, nil) {
		err := c.WithKey(ctx, lock, key, func(ctx context.Context, lease Lease) error {
			hasRun = true
			return work(ctx, lease)
		}, KeepFor(keepFor), func(r *keyRequest) { r.isOnce, r.firstSentAt = true, firstSentAt })
		if hasRun || !errors.Is(err, ErrHeld) {
			return hasRun, err
		}
		if ctx.Err() != nil { // The context's cause may be the ErrHeld of another call, as in an errgroup.
			return false, context.Cause(ctx)
		}
		if errors.Is(err, errHeldByKeepFor) {
			return false, nil
		}
	}
}

// errHeldByKeepFor is the ErrHeld of a key that is still locked because its last holder released it with KeepFor.
var errHeldByKeepFor = fmt.Errorf("%w", ErrHeld)

// WithKey runs work while this process holds a key of a lock of mode Mutex. A key is any non-empty text. WithKey
// returns the error of the work, the cause of ctx, or one of this package's errors. To skip a job that another process
// has already run, use [Client.Once] instead.
//
// Cancelling ctx ends the wait and also cancels the work's context. To let the work finish in a graceful shutdown, do
// not pass a context that SIGTERM cancels. The key is renewed until the work returns.
//
// A call for the same key from inside the work returns [ErrNested]. Begin and commit transactions inside the work. A
// transaction that began earlier commits after the key is released.
func (c *Client) WithKey(ctx context.Context, lock, key string, work func(context.Context, Lease) error, options ...Option) error {
	name, err := keyName(lock, key)
	if err != nil {
		return err
	}
	// PathEscape keeps a plus sign, which other encoders write for a space.
	k := keyRequest{path: lockPath(lock) + "/keys/" + strings.ReplaceAll(url.PathEscape(name), "+", "%2B") + "/acquire"}
	return c.runWithKeys(ctx, lock, []string{name}, k, options, func(ctx context.Context, t *term, r response) error {
		return work(ctx, t.newLease(lock, name, r.Slot, r.FencingToken))
	})
}

// TryWithKey is like [Client.WithKey], but returns [ErrHeld] immediately if another caller holds the key, instead of
// waiting for its release. A crashed holder counts as holding the key until its lease expires. A call made after that
// expiry waits for up to one lease duration plus the lock's lockDelay, and then acquires the key.
//
// Passing the [Wait] option makes it return [ErrRefused].
func (c *Client) TryWithKey(ctx context.Context, lock, key string, work func(context.Context, Lease) error, options ...Option) error {
	return c.WithKey(ctx, lock, key, work, append(slices.Clip(options), func(r *keyRequest) { r.isTryWithKey = true })...)
}

// WithKeys is like [Client.WithKey], but acquires 1 to 16 keys, either all of them or none. The work gets a lease for
// each key. Such calls never deadlock, whatever the order of their keys.
func (c *Client) WithKeys(ctx context.Context, lock string, keys []string, work func(context.Context, map[string]Lease) error, options ...Option) error {
	names := make([]string, len(keys))
	for i, key := range keys {
		var err error
		if names[i], err = keyName(lock, key); err != nil {
			return err
		}
	}
	k := keyRequest{path: lockPath(lock) + "/acquire", Keys: slices.Clone(names)}
	slices.Sort(k.Keys)
	if k.Keys = slices.Compact(k.Keys); len(k.Keys) == 0 || len(k.Keys) > maxKeysPerCall {
		return fmt.Errorf("%w: the call names %d keys of the lock %q; use 1 to %d", ErrRefused, len(k.Keys), lock, maxKeysPerCall)
	}
	return c.runWithKeys(ctx, lock, k.Keys, k, options, func(ctx context.Context, t *term, r response) error {
		leases := make(map[string]Lease, len(keys))
		for i, key := range keys {
			leases[key] = t.newLease(lock, names[i], 0, r.FencingTokens[names[i]])
		}
		return work(ctx, leases)
	})
}

// An innermostKeyContextKey is the context key under which a work's context stores the term of the innermost enclosing
// WithKey or WithKeys call. It is used to detect that a caller already holds some key.
type innermostKeyContextKey struct{ url string }

// runWithKeys validates the options, acquires the keys, renews them while work runs, and releases them.
func (c *Client) runWithKeys(ctx context.Context, lock string, names []string, k keyRequest, options []Option, work func(context.Context, *term, response) error) error {
	k.lock, k.names, k.name = lock, names, lock+"/"+strings.Join(names, ",")
	limiter := limiterFor(c.url)
	if limiter.held.isNested(ctx, lock, names) {
		return k.annotate(fmt.Errorf("%w: the caller holds the key; pass its lease to the inner work, or, for a goroutine that the work does not wait for, pass a Wait and context.WithoutCancel(ctx)", ErrNested))
	}
	k.firstSentAt = new(time.Duration)
	for _, option := range options {
		option(&k)
	}
	if k.keepFor != nil && (*k.keepFor < time.Second || *k.keepFor > maxKeepFor || k.Keys != nil) {
		return k.annotate(fmt.Errorf("%w: keepFor is %v; use one second to 24 hours, and only one key", ErrRefused, *k.keepFor))
	}
	if k.isTryWithKey && k.maxWait > 0 {
		return k.annotate(fmt.Errorf("%w: TryWithKey does not wait; remove Wait, or call WithKey", ErrRefused))
	}
	k.startedAt = clock.Now()
	if outer, ok := ctx.Value(innermostKeyContextKey{c.url}).(*term); ok {
		k.holdsOtherKey = outer.validFor() > 0
	}
	o := limiter.acquire(ctx, k, c.acquireWithRetries)
	if o.err != nil {
		limiter.warnIfWaitConsumedDeadline(ctx, k, o)
		if ctx.Err() != nil && errors.Is(o.err, context.Cause(ctx)) {
			return o.err
		}
		if errors.Is(o.err, ErrHeld) && len(limiter.held.of(lock, names)) > 0 {
			o.err = fmt.Errorf("%w; this process holds the key, so the call may be nested in work that waits for it", o.err)
		}
		return k.annotate(o.err)
	}
	defer limiter.freeKeys(k.keyCount())
	t, r := o.term, o.response
	releaseRequest := r.releaseRequest()
	defer func() {
		if !c.release(t, releaseRequest, keyReleaseTimeout()) && releaseRequest.path != r.releaseRequest().path {
			slog.Warn("the work is done, but the sidecar did not save that, so it may run again", "lock", k.name)
		}
	}()
	if k.isOnce && r.Slot != noSlot {
		return k.annotate(fmt.Errorf("%w: %w, but %s allows several holders, so the work could run in several pods; give the work a separate lock", ErrRefused, supervision.ErrSeveralHolders, lock))
	}
	renewal := request{method: http.MethodPost, path: "/v1/leases/" + r.LeaseID + "/renew"}
	defer time.AfterFunc(t.refreshInterval(renewalsPerLease, r.pollAfter()), func() { c.renewUntilLost(t, renewal) }).Stop()
	limiter.held.add(lock, names, t)
	defer limiter.held.remove(lock, names, t)
	ctx = context.WithValue(t.ctx, innermostKeyContextKey{c.url}, t)
	err := t.joinLossError(work(ctx, t, r))
	if err != nil {
		limiter.warnIfWaitConsumedDeadline(ctx, k, o)
	} else if k.keepFor != nil {
		releaseRequest.path += fmt.Sprintf("?keepFor=%dms", k.keepFor.Milliseconds())
	}
	return err
}

func (r response) releaseRequest() request {
	return request{method: http.MethodDelete, path: "/v1/leases/" + r.LeaseID}
}

// isDuplicateRequest reports whether the sidecar has rejected a request because its ID was used before. The sidecar
// does that if the original request had a different wait, or if its lease has ended. Such a 409 response has no
// "holder" field. The 409 for a held key always has that field, although its value may be null.
func (r response) isDuplicateRequest() bool {
	return r.status == http.StatusConflict && r.Holder == nil
}

// A keyRequest is one call for keys. Its exported fields are the JSON body of the acquire request.
type keyRequest struct {
	Keys      []string `json:"keys,omitempty"`
	Wait      string   `json:"wait,omitempty"`
	WaitFor   string   `json:"waitFor,omitempty"`
	RequestID string   `json:"requestId"`

	path, lock          string
	names               []string // the names of the keys
	name                string   // the lock and its keys as a value for slog, which quotes it
	keepFor             *time.Duration
	maxWait             time.Duration
	startedAt           time.Duration  // a reading of clock.Now
	firstSentAt         *time.Duration // clock.Now at the call's first request, or 0 before it. All copies of the call share it.
	isTryWithKey        bool           // The call is TryWithKey, which does not wait for a live holder.
	isOnce              bool           // The call is Once, which refuses a lock with several holders.
	holdsOtherKey       bool           // The call comes from work that holds another key.
	isNonWaitingRequest bool           // The request does not wait for a held key, and is not repeated after a refusal.
}

// keyCount returns how many keys the call counts toward the pod's limit.
func (k keyRequest) keyCount() int {
	return len(k.names)
}

// annotate adds the lock and the keys to an error.
func (k keyRequest) annotate(err error) error {
	if len(k.names) == 1 {
		return fmt.Errorf("%w (lock %q, key %q)", err, k.lock, k.names[0])
	}
	return fmt.Errorf("%w (lock %q, keys %q)", err, k.lock, k.names)
}

// nextHeader returns the headers of the call's next acquire request. Each request after the first says how long the call
// has waited, so that the sidecar gives it the first one's place in the queue.
func (k keyRequest) nextHeader() http.Header {
	if *k.firstSentAt == 0 {
		*k.firstSentAt = clock.Now()
		return pidHeader
	}
	header := pidHeader.Clone()
	header.Set("Holdfast-Waited-Ms", strconv.FormatInt((clock.Now()-*k.firstSentAt).Milliseconds(), 10))
	return header
}

// waitsOnlyForRenewalOrRelease reports whether the request waits only until the key's holder renews or releases it.
// That is the default for a single key without the Wait option. It is false if isNonWaitingRequest is set.
func (k keyRequest) waitsOnlyForRenewalOrRelease() bool {
	return k.maxWait <= 0 && k.Keys == nil && !k.isNonWaitingRequest
}

// retryDeadline returns the reading of clock.Now at which the call stops retrying and fails with ErrUnavailable.
func (k keyRequest) retryDeadline() time.Duration {
	return k.startedAt + min(max(k.maxWait, requestTimeout), forever/2)
}

// acquireWithRetries sends acquire requests until the keys are granted, the wait is over, or the retry deadline passes.
// If ctx is cancelled while a request has no response, it cancels that request in the background.
func (c *Client) acquireWithRetries(ctx context.Context, k keyRequest) (*term, response, error) {
	limiter, expiredGrants, isResponseMissing, loggedAt := limiterFor(c.url), 0, false, clock.Now()
	for ctx.Err() == nil {
		var r response
		var err error
		if isResponseMissing && k.isTryWithKey {
			r, err = c.sendWithLivenessChecks(ctx, 0, k)
		} else if isResponseMissing {
			r, err = c.fetchLeaseAfterLostResponse(ctx, k)
		} else {
			left := min(max(k.maxWait-(clock.Now()-k.startedAt), 0), maxKeyWaitPerRequest)
			k.RequestID = strconv.FormatUint(rand.Uint64(), 36) + strconv.FormatUint(rand.Uint64(), 36)
			switch {
			case k.isTryWithKey:
				k.WaitFor = "overdue" // Wait only if the holder's lease has expired.
			case k.isNonWaitingRequest:
				k.Wait, left = "0ms", 0
			case k.waitsOnlyForRenewalOrRelease():
				k.WaitFor = "vanished"
			default:
				k.Wait = strconv.FormatInt(left.Milliseconds(), 10) + "ms"
			}
			r, err = c.sendWithLivenessChecks(ctx, left, k)
		}
		// A refusal (409) is final if the call does not wait, or if its wait is over. But if the refusal answers a
		// retry after a lost response, a new request follows. TryWithKey is the exception, unless its retry was
		// rejected as a duplicate: a new request could get the key when a live holder releases it, which TryWithKey
		// must never do.
		isRefusalFinal := (!isResponseMissing || (k.isTryWithKey && !r.isDuplicateRequest())) && (k.isNonWaitingRequest || clock.Now()-k.startedAt >= k.maxWait)
		isResponseMissing = r.status == 0
		switch {
		case errors.Is(err, ErrUnavailable) && (ctx.Err() != nil || clock.Now() < k.retryDeadline()):
			// holdfast-run waits without a limit, so it never gets this error to report.
			if ctx.Err() == nil && clock.Now()-loggedAt > requestTimeout && supervision.FromContext(ctx) != nil {
				loggedAt = clock.Now()
				slog.Warn("waiting for the sidecar", "lock", k.name, "error", err)
			}
			sleep(ctx, limiter.retryDelay(), nil)
		case err != nil:
			return nil, r, err
		case r.status < 300:
			t := newTerm(ctx, k.name, k.annotate, r.grant, r.sentAt)
			if t.check() == nil && ctx.Err() == nil {
				return t, r, nil
			}
			c.release(t, r.releaseRequest(), keyReleaseTimeout())
			if expiredGrants++; expiredGrants == maxExpiredGrantsPerCall {
				return nil, r, fmt.Errorf("%w: each lease was over when its response came; raise leaseDuration", ErrUnavailable)
			}
		case isRefusalFinal && r.KeptForMs > 0:
			return nil, r, fmt.Errorf("%w: %s", errHeldByKeepFor, r.Detail)
		case isRefusalFinal:
			return nil, r, fmt.Errorf("%w: %s", ErrHeld, r.Detail)
		}
	}
	if isResponseMissing {
		limiter.trackCancellation(k.keyCount(), func() { c.cancelRequest(k) })
	}
	return nil, response{}, context.Cause(ctx)
}

// fetchLeaseAfterLostResponse retries an acquire request whose response was lost, without waiting for the key again. It
// first sends the same request ID with no wait. If the sidecar knows the original request, it rejects this one as a
// duplicate, because the wait differs. It is then safe to resend the original request, which the sidecar answers
// immediately.
func (c *Client) fetchLeaseAfterLostResponse(ctx context.Context, k keyRequest) (response, error) {
	r, err := c.sendWithLivenessChecks(ctx, 0, k.withoutWaitFields())
	if r.isDuplicateRequest() {
		return c.sendWithLivenessChecks(ctx, 0, k)
	}
	return r, err
}

func (k keyRequest) withoutWaitFields() keyRequest {
	return keyRequest{path: k.path, Keys: k.Keys, RequestID: k.RequestID, firstSentAt: k.firstSentAt}
}

// cancelRequest cancels a request in the sidecar, and releases its lease if it has one. Closing the connection is not
// enough, because the transport may already have read the grant and dropped it.
func (c *Client) cancelRequest(k keyRequest) {
	ctx, header := context.Background(), http.Header{"Holdfast-Cancel": {"true"}}
	r, _ := c.sendWithTimeout(ctx, requestTimeout, request{method: http.MethodPost, path: k.path, body: k.withoutWaitFields(), header: header})
	if r.LeaseID != "" {
		_, _ = c.sendWithTimeout(ctx, requestTimeout, r.releaseRequest())
	}
}

// sendWithLivenessChecks sends an acquire request without a timeout, because taking over from an overdue holder may
// add minutes to the wait. After the wait, it pings the sidecar periodically, and gives up when a ping gets no response.
func (c *Client) sendWithLivenessChecks(ctx context.Context, wait time.Duration, k keyRequest) (response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(wait+pingTimeout, func() {
		for ; ctx.Err() == nil; sleep(ctx, pingTimeout, nil) {
			if r, _ := c.sendWithTimeout(ctx, pingTimeout, request{method: http.MethodGet, path: "/v1.0/healthz/outbound"}); r.status == 0 {
				cancel(errors.New("timeout"))
			}
		}
	}).Stop()
	return c.send(ctx, request{method: http.MethodPost, path: k.path, body: k, header: k.nextHeader()})
}
