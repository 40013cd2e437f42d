// Package upgrade replaces the sidecars of running pods, and restarts no application.
//
// Read plan.go first: it decides what happens to each pod. upgrade.go carries the plan out, after check.go has proved
// that the image starts. restart.go changes one pod.
package upgrade

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

// Command is "kubectl holdfast upgrade".
type Command struct{ options }

type options struct {
	scope                               cluster.Scope
	selector, image                     string
	parallel                            int
	timeout                             time.Duration
	dryRun, keepHolders, skipImageCheck bool
	accepted                            []harm
}

// Name returns the word that selects the command.
func (*Command) Name() string { return "upgrade" }

// Summary returns the command's line in the list of commands.
func (*Command) Summary() string {
	return "gives running pods another sidecar, and restarts no application"
}

// Help describes the command and its options.
func (*Command) Help() string {
	return `usage: kubectl holdfast upgrade [-n NAMESPACE | -A] [OPTION]...

Gives running pods another sidecar, and restarts no application. It first proves that the image starts on each machine.
Then it changes one pod of a workload at a time, holders last. If a pod does not recover, it gets its old image back,
and the command stops. You can run it again at any time.

  -l, --selector LABELS  only the pods with these labels
  --image IMAGE          the sidecar's image (default: the one that new pods get)
  --dry-run              print the plan, and change nothing
  --parallel N           how many workloads change at once (default 3)
  --timeout DURATION     how long one pod, hand-over or check of the image may take (default 60s)
  --keep-holders         do not hand over a lock to keep its Service reachable
  --skip-image-check     start no pods to try the image
  --accept HARM,...      also upgrade the pods that are skipped because of:
                           gap        a lock has no holder for some seconds, and gets a new token
                           keys       the application loses the keys that it holds
                           unguarded  a WhenHeld application runs on without its lock, beside the next holder

Exit codes: 0 all pods have the image; 1 it failed or was interrupted; 3 it skipped pods.
`
}

// Declare adds the command's options.
func (c *Command) Declare(flags *flag.FlagSet) {
	flags.StringVar(&c.selector, "l", "", "")
	flags.StringVar(&c.selector, "selector", "", "")
	flags.StringVar(&c.image, "image", "", "")
	flags.BoolVar(&c.dryRun, "dry-run", false, "")
	flags.IntVar(&c.parallel, "parallel", 3, "")
	flags.DurationVar(&c.timeout, "timeout", time.Minute, "")
	flags.BoolVar(&c.keepHolders, "keep-holders", false, "")
	flags.BoolVar(&c.skipImageCheck, "skip-image-check", false, "")
	flags.Func("accept", "", func(words string) error {
		for _, word := range strings.Split(words, ",") {
			if !slices.Contains([]harm{gap, lostKeys, unguarded}, harm(word)) {
				return errors.New("write gap, keys or unguarded")
			}
			c.accepted = append(c.accepted, harm(word))
		}
		return nil
	})
}

// Run upgrades the pods. When ctx ends, it finishes the pods that it has begun, and deletes those that it has created.
func (c *Command) Run(ctx context.Context, client *kubectl.Client, arguments []string, out io.Writer) error {
	switch {
	case len(arguments) > 0:
		return fmt.Errorf("upgrade takes no argument such as %q; select pods with -n, -A and -l", arguments[0])
	case c.parallel < 1:
		return errors.New("--parallel must be 1 or more")
	case c.timeout <= 0:
		return errors.New("--timeout must be longer than 0s")
	case strings.ContainsAny(c.image, " \t\n"):
		return fmt.Errorf("--image %q has a space; write a name such as registry.example/holdfast/sidecar:1.2.3", c.image)
	}
	c.scope = cluster.Scope{Namespace: client.Namespace, All: client.AllNamespaces}
	return newUpgrade(c.options, cluster.API{Client: client}, systemClock{}, out).run(ctx)
}

// skippedPods is the result of an upgrade that did all it may do.
type skippedPods int

func (s skippedPods) Error() string {
	return fmt.Sprintf("%s skipped; the lines with !! say what to do", count(int(s), "pod"))
}

func (skippedPods) ExitCode() int { return 3 }

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
