package holdfastctrl

import (
	"context"
	"errors"
	"math"

	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

const localIdentity = "this process"

// A resourceLockAdapter tells client-go's elector when the term begins. It stores nothing, and never reports the end of a term.
type resourceLockAdapter struct {
	name          string
	startCampaign func()
	elected       <-chan struct{}
}

// Get blocks until the term begins, because the elector would otherwise notice it only at its next poll.
func (l resourceLockAdapter) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	l.startCampaign()
	holder := localIdentity
	select {
	case <-l.elected:
	case <-ctx.Done():
		holder = "another process" // The elector would log an error.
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

func (resourceLockAdapter) Identity() string { return localIdentity }

func (l resourceLockAdapter) Describe() string { return l.name }
