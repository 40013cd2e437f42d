package steer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

type handOverCommand struct {
	*cli.Session
	timeoutFlag
	from, toCluster string
}

// NewHandOverCommand returns the command "kubectl holdfast hand-over".
func NewHandOverCommand(session *cli.Session) *cobra.Command {
	c := &handOverCommand{Session: session}
	command := &cobra.Command{
		Use:   "hand-over (LOCK [POD] | -l SELECTOR)",
		Short: "Move a lock to another pod or cluster",
		Long: `Asks the holder to hand the lock over to POD, and returns when that pod holds it. Without POD, it chooses a
ready pod, in the order that the operator publishes in status.successors: not on a cordoned Kubernetes node, of the newest
revision, best by spec.prefer. Among equals, it takes one on another Kubernetes node. You need the right to patch pods.`,
		ValidArgsFunction: session.CompletionFunc(c.complete),
	}
	flags, selector := command.Flags(), cli.AddSelectorFlag(command, "locks")
	c.timeoutFlag.register(flags)
	flags.StringVar(&c.from, "from", "", "The `pod` that hands over; needed if several hold the lock")
	flags.Func("to-cluster", "Move a shared lock to any pod of this `cluster`; needs the operators, and the right to patch locks", func(name string) error {
		// Reject an empty value, so that an unset variable in a script does not start a hand-over to an arbitrary pod.
		if c.toCluster = name; name == "" {
			return errors.New("write the name of a cluster")
		}
		return nil
	})
	cobra.CheckErr(command.RegisterFlagCompletionFunc("from", session.CompletionFunc(func(operands []string, _ cli.ResourceName) []string {
		return c.podsOfLock(operands, func(pod rules.PodVerdict) bool { return pod.State == rules.PodHolding })
	})))
	command.Args = cobra.MatchAll(selector.SelectorOrNamesArgs(true), cli.ArgCountBetween(0, 2))
	command.RunE = session.WithConnection(func(ctx context.Context, operands []string) error {
		locks, requestedSuccessor := c.splitOperands(operands)
		if c.from = cli.ParsePodName(c.from); c.toCluster != "" && (requestedSuccessor != "" || c.from != "") {
			return errors.New("with --to-cluster, any pod of that cluster takes the lock from its holder; leave out POD and --from")
		}
		return c.ForEachLock(ctx, selector, locks, func(ctx context.Context, input string) error { return c.run(ctx, input, requestedSuccessor) })
	})
	return command
}

// splitOperands splits the operands into the lock and the optional successor pod. Two operands such as "dlock pay" are
// ambiguous, because "dlock" is also a name of the resource type. They are read as TYPE LOCK, unless a lock named
// "dlock" exists. Then they are read as LOCK POD.
func (c *handOverCommand) splitOperands(operands []string) (locks []string, pod string) {
	if operands = cli.TrimLockResourceType(operands, 2); len(operands) < 2 {
		return operands, ""
	} else if cli.StartsWithResourceType(operands, cluster.LockKind) && !slices.Contains(c.LockNames(nil, cli.ResourceName{Scope: c.Scope}), operands[0]) {
		return operands[1:], ""
	}
	return operands[:1], cli.ParsePodName(operands[1])
}

func (c *handOverCommand) complete(operands []string, word cli.ResourceName) []string {
	if len(operands) == 0 {
		return c.LockNames(operands, word)
	}
	return c.podsOfLock(operands, func(pod rules.PodVerdict) bool { return pod.CanTakeOver && len(operands) == 1 })
}

// podsOfLock returns, for shell completion, the matching pods of the lock that the first operand names.
func (c *handOverCommand) podsOfLock(operands []string, keep func(rules.PodVerdict) bool) (pods []string) {
	if s, lock, err := c.ReadLock(append(operands, "")[0], survey.PodsWithInjectLabel); err == nil {
		for _, verdict := range s.Assess(lock).Pods {
			if keep(verdict) {
				pods = append(pods, verdict.Pod)
			}
		}
	}
	return pods
}

