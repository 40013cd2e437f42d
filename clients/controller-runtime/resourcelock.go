package holdfastctrl

import (
	"context"
	"errors"
	"math"

	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

const placeholderHolderIdentity = "this process"

// A resourceLockAdapter implements client-go's resourcelock.Interface, to tell the manager's elector when this process
// has acquired the Holdfast lock. It stores nothing, and never reports the loss of the lock.
type resourceLockAdapter struct {
	name          string
	startCampaign func()
	elected       <-chan struct{}
}

// Get starts the campaign, and blocks until this process is elected. If it returned earlier, client-go's elector would
// only notice the election at its next poll.
func (l resourceLockAdapter) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	l.startCampaign()
	holder := placeholderHolderIdentity
	select {
	case <-l.elected:
	case <-ctx.Done():
		// This process was not elected. Say so by naming a fictitious holder, because client-go's elector would log an
		// error if Get returned one.
		holder = "another process"
	}
	return &resourcelock.LeaderElectionRecord{HolderIdentity: holder, LeaseDurationSeconds: math.MaxInt32}, []byte(holder), nil
}

func (l resourceLockAdapter) Update(context.Context, resourcelock.LeaderElectionRecord) error {
	if !isClosed(l.elected) {
		return errors.New("this process does not lead")
	}
	return nil
}

func (l resourceLockAdapter) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.Update(ctx, record)
}

func (resourceLockAdapter) RecordEvent(string) {}

func (resourceLockAdapter) Identity() string { return placeholderHolderIdentity }

func (l resourceLockAdapter) Describe() string { return l.name }
