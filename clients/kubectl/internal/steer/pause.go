package steer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// suspendCommand implements the commands pause and resume.
type suspendCommand struct {
	*cli.Session
	timeoutFlag
}

// NewPauseCommand returns the command "kubectl holdfast pause".
func NewPauseCommand(session *cli.Session) *cobra.Command {
	c := &suspendCommand{Session: session}
	command := &cobra.Command{
		Use:   "pause (LOCK... | -l SELECTOR)",
		Short: "Let no pod hold a lock, until resume",
		Long: `Sets spec.suspend of a lock, and returns when no pod holds it or can take it. Only the exit code 0 promises that.
If clusters share the lock, it pauses in all of them. You need the right to patch DistributedLocks.`,
	}
	c.register(command.Flags())
	return session.RunPerLock(command, c.pause)
}

func (c *suspendCommand) pause(ctx context.Context, input string) error {
	api, out := c.API, c.Out
	s, lock, err := c.ReadLock(input, survey.OperatorLease)
	if err != nil {
		return err
	} else if lock.IsMutex() {
		return fmt.Errorf("%s has mode Mutex, which cannot pause; scale its workloads to zero, and see kubectl holdfast keys %v", lock.Metadata.Name, lock)
	}
	s.PrintWarnings(out)
	stored, err := c.setSuspend(s, lock, true)
	if err != nil {
		return err
	}
	if lock.IsMultiCluster() {
		text.PrintLinef(out, "Clusters share %s, so this pauses it in all of them. Resume it in this one, %s.", lock.Metadata.Name, lock.Status.Cluster)
	}
	if holders := holderNames(stored); holders != "" {
		text.PrintLinef(out, "Waiting for %s to release %s.", holders, lock.Metadata.Name)
	}
	if err := c.pollUntil(ctx, c.Clock, func() error { return checkPaused(api, lock) }); err != nil {
		return fmt.Errorf("%s is NOT paused: %w\nRun the command again to wait longer. To withdraw the request, run kubectl holdfast resume %v", lock.Metadata.Name, err, lock)
	}
	text.PrintLinef(out, "%s is paused: no pod holds it or can take it. To end that, run kubectl holdfast resume %v", lock.Metadata.Name, lock)
	return nil
}

// checkPaused returns nil once the operator has confirmed the pause, and until then an error that says what is pending.
func checkPaused(api cluster.API, lock cluster.Lock) error {
	current, err := rereadLock(api, lock)
	switch suspended := current.Condition("Suspended"); {
	case err != nil || current.IsPaused():
		return err
	case !current.Spec.Suspend:
		return permanentError{errors.New("somebody has removed spec.suspend; if a tool applies the lock from Git, set it there")}
	case suspended.ObservedGeneration >= current.Metadata.Generation:
		return stillHeldError(text.SanitizeLine(suspended.Message), current)
	}
	return stillHeldError("the operator has not seen the request; see kubectl holdfast check -n "+lock.Metadata.Namespace, current)
}

func stillHeldError(why string, lock cluster.Lock) error {
	if holders := holderNames(lock); !strings.Contains(why, holders) {
		return fmt.Errorf("it is still held by %s; %s", holders, why)
	}
	return errors.New(why)
}

// NewResumeCommand returns the command "kubectl holdfast resume".
func NewResumeCommand(session *cli.Session) *cobra.Command {
	c := &suspendCommand{Session: session}
	command := &cobra.Command{
		Use:   "resume (LOCK... | -l SELECTOR)",
		Short: "End the pause of a lock",
		Long: `Removes spec.suspend of a lock, and returns when a pod holds it. If the lock has no pods, it returns when the operator
has ended the pause. If clusters share the lock, it resumes in all of them, and fails while another one pauses it.
You need the right to patch DistributedLocks.`,
	}
	c.register(command.Flags())
	return session.RunPerLock(command, c.resume)
}

