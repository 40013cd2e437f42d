// Package steer implements the commands that change who holds a lock: hand-over, pause and resume. Each waits until the
// change has taken effect.
package steer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/pflag"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

const (
	// defaultTimeout allows for the minute that the kubelet may take to update a mounted Secret in a pod.
	defaultTimeout = 2 * time.Minute
	pollInterval   = 500 * time.Millisecond
)

// timeoutFlag is the value of --timeout.
type timeoutFlag struct{ timeout time.Duration }

func (p *timeoutFlag) register(flags *pflag.FlagSet) {
	p.timeout = defaultTimeout
	flags.Func("timeout", "Wait at most for this `duration` (default 2m)", func(value string) (err error) {
		if p.timeout, err = time.ParseDuration(value); err != nil || p.timeout <= 0 {
			return errors.New("write a duration such as 30s or 5m")
		}
		return nil
	})
}

// permanentError wraps an error that retrying cannot fix, and makes pollUntil stop.
type permanentError struct{ error }

// pollUntil calls check until it returns nil or a permanentError, ctx is done, or the timeout expires. Any other error
// describes what is still pending and is retried, so the wait survives a short outage of the API server.
func (p timeoutFlag) pollUntil(ctx context.Context, clock survey.Clock, check func() error) error {
	deadline := clock.Now().Add(p.timeout)
	for {
		err := check()
		switch {
		case err == nil || errors.As(err, &permanentError{}):
			return err
		case ctx.Err() != nil:
			return cluster.ErrInterrupted
		case !clock.Now().Before(deadline):
			return fmt.Errorf("after %v: %w", p.timeout, err)
		}
		clock.Sleep(ctx, pollInterval)
	}
}

// warnManifestConflict warns that a deployment tool may undo the command, because its manifest sets the same field.
func warnManifestConflict(out io.Writer, tool, field, effect string) {
	text.PrintLinef(out, "!! The manifest that %s applies sets %s, so its next apply may %s. Change or remove that in the manifest.", text.SanitizeLine(tool), field, effect)
}

// checkLockLossIsSafe returns an error if the holder's application would keep running without the lock. It also warns
// if losing the lock would fail the holder's Job.
func checkLockLossIsSafe(out io.Writer, holder cluster.Pod) error {
	if rules.FailsJobOnLockLoss(holder) {
		text.PrintLinef(out, "!! %s has holdfast.dev/on-lost: Stop, so it fails when it hands over, and its Job counts that.", holder.Metadata.Name)
	}
	if !rules.KeepsRunningAfterLockLoss(holder) {
		return nil
	}
	return fmt.Errorf("%s has holdfast.dev/start: WhenHeld without holdfast.dev/on-lost: Stop, so its application would run on without the lock\n"+
		"Delete the pod instead: kubectl -n %s delete pod %[1]s",
		holder.Metadata.Name, holder.Metadata.Namespace)
}
