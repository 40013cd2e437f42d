package holdfastctrl

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/go-logr/logr"
	coordination "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

const (
	// defaultLeaseDurationSeconds is controller-runtime's default LeaseDuration.
	defaultLeaseDurationSeconds = 15

	// migrationWindow is how long pods that still use Lease-based election are assumed to exist after one was last seen
	// holding the Lease.
	migrationWindow = time.Hour

	// foreignHolderSeenAtAnnotation is the Lease annotation that records when a pod without Holdfast was last seen
	// holding the Lease, which starts the migrationWindow. Its value is a time on the API server's clock, in RFC 3339
	// format.
	foreignHolderSeenAtAnnotation = "holdfast.dev/foreign-holder-seen-at"
)

var errForeignHolder = errors.New("another elector holds the Lease")

// leaseTimings are the controller's settings for Lease-based election. They have the same meanings as in client-go.
type leaseTimings struct{ duration, renewDeadline, retryPeriod time.Duration }

// maxTimeWithoutRenewal returns how long a term lasts after the last successful renewal. client-go starts its renew
// deadline one retry period after a success. The term must still end before the Lease expires.
func (t leaseTimings) maxTimeWithoutRenewal() time.Duration {
	if sum := t.retryPeriod + t.renewDeadline; sum < t.duration {
		return sum
	}
	return t.renewDeadline
}

// leaseTimingsFromOptions returns the Lease timings that the options configure, with the retry period capped at its
// default. It returns the defaults if client-go would have rejected the configured timings.
func leaseTimingsFromOptions(options manager.Options, timeUnit time.Duration) leaseTimings {
	defaults := leaseTimings{defaultLeaseDurationSeconds * timeUnit, renewDeadlineSeconds * timeUnit, pollPeriodSeconds * timeUnit}
	configured := leaseTimings{
		ptr.Deref(options.LeaseDuration, defaults.duration),
		ptr.Deref(options.RenewDeadline, defaults.renewDeadline),
		ptr.Deref(options.RetryPeriod, defaults.retryPeriod),
	}
	if configured.duration <= configured.renewDeadline || configured.renewDeadline <= configured.retryPeriod || configured.retryPeriod <= 0 {
		return defaults
	}
	// Never poll less often than by default, to notice quickly if a pod without Holdfast takes the Lease.
	configured.retryPeriod = min(configured.retryPeriod, defaults.retryPeriod)
	return configured
}

// A compositeLock makes the holder of the Holdfast lock also hold the controller's old Kubernetes Lease, if it exists.
// Pods that still use Lease-based election ("foreign" holders) then never lead at the same time, during either a
// rollout or a rollback.
//
//   - Only the holder of the Holdfast lock writes the Lease. All pods of that lock can therefore share one identity,
//     and a failover between them does not wait for the Lease to expire.
//   - The Lease is never created, released or deleted. A release would let an old standby lead before this process has
//     exited, and without the Lease an old pod leads as soon as it starts.
//   - Old standbys write nothing, so they cannot be detected, but they take the Lease when its renewals stop. During
//     the migration window, a missed renewal deadline therefore ends the term. Afterwards a failed renewal has no
//     effect.
//   - A live foreign holder always ends the term. As in client-go, a holder counts as live until this process has seen
//     its record unchanged for the lease duration, so clock skew does not matter.
//   - As in client-go, a renewal is a single update request, so it tolerates the same API server latency as before.
//
// A compositeLock is not safe for concurrent use.
type compositeLock struct {
	leases   leaseClient
	identity string
	timings  leaseTimings
	log      logr.Logger

	hasReadLease     bool
	observedSpec     *coordination.LeaseSpec // from the last read; nil if the Lease does not exist
	holderExpiresAt  time.Time               // when the holder in observedSpec stops counting as live
	isLeaseAbandoned bool                    // the Lease was never held, or was older than migrationWindow at the first read

	lastWrittenLease     *leaseSnapshot // the result of the last request, if that was a successful update
	lastAttemptStartedAt time.Time      // when the last call of tryAcquireOrRenew started
	renewalDeadline      time.Time      // the term ends if the Lease is not renewed by this time; zero outside the migrationWindow

	lastLoggedStatus string
}

// acquire blocks until the Lease allows a term to start or ctx is cancelled. It fails only if this pod may not update
// the Lease. The caller must hold the Holdfast lock.
func (c *compositeLock) acquire(ctx context.Context) error {
	c.lastWrittenLease, c.renewalDeadline = nil, time.Time{}
	for {
		err := c.tryAcquireOrRenew(ctx)
		if errors.Is(err, errForeignHolder) {
			c.logStatus("Waiting for the Lease", "reason", err.Error())
		}
		if errors.Is(err, errReadOnlyLease) {
			return err
		}
		if err == nil || !c.awaitRetry(ctx) {
			return nil
		}
	}
}

// keepRenewing renews the Lease until ctx is cancelled. If the term must end, it calls onLoss, possibly from another
// goroutine and more than once.
func (c *compositeLock) keepRenewing(ctx context.Context, onLoss func(error)) {
	timer := time.AfterFunc(math.MaxInt64, func() {
		onLoss(fmt.Errorf("the Lease was not renewed for %s, and pods of the previous version may still wait for it", c.timings.maxTimeWithoutRenewal()))
	})
	defer timer.Stop()
	for {
		if c.renewalDeadline.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(c.renewalDeadline))
		}
		if !c.awaitRetry(ctx) {
			return
		}
		if err := c.tryAcquireOrRenew(ctx); errors.Is(err, errForeignHolder) {
			onLoss(err)
			return
		}
	}
}

