// Package steer has the commands that change who holds a lock: hand-over, pause and resume. Each returns when the
// change has happened.
package steer

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

const (
	// defaultTimeout leaves the kubelet its minute to bring a changed Secret into a pod.
	defaultTimeout = 2 * time.Minute
	betweenLooks   = 500 * time.Millisecond
)

// patience is the option --timeout.
type patience struct{ timeout time.Duration }

func (p *patience) declare(flags *flag.FlagSet) {
	p.timeout = defaultTimeout
	flags.Func("timeout", "", func(value string) (err error) {
		if p.timeout, err = time.ParseDuration(value); err != nil || p.timeout <= 0 {
			return errors.New("write a duration such as 30s or 5m")
		}
		return nil
	})
}

// final marks an error after which more waiting cannot help.
type final struct{ error }

// until repeats look until it returns nil or a final error, ctx ends, or the timeout is over. Other errors say what is
// still missing, so a short outage of the API server ends nothing.
func (p patience) until(ctx context.Context, clock survey.Clock, look func() error) error {
	deadline := clock.Now().Add(p.timeout)
	for {
		err := look()
		switch {
		case err == nil || errors.As(err, &final{}):
			return err
		case ctx.Err() != nil:
			return fmt.Errorf("interrupted: %w", err)
		case !clock.Now().Before(deadline):
			return fmt.Errorf("after %v: %w", p.timeout, err)
		}
		clock.Sleep(ctx, betweenLooks)
	}
}

// consent is the option --accept, with the word that upgrade has for the same harm.
type consent struct{ isUnguardedAccepted bool }

func (c *consent) declare(flags *flag.FlagSet) {
	flags.Func("accept", "", func(word string) error {
		if c.isUnguardedAccepted = word == "unguarded"; !c.isUnguardedAccepted {
			return errors.New("write unguarded")
		}
		return nil
	})
}

// allowsLoss refuses to take a lock from an application that may never ask whether it still has it.
func (c consent) allowsLoss(holder cluster.Pod) error {
	isUnguarded := holder.HasSidecar() && holder.StartsWhenHeld() && holder.Metadata.Annotations["holdfast.dev/on-lost"] != "Stop"
	if !isUnguarded || c.isUnguardedAccepted {
		return nil
	}
	return fmt.Errorf("%s has holdfast.dev/start: WhenHeld without holdfast.dev/on-lost: Stop, so its application would run on without the lock\n"+
		"Delete the pod instead: kubectl -n %s delete pod %[1]s\nIf the application asks its sidecar before it works, add --accept unguarded",
		holder.Metadata.Name, holder.Metadata.Namespace)
}