// run hands one lock over. It finds the holder from the pods' conditions instead of the lock's status, so that a
// hand-over works while the operator is down.
func (c *handOverCommand) run(ctx context.Context, input, requestedSuccessor string) error {
	api, out := c.API, c.Out
	s, lock, err := c.ReadLock(input, survey.PodsWithInjectLabel, survey.OperatorLease)
	if err != nil {
		return err
	} else if err := s.RequirePods(); err != nil && c.toCluster == "" {
		return err
	}
	name, pods := lock.Metadata.Name, s.LockSnapshot(lock).Pods
	holders := holdersAmong(pods, lock)
	remoteHolder, isRemote := lock.RemoteHolder()
	switch {
	case lock.IsMutex():
		return fmt.Errorf("%s has mode Mutex, so it cannot be handed over; see kubectl holdfast keys %v, and revoke a key that is stuck", name, lock)
	case lock.IsSharded():
		return fmt.Errorf("%s has mode Shards, and its pods divide the shards themselves; to move the shards of a pod, delete that pod. See kubectl holdfast status %v", name, lock)
	case lock.Spec.Suspend:
		return fmt.Errorf("%s is paused; first run kubectl holdfast resume %v", name, lock)
	case len(lock.RemoteClustersPausing()) > 0:
		return pausedRemotelyError(lock)
	case c.toCluster != "":
		return c.handOverToCluster(ctx, api, s, lock, out)
	case len(holders) == 0 && isRemote:
		return remoteHolderError(lock, remoteHolder)
	case len(holders) == 0 && lock.Condition("Degraded").Reason == cluster.PodNotReporting:
		return fmt.Errorf("no pod reports that it holds %s. %s", name, text.SanitizeLine(lock.Condition("Degraded").Message))
	case len(holders) == 0 && lock.IsStateOfOtherClustersUnknown():
		return fmt.Errorf("no pod of this cluster holds %s; see kubectl holdfast status %v", name, lock)
	case len(holders) == 0:
		return fmt.Errorf("nobody holds %s; see kubectl holdfast status %v", name, lock)
	case slices.Contains(podNames(holders), requestedSuccessor):
		text.PrintLinef(out, "%s holds %s already.", requestedSuccessor, name)
		return nil
	}
	holder, err := c.selectHolder(lock, holders)
	if err != nil {
		return err
	}
	candidates := slices.DeleteFunc(slices.Clone(pods), func(pod cluster.Pod) bool { return !rules.DiagnosePod(lock, pod, s.Now).CanTakeOver })
	chosen, err := chooseSuccessor(s, lock, holder, candidates, requestedSuccessor)
	if err != nil {
		return err
	}
	if err := cmp.Or(api.Interrupted(), checkLockLossIsSafe(out, holder)); err != nil {
		return err
	}

	s.PrintWarnings(out)
	began, next := c.Clock.Now(), chosen.Metadata.Name
	if err := api.RequestHandOver(holder, name, next); cluster.IsRBACDenied(err) {
		return fmt.Errorf("you may not patch pods in %s, which a hand-over needs; the role edit allows it", s.ScopeDescription())
	} else if err != nil {
		return fmt.Errorf("%s cannot be asked to hand over: %w", holder.Metadata.Name, err)
	}
	defer removeHandOverRequest(out, api, holder, name)
	text.PrintLinef(out, "%s hands %s over to %s. The holder keeps the lock until the validity that its application was given ends.", holder.Metadata.Name, name, next)
	if warning := successorWarning(lock, chosen, pods); warning != "" {
		text.PrintLinef(out, "!! %s", warning)
	}
	if requestedSuccessor == "" && len(candidates) > 1 && lock.Successor(next).Pod == "" {
		text.PrintLinef(out, "!! The operator has not ranked %s, so this choice ignores cordons, revisions and spec.prefer.", next)
	}
	var newHolder holderAndToken
	err = c.pollUntil(ctx, c.Clock, func() (err error) {
		newHolder, err = findNewHolder(api, lock, holder, holders, next)
		return err
	})
	if errors.As(err, &permanentError{}) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w\nThe hand-over may still happen. See kubectl holdfast status %v", err, lock)
	}
	text.PrintLinef(out, "%s holds %s with token %s, after %s.", text.SanitizeLine(newHolder.pod), name, newHolder.token, rules.FormatElapsed(began, c.Clock.Now()))
	if err := c.awaitStatusUpdate(ctx, api, lock, holder); err != nil && lock.Spec.Exposure.Service != nil {
		text.PrintLinef(out, "!! The status of %s does not show the new holder yet, so its Service may still lead to %s. See kubectl holdfast status %v", name, holder.Metadata.Name, lock)
	}
	if newPod := newHolder.pod; newPod != next && (requestedSuccessor != "" || newPod == holder.Metadata.Name) {
		return fmt.Errorf("%s did not acquire the lock in time; run the command again, or see kubectl holdfast why pod/%[1]s -n %s", next, lock.Metadata.Namespace)
	}
	return nil
}

// operatorResponseTimeout is how long to wait for a running operator to update the lock's status.
const operatorResponseTimeout = 5 * time.Second

// awaitStatusUpdate waits briefly until the lock's status shows a new term. Call it before removing the hand-over
// request from the old holder's pod, because the operator reads that annotation to record why the old term ended.
// After an error, the hand-over has still succeeded, but the operator may be down.
func (c *handOverCommand) awaitStatusUpdate(ctx context.Context, api cluster.API, lock cluster.Lock, oldHolder cluster.Pod) error {
	return timeoutFlag{operatorResponseTimeout}.pollUntil(ctx, c.Clock, func() error {
		current, err := rereadLock(api, lock)
		term, holds := current.TermOf(oldHolder.Metadata.Name)
		if err == nil && (len(current.Holders()) == 0 || holds && fmt.Sprint(term.FencingToken) == oldHolder.FencingToken(lock.Metadata.Name)) {
			return errors.New("the status is old")
		}
		return err
	})
}

