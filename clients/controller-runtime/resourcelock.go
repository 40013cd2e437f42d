package holdfastctrl

import (
	"context"
	"errors"
	"math"

	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

const thisProcess = "this process"

// A resourceLock tells client-go's elector when the term begins. It stores nothing, and never reports the end of a term.
type resourceLock struct {
	name     string
	campaign func()
	elected  <-chan struct{}
}

// Get blocks until the term begins, because the elector would otherwise notice it only at its next poll.
func (l resourceLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	l.campaign()
	holder := thisProcess
	select {
	case <-l.elected:
	case <-ctx.Done():
		holder = "another process" // The elector would log an error.
	}
	return &resourcelock.LeaderElectionRecord{HolderIdentity: holder, LeaseDurationSeconds: math.MaxInt32}, []byte(holder), nil
}

func (l resourceLock) Update(context.Context, resourcelock.LeaderElectionRecord) error {
	if !isClosed(l.elected) {
		return errors.New("this process does not lead")
	}
	return nil
}

func (l resourceLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.Update(ctx, record)
}

func (resourceLock) RecordEvent(string) {}

func (resourceLock) Identity() string { return thisProcess }

func (l resourceLock) Describe() string { return l.name }
