package holdfastctrl

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/go-logr/logr"
	coordination "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

const (
	// leaseDuration is how long other electors wait after a renewal of the Lease, in seconds. It exceeds renewDeadline
	// by the time that a process has to exit.
	leaseDuration = 15

	// migrationWindow is how long pods of the old version are assumed to exist after one of them was last seen.
	migrationWindow = time.Hour

	// foreignHolderSeenAt is the annotation of the Lease that starts the migration window. It has a time of the API
	// server's clock, in RFC 3339.
	foreignHolderSeenAt = "holdfast.dev/foreign-holder-seen-at"
)

var errLeaseLost = errors.New("this pod has lost the Kubernetes Lease")

// A compositeLock makes the holder of the Holdfast lock also hold the controller's old Kubernetes Lease, if that exists.
// Pods that still elect with the Lease ("foreign" holders) then never lead beside it, in a rollout or in a rollback.
//
//   - Only the holder of the Holdfast lock writes the Lease, so all pods of that lock can share one identity, and a
//     failover between them need not wait for the Lease to expire.
//   - The Lease is never created, released or deleted. A release would let an old standby lead before this process has
//     exited, and without the Lease an old pod leads as soon as it starts.
//   - Old standbys write nothing, so they cannot be seen. They take the Lease when the renewals stop. So during the
//     migration window, renewDeadline without a renewal ends the term. Afterwards a failed renewal has no effect.
//   - A live foreign holder always ends the term. As in client-go, a holder is live until this process has seen its
//     record unchanged for the record's duration, so the offsets between clocks do not matter.
//
// A compositeLock is safe for concurrent use.
type compositeLock struct {
	leases   leaseClient
	identity string
	log      logr.Logger
	second   time.Duration

	mu           sync.Mutex // Held during requests, so that responses are applied in order.
	hasRead      bool
	record       *coordination.LeaseSpec // of the last read; nil if the Lease does not exist
	expiresAt    time.Time               // when the record's holder is no longer live
	isLeftover   bool                    // whether the record is too old to show that old pods exist
	deadline     time.Time               // when the term ends without a renewal; zero outside the migration window
	onLoss       func(error)             // nil before the term
	timer        *time.Timer             // calls onLoss at the deadline; nil before the term
	lastStatus   string
	warnedDenied bool
}

// poll reads the Lease, and renews it during the term. It fails only if the read fails, because a leader that can read
// would gain nothing by yielding to a standby that may be just as unable to write.
func (c *compositeLock) poll(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	current, err := c.read(ctx)
	switch {
	case err != nil || current == nil || c.onLoss == nil:
	case c.hasLiveForeignHolder(current):
		c.onLoss(fmt.Errorf("%w to %s", errLeaseLost, current.holder()))
	default:
		c.renew(ctx, current)
	}
	return err
}

// tryAcquire takes or renews the Lease, and reports whether a term may begin. The caller must hold the Holdfast lock.
func (c *compositeLock) tryAcquire(ctx context.Context) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout*c.second)
	defer cancel()
	c.setDeadline(time.Time{})
	current, err := c.read(ctx)
	switch {
	case err != nil:
		return false
	case current == nil:
		return true
	case c.hasLiveForeignHolder(current):
		c.logStatus("Waiting, because another elector holds the Lease", "holder", current.holder())
		return false
	default:
		return c.renew(ctx, current)
	}
}