func (c *handOverCommand) selectHolder(lock cluster.Lock, holders []cluster.Pod) (cluster.Pod, error) {
	index := slices.Index(podNames(holders), c.from)
	switch {
	case index >= 0:
		return holders[index], nil
	case c.from != "":
		return cluster.Pod{}, fmt.Errorf("%s does not hold %s; write --from with one of: %s", c.from, lock.Metadata.Name, text.AbbreviateList(podNames(holders)))
	case len(holders) > 1:
		return cluster.Pod{}, fmt.Errorf("%d pods hold %s; write --from with one of: %s", len(holders), lock.Metadata.Name, text.AbbreviateList(podNames(holders)))
	}
	return holders[0], nil
}

// holderAndToken is the name of a holder in any cluster, with its fencing token.
type holderAndToken struct{ pod, token string }

// findNewHolder returns the pod that has acquired the lock since the request, or an error that says what is still
// pending. It prefers the requested successor, because another slot may change its holder at the same time.
func findNewHolder(api cluster.API, lock cluster.Lock, holder cluster.Pod, holdersBeforeRequest []cluster.Pod, successor string) (holderAndToken, error) {
	pods, err := api.PodsWithInjectLabel(cluster.Scope{Namespace: lock.Metadata.Namespace}, "")
	if err != nil {
		return holderAndToken{}, err
	}
	name, current := lock.Metadata.Name, holdersAmong(pods, lock)
	isAmong := func(pods []cluster.Pod, pod cluster.Pod) bool {
		return slices.ContainsFunc(pods, func(other cluster.Pod) bool {
			return other.Metadata.Name == pod.Metadata.Name && other.FencingToken(name) == pod.FencingToken(name)
		})
	}
	if lock.IsMultiCluster() {
		// A pod of another cluster may acquire the lock instead of the requested successor. This cluster's pod
		// conditions cannot show that, so read the lock's status.
		status, _ := api.RereadLock(lock)
		if term, _ := status.RemoteHolder(); status.HasNewerRemoteHolder(holder.FencingToken(name)) {
			return holderAndToken{term.Pod, fmt.Sprint(term.FencingToken)}, nil
		}
	}
	if isAmong(current, holder) {
		return holderAndToken{}, cmp.Or(failIfRedisContradictsSidecars(api, lock, holder, holder.Metadata.Name),
			fmt.Errorf("%s still reports that it holds %s", holder.Metadata.Name, name))
	}
	if current = slices.DeleteFunc(current, func(pod cluster.Pod) bool { return isAmong(holdersBeforeRequest, pod) }); len(current) == 0 {
		return holderAndToken{}, cmp.Or(failIfRedisContradictsSidecars(api, lock, holder, holder.Metadata.Name, successor),
			fmt.Errorf("%s has released %s, but no pod reports that it has acquired it", holder.Metadata.Name, name))
	}
	newHolder := current[max(0, slices.Index(podNames(current), successor))]
	return holderAndToken{newHolder.Metadata.Name, newHolder.FencingToken(name)}, nil
}

// failIfRedisContradictsSidecars returns a permanentError if the operator has found that the lock's state in Redis
// contradicts the pod condition of one of these pods. A sidecar that cannot patch its pod still releases and acquires
// the lock, but its condition never shows that, so waiting for it would be futile.
func failIfRedisContradictsSidecars(api cluster.API, lock cluster.Lock, holder cluster.Pod, pods ...string) error {
	current, err := api.RereadLock(lock)
	if err != nil || !slices.ContainsFunc(pods, current.RedisContradictsSidecarReport) {
		return nil
	}
	return permanentError{fmt.Errorf("the term of %s is over, but no pod reports that it has acquired %s. %s",
		holder.Metadata.Name, lock.Metadata.Name, text.SanitizeLine(current.Condition("Degraded").Message))}
}

func removeHandOverRequest(out io.Writer, api cluster.API, holder cluster.Pod, lock string) {
	if err := api.RemoveHandOverRequest(holder, lock); err != nil && !errors.Is(err, cluster.ErrPodGone) {
		text.PrintLinef(out, "!! The request could not be removed. Run kubectl -n %s annotate pod %s resign.holdfast.dev/%s-",
			holder.Metadata.Namespace, holder.Metadata.Name, lock)
	}
}

func holdersAmong(pods []cluster.Pod, lock cluster.Lock) []cluster.Pod {
	return slices.DeleteFunc(slices.Clone(pods), func(pod cluster.Pod) bool {
		token := pod.FencingToken(lock.Metadata.Name)
		return token == "" || lock.HasNewerRemoteHolder(token)
	})
}

func podNames(pods []cluster.Pod) []string {
	var all []string
	for _, pod := range pods {
		all = append(all, pod.Metadata.Name)
	}
	return all
}
