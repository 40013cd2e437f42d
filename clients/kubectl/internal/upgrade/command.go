// Package upgrade replaces the sidecars of running pods in place, without restarting their applications.
//
// Read plan.go first: it decides what happens to each pod. upgrade.go executes the plan, after check.go has verified
// that the image starts. restart.go restarts the sidecar of one pod, and rolls it back on failure.
package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

type options struct {
	scope                               cluster.Scope
	selector, image                     string
	parallel                            int
	timeout                             time.Duration
	dryRun, keepHolders, skipImageCheck bool
	acceptedRisks                       []risk
}

// NewCommand returns the command "kubectl holdfast upgrade". After an interrupt, the command finishes the pods that are
// in progress, and deletes the temporary pods that it has created.
func NewCommand(session *cli.Session) *cobra.Command {
	var o options
	command := &cobra.Command{
		Use:   "upgrade [-n NAMESPACE | -A] [-l SELECTOR]",
		Short: "Give running pods another sidecar, and restart no application",
		Long: `Gives running pods another sidecar, and restarts no application. It first proves that the image starts on each
Kubernetes node. Then it changes one pod of a workload at a time, holders last. If a pod does not recover, that pod gets
its old image back, and the command stops. You can run it again at any time.

Exit codes: 0 all pods have the image; 1 it failed or was interrupted; 3 it skipped pods.`,
		Args:              cli.ArgCountBetween(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions,
		PreRunE:           func(*cobra.Command, []string) error { return o.validate() },
	}
	flags, selector := command.Flags(), cli.AddSelectorFlag(command, "pods")
	flags.StringVar(&o.image, "image", "", "The sidecar's image (default: the one that new pods get)")
	flags.BoolFunc("dry-run", "Print the plan, and change nothing", func(value string) (err error) {
		o.dryRun, err = strconv.ParseBool(cmp.Or(map[string]string{"client": "true", "server": "true", "none": "false"}[value], value))
		return err
	})
	flags.IntVar(&o.parallel, "parallel", 3, "How many workloads change at once")
	flags.DurationVar(&o.timeout, "timeout", time.Minute, "How long one pod, hand-over or check of the image may take")
	flags.BoolVar(&o.keepHolders, "keep-holders", false, "Do not hand over a lock to keep its Service reachable")
	flags.BoolVar(&o.skipImageCheck, "skip-image-check", false, "Start no pods to try the image")
	flags.Func("accept", "Also upgrade the pods that are skipped because of these `harms`, with commas between:"+`
  gap   a lock has no holder for some seconds, and gets a new token
  keys  the application loses the keys that it holds`, o.parseAcceptFlag)
	command.RunE = session.WithConnection(func(ctx context.Context, _ []string) error {
		o.scope, o.selector = session.Scope, selector.String()
		// The upgrader reads the locks again, and reports any error.
		if s, err := survey.Read(session.API, session.Clock, o.scope, survey.OperatorLease); err == nil {
			s.PrintWarnings(session.Out)
		}
		return newUpgrader(o, session.API, session.Clock, session.Out).run(ctx)
	})
	return command
}

func (o *options) parseAcceptFlag(words string) error {
	for word := range strings.SplitSeq(words, ",") {
		if !slices.Contains([]risk{riskNoHolder, riskLostKeys}, risk(word)) {
			return errors.New("write gap or keys")
		}
		o.acceptedRisks = append(o.acceptedRisks, risk(word))
	}
	return nil
}

func (o *options) validate() error {
	switch {
	case o.parallel < 1:
		return errors.New("--parallel must be 1 or more")
	case o.timeout <= 0:
		return errors.New("--timeout must be longer than 0s")
	case strings.ContainsAny(o.image, " \t\n"):
		return fmt.Errorf("--image %q has a space; write a name such as registry.example/holdfast/sidecar:1.2.3", o.image)
	}
	return nil
}

// skippedPodsError is the number of pods that an otherwise successful upgrade has skipped. It yields exit code 3.
type skippedPodsError int

func (s skippedPodsError) Error() string {
	return fmt.Sprintf("%s skipped; the lines with !! say what to do", rules.FormatCount(int(s), "pod"))
}

func (skippedPodsError) ExitCode() int { return 3 }