// beginTerm makes poll renew the Lease. onLoss must not block, and may be called more than once.
func (c *compositeLock) beginTerm(onLoss func(error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onLoss = onLoss
	c.timer = time.AfterFunc(math.MaxInt64, func() {
		onLoss(fmt.Errorf("%w: it was not renewed for %s, and pods of the previous version may still wait for it", errLeaseLost, renewDeadline*c.second))
	})
	c.setDeadline(c.deadline)
}

// read returns nil if the Lease does not exist. It notes when the record has changed.
func (c *compositeLock) read(ctx context.Context) (*leaseSnapshot, error) {
	current, err := c.leases.get(ctx)
	if err != nil {
		return nil, err
	}
	isFirstRead := !c.hasRead
	c.hasRead = true
	if current == nil {
		c.record = nil
		c.setDeadline(time.Time{})
		return nil, nil
	}
	if !equality.Semantic.DeepEqual(c.record, &current.Spec) {
		c.record, c.expiresAt = current.Spec.DeepCopy(), time.Time{}
		wasNeverHeld := current.holder() == "" && current.Spec.RenewTime == nil
		c.isLeftover = wasNeverHeld || isFirstRead && current.age() > migrationWindow
		if current.holder() != "" && !c.isLeftover {
			c.expiresAt = time.Now().Add(time.Duration(ptr.Deref(current.Spec.LeaseDurationSeconds, leaseDuration)) * time.Second)
		}
	}
	return current, nil
}

func (c *compositeLock) hasLiveForeignHolder(current *leaseSnapshot) bool {
	return current.holder() != c.identity && current.requestedAt.Before(c.expiresAt)
}

// renew writes the shared identity into a Lease that has no live foreign holder, and moves the deadline. It reports
// whether a term may begin.
func (c *compositeLock) renew(ctx context.Context, current *leaseSnapshot) bool {
	lease := c.renewed(current)
	seenAt, _ := time.Parse(time.RFC3339, lease.Annotations[foreignHolderSeenAt])
	isMigrating := current.serverTime.Sub(seenAt) < migrationWindow
	if !isMigrating {
		c.setDeadline(time.Time{})
	}
	sentAt := time.Now()
	err := c.leases.update(ctx, lease)
	switch {
	case err == nil && isMigrating:
		c.setDeadline(sentAt.Add(renewDeadline * c.second))
		c.logStatus("Holding the Lease too; during the migration window, an outage of the API server ends the term", "windowEnds", seenAt.Add(migrationWindow))
	case err == nil:
		c.logStatus("Holding the Lease too; delete it when no rollback to a version without Holdfast is needed any more")
	case errors.Is(err, errForbidden):
		if !c.warnedDenied {
			c.warnedDenied = true
			c.log.Error(err, "This pod cannot hold the Lease, so a pod of a version without Holdfast could lead beside it; if no such pod will run again, delete the Lease")
		}
	case errors.Is(err, errConflict):
		return false
	default:
		c.logStatus("The Lease could not be renewed", "error", err.Error())
		return !isMigrating
	}
	return true
}

// renewed returns the Lease as this pod writes it.
func (c *compositeLock) renewed(current *leaseSnapshot) *coordination.Lease {
	lease, now := current.DeepCopy(), metav1.NowMicro()
	isForeign := current.holder() != c.identity
	if isForeign {
		lease.Spec.HolderIdentity, lease.Spec.AcquireTime = ptr.To(c.identity), &now
		lease.Spec.LeaseTransitions = ptr.To(ptr.Deref(lease.Spec.LeaseTransitions, 0) + 1)
	}
	lease.Spec.RenewTime, lease.Spec.LeaseDurationSeconds = &now, ptr.To(int32(math.Ceil((leaseDuration * c.second).Seconds())))

	// An annotation that is invalid or in the future starts the window again, which is the safe choice.
	text, isAnnotated := lease.Annotations[foreignHolderSeenAt]
	seenAt, err := time.Parse(time.RFC3339, text)
	if isForeign && !c.isLeftover || isAnnotated && (err != nil || seenAt.After(current.serverTime)) {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, foreignHolderSeenAt, current.serverTime.UTC().Format(time.RFC3339))
	}
	return lease
}

func (c *compositeLock) setDeadline(deadline time.Time) {
	c.deadline = deadline
	switch {
	case c.timer == nil:
	case deadline.IsZero():
		c.timer.Stop()
	default:
		c.timer.Reset(time.Until(deadline))
	}
}

// logStatus logs a message unless it repeats the last one.
func (c *compositeLock) logStatus(message string, keysAndValues ...any) {
	if message != c.lastStatus {
		c.lastStatus = message
		c.log.Info(message, keysAndValues...)
	}
}