// awaitRetry waits for the retry period, and returns false if ctx is cancelled. The period is measured from the start
// of the last attempt, so that a slow request does not lengthen it.
func (c *compositeLock) awaitRetry(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-time.After(c.timings.retryPeriod - time.Since(c.lastAttemptStartedAt)):
	}
	return ctx.Err() == nil
}

// tryAcquireOrRenew makes one attempt to acquire or renew the Lease. It returns nil if this pod may lead.
func (c *compositeLock) tryAcquireOrRenew(ctx context.Context) error {
	c.lastAttemptStartedAt = time.Now()
	if c.lastWrittenLease != nil {
		if err := c.renew(ctx, c.lastWrittenLease); !errors.Is(err, errConflict) {
			return err
		}
	}
	current, err := c.read(ctx)
	switch {
	case err != nil:
		return err
	case current == nil:
		c.renewalDeadline = time.Time{}
		return nil
	case current.holder() != c.identity && current.requestedAt.Before(c.holderExpiresAt):
		return fmt.Errorf("%w: %s", errForeignHolder, current.holder())
	default:
		return c.renew(ctx, current)
	}
}

// read fetches the Lease, and returns nil if it does not exist. A spec that has changed since the last read shows that
// the holder is alive, so read then recomputes holderExpiresAt.
func (c *compositeLock) read(ctx context.Context) (*leaseSnapshot, error) {
	current, err := c.leases.get(ctx)
	if err != nil {
		return nil, err
	}
	if current == nil {
		c.observedSpec = nil
	} else if !equality.Semantic.DeepEqual(c.observedSpec, &current.Spec) {
		c.observedSpec, c.holderExpiresAt = current.Spec.DeepCopy(), time.Time{}
		wasNeverHeld := current.holder() == "" && current.Spec.RenewTime == nil
		c.isLeaseAbandoned = wasNeverHeld || !c.hasReadLease && current.age() > migrationWindow
		if current.holder() != "" && !c.isLeaseAbandoned {
			c.holderExpiresAt = time.Now().Add(time.Duration(ptr.Deref(current.Spec.LeaseDurationSeconds, defaultLeaseDurationSeconds)) * time.Second)
		}
	}
	c.hasReadLease = true
	return current, nil
}

// renew updates the Lease with the holder identity that all pods of the Holdfast lock share. The caller must have
// checked that no other live elector holds the Lease. During the migration window, a successful update extends the
// renewal deadline.
//
// A nil result means that this pod may lead, even if the update has failed. The result of a failed update is:
//   - the error after a conflict or a cancellation, or if RBAC forbids the update;
//   - for any other failure, the error during the migration window, and nil outside it.
func (c *compositeLock) renew(ctx context.Context, current *leaseSnapshot) (err error) {
	lease := c.buildRenewedLease(current)
	seenAt, _ := time.Parse(time.RFC3339, lease.Annotations[foreignHolderSeenAtAnnotation])
	isMigrating := current.serverTime.Sub(seenAt) < migrationWindow
	if !isMigrating {
		c.renewalDeadline = time.Time{}
	}
	c.lastWrittenLease, err = c.leases.update(ctx, lease)
	switch {
	case err == nil && isMigrating:
		c.renewalDeadline = c.lastWrittenLease.requestedAt.Add(c.timings.maxTimeWithoutRenewal())
		c.logStatus("Holding the Lease too; during the migration window, an outage of the API server ends the term", "windowEnds", seenAt.Add(migrationWindow))
	case err == nil:
		c.logStatus("Holding the Lease too; delete it when no rollback to a version without Holdfast is needed any more")
	case errors.Is(err, errConflict) || ctx.Err() != nil:
		return err
	default:
		c.logStatus("The Lease could not be renewed", "error", err.Error())
		if isMigrating || errors.Is(err, errReadOnlyLease) {
			return err
		}
	}
	return nil
}

// buildRenewedLease returns a copy of the Lease with this lock as its holder and a new renewal time.
func (c *compositeLock) buildRenewedLease(current *leaseSnapshot) *coordination.Lease {
	lease, now := current.DeepCopy(), metav1.NowMicro()
	isForeign := current.holder() != c.identity
	if isForeign {
		lease.Spec.HolderIdentity, lease.Spec.AcquireTime = new(c.identity), &now
		lease.Spec.LeaseTransitions = new(ptr.Deref(lease.Spec.LeaseTransitions, 0) + 1)
	}
	lease.Spec.RenewTime, lease.Spec.LeaseDurationSeconds = &now, new(int32(math.Ceil(c.timings.duration.Seconds())))

	// Record the start of the migration window in an annotation when taking the Lease over from a pod without Holdfast.
	// Also reset a timestamp that is invalid or in the future, because the real start is then unknown.
	text, isAnnotated := lease.Annotations[foreignHolderSeenAtAnnotation]
	seenAt, err := time.Parse(time.RFC3339, text)
	if isForeign && !c.isLeaseAbandoned || isAnnotated && (err != nil || seenAt.After(current.serverTime)) {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, foreignHolderSeenAtAnnotation, current.serverTime.UTC().Format(time.RFC3339))
	}
	return lease
}

// logStatus logs a message unless it repeats the last one.
func (c *compositeLock) logStatus(message string, keysAndValues ...any) {
	if message != c.lastLoggedStatus {
		c.lastLoggedStatus = message
		c.log.Info(message, keysAndValues...)
	}
}