func (c *suspendCommand) resume(ctx context.Context, input string) error {
	api, out := c.API, c.Out
	s, lock, err := c.ReadLock(input)
	if err != nil {
		return err
	}
	name := lock.Metadata.Name
	if !lock.Spec.Suspend && lock.Condition("Suspended").Type == "" {
		if err := pausedRemotelyError(lock); err != nil {
			return err
		} else if lock.IsStateOfOtherClustersUnknown() {
			return fmt.Errorf("this cluster does not pause %s, and too few Redis nodes answer to say whether another cluster does; see kubectl holdfast status %v", name, lock)
		}
		text.PrintLinef(out, "%s is not paused.", name)
		return nil
	}
	if _, err := c.setSuspend(s, lock, false); err != nil {
		return err
	}
	if lock.IsMultiCluster() {
		text.PrintLinef(out, "Waiting for a pod of any cluster to acquire %s.", name)
	} else {
		text.PrintLinef(out, "Waiting for a pod to acquire %s.", name)
	}
	began := c.Clock.Now()
	var current cluster.Lock
	err = c.pollUntil(ctx, c.Clock, func() (err error) {
		switch current, err = rereadLock(api, lock); {
		case err != nil:
			return err
		case current.Spec.Suspend:
			return permanentError{errors.New("somebody has set spec.suspend again; if a tool applies the lock from Git, remove it there")}
		case current.Condition("Ready").ObservedGeneration < current.Metadata.Generation:
			return errors.New("the operator has not seen the request")
		case len(current.RemoteClustersPausing()) > 0:
			return permanentError{fmt.Errorf("this cluster's pause is over, but %w", pausedRemotelyError(current))}
		case len(current.Holders()) > 0:
			return nil
		case current.Condition("Suspended").Type != "":
			return errors.New("the operator has not ended the pause: " + text.SanitizeLine(current.Condition("Suspended").Message))
		case current.IsStateOfOtherClustersUnknown():
			return errors.New("the operator does not read a quorum of the Redis nodes")
		case current.Status.Candidates > 0 || len(current.RemoteClustersWithCandidates()) > 0:
			return errors.New("the pause is over, but no pod has acquired the lock")
		}
		return nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("%w\nSee kubectl holdfast status %v", err, lock)
	case len(current.Holders()) == 0:
		text.PrintLinef(out, "%s is resumed. No pod campaigns for it now.", name)
	default:
		text.PrintLinef(out, "%s is resumed, and held by %s after %s.", name, holderNames(current), rules.FormatElapsed(began, c.Clock.Now()))
	}
	return nil
}

func (c *suspendCommand) setSuspend(s *survey.Survey, lock cluster.Lock, suspend bool) (cluster.Lock, error) {
	stored, err := c.API.SetSuspend(lock, suspend)
	if cluster.IsRBACDenied(err) {
		return stored, fmt.Errorf("you may not patch DistributedLocks in %s; ask for that right", s.ScopeDescription())
	}
	if tool := lock.ToolRevertingSuspend(suspend); err == nil && tool != "" {
		effect := "pause %s again"
		if suspend {
			effect = "end the pause of %s"
		}
		warnManifestConflict(c.Out, tool, fmt.Sprintf("spec.suspend: %t", !suspend), fmt.Sprintf(effect, lock.Metadata.Name))
	}
	return stored, err
}

func rereadLock(api cluster.API, lock cluster.Lock) (cluster.Lock, error) {
	current, err := api.RereadLock(lock)
	if cluster.IsNotFound(err) || cluster.IsRBACDenied(err) {
		return current, permanentError{err}
	}
	return current, err
}

func holderNames(lock cluster.Lock) string {
	var pods []string
	for _, term := range lock.Holders() {
		if !slices.Contains(pods, term.Pod) { // A pod may have several shards.
			pods = append(pods, term.Pod)
		}
	}
	return text.AbbreviateList(pods)
}
