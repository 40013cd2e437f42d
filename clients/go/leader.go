package holdfast

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

// A candidate is this process's part in a lock of mode Leader or Shards. The sidecar cannot tell two clients of a pod
// apart, so all clients of the process share it.
type candidate struct {
	running sync.Mutex
	tokens  map[int]int64 // the last one of each shard or slot
}

var candidates sync.Map

func (c *Client) campaign(lock string) (*candidate, error) {
	stored, _ := candidates.LoadOrStore(c.url+lockPath(lock), &candidate{tokens: map[int]int64{}})
	if self := stored.(*candidate); self.running.TryLock() {
		return self, nil
	}
	return nil, fmt.Errorf("%w: this process already runs work for %s; do both in the same call", ErrNested, lock)
}

// mayStart allows each token once. Its resignation may still be on its way, and would release the lock under new work.
func (c *candidate) mayStart(slot int, t *term) bool {
	isNew := c.tokens[slot] != t.token
	c.tokens[slot] = t.token
	return isNew && t.check() == nil && t.ctx.Err() == nil
}

// Lead runs work whenever this pod leads a lock of mode Leader. After a hand-over or a loss, it waits until the pod
// leads again. It also waits for a sidecar that is unavailable.
//
// If the work returns while the pod leads, Lead resigns and returns the work's error. Otherwise it returns the cause of
// ctx, [ErrRefused] or [ErrNested]. The sidecar campaigns as long as the pod lives, so end the process then, or call
// Lead again. All processes of a pod lead together, so call it in only one.
func (c *Client) Lead(ctx context.Context, lock string, work func(context.Context, Lease) error) error {
	self, err := c.campaign(lock)
	if err != nil {
		return err
	}
	defer self.running.Unlock()
	for ; ; sleep(ctx, retryDelay, nil) {
		r, err := c.state(ctx, lock, "Leader", "?until=held&timeout=30s", 30*time.Second+requestTimeout)
		if err != nil {
			return err
		}
		if r.FencingToken != 0 {
			if isDone, err := c.leadOnce(ctx, lock, self, r, work); isDone {
				return err
			}
		}
	}
}

func (c *Client) leadOnce(ctx context.Context, lock string, self *candidate, r response, work func(context.Context, Lease) error) (isDone bool, err error) {
	t := newTerm(ctx, r.grant, r.sentAt)
	defer func() {
		body := map[string]any{"fencingToken": t.token}
		if report := supervision.Of(ctx); report != nil && report.HasFailed.Load() {
			body["standDown"] = "10s"
		}
		c.release(t, resignation(lock, body))
	}()
	if !self.mayStart(0, t) {
		return false, nil
	}
	go c.renew(t, request{http.MethodGet, lockPath(lock), nil}, pollsPerLease, c.watch(t.ctx, lock))
	err = work(t.ctx, t.lease(lock, "", r.Slot, t.token))
	if lost := t.check(); lost != nil {
		slog.Info("this pod has stopped leading", "lock", lock, "reason", lost)
		return false, nil
	}
	return true, err
}
