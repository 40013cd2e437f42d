// Package inspect has the commands that only read: status, why, check and history.
package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/findings"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

type status struct {
	*cli.Session
	output   *cli.OutputFlags
	selector *cli.LabelSelector
}

// Status returns "kubectl holdfast status". A lock that needs a person is no error.
func Status(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "status [LOCK... | -l SELECTOR]",
		Short: "Show who holds each lock, and which locks need you",
		Long: `Lists the locks, first those that need you (!!), then those that are fine (ok), then those that nobody needs now (--).
With one LOCK or NAMESPACE/LOCK, it shows that lock, each of its pods, and its last terms.`,
		ValidArgsFunction: session.CompletionFunc(session.LockNames),
	}
	c := status{session, session.AddOutputFlags(command, "locks", `distributedlock.holdfast.dev/{.name}{"\n"}`), cli.AddSelectorFlag(command, "locks")}
	command.Args, command.RunE = c.selector.SelectorOrNamesArgs(false), session.WithConnection(c.run)
	return command
}

func (c status) run(_ context.Context, operands []string) error {
	operands = cli.JoinTypeAndNames(operands, cluster.LockKind)
	report, locks, err := c.read(operands)
	if err != nil {
		return err
	} else if len(operands) > 0 || !c.selector.Empty() {
		keepLocks(report, locks)
	}
	switch v := newView(report, c.Out); {
	case !c.output.IsText():
		return c.output.Print(map[string]any{"locks": entries(report, locks), "warnings": report.Warnings(), "findings": report.Findings})
	case len(operands) == 1 && !c.output.NoHeaders:
		v.printDetails(c.API, locks[0])
	default:
		v.printOverview(entries(report, locks), c.output)
	}
	return nil
}

func (c status) read(operands []string) (report *findings.Report, locks []cluster.Lock, err error) {
	names, scope, err := cli.ParseInOneScope(operands, c.Scope, c.ResolveLockName)
	if err == nil {
		report, err = findings.Read(c.API, c.Clock, scope, survey.PodsWithLocks, quickWebhook)
	}
	if err != nil {
		return nil, nil, err
	} else if len(names) == 0 {
		return report, c.selector.FilterLocks(report.Locks), nil
	}
	for _, name := range names {
		lock, err := report.FindLock(name.Name)
		if err != nil {
			return nil, nil, err
		}
		locks = append(locks, lock)
	}
	return report, locks, nil
}

type entry struct {
	Namespace string         `json:"namespace"`
	Name      string         `json:"name"`
	Mode      string         `json:"mode"`
	Paused    bool           `json:"paused"`
	Holders   []cluster.Term `json:"holders"`
	// Cluster and Clusters are empty unless clusters share the lock.
	Cluster  string                  `json:"cluster,omitempty"`
	Clusters []cluster.ClusterStatus `json:"clusters,omitempty"`
	// Preferred is nil unless the lock has that condition.
	Preferred *preferred `json:"preferred,omitempty"`
	rules.Assessment
	lock cluster.Lock
}

type preferred struct {
	Status  string `json:"status"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

func preferredOf(lock cluster.Lock) *preferred {
	if condition := lock.Condition("Preferred"); condition.Type != "" {
		return &preferred{string(condition.Status), string(condition.Reason), condition.Message}
	}
	return nil
}

var (
	groups = []rules.HealthGroup{rules.NeedsAttention, rules.Healthy, rules.Idle}
	marks  = map[rules.HealthGroup]string{rules.NeedsAttention: "!!", rules.Healthy: "ok", rules.Idle: "--"}
)

// entries keeps the API server's order within a group, which is by namespace and name.
func entries(s *findings.Report, locks []cluster.Lock) []entry {
	all := []entry{}
	for _, lock := range locks {
		holders := append([]cluster.Term{}, lock.Holders()...)
		all = append(all, entry{lock.Metadata.Namespace, lock.Metadata.Name, lock.Spec.Mode, lock.IsPaused(), holders,
			lock.Status.Cluster, lock.Status.Clusters, preferredOf(lock), s.Assess(lock), lock})
	}
	slices.SortStableFunc(all, func(a, b entry) int { return slices.Index(groups, a.Group) - slices.Index(groups, b.Group) })
	return all
}

func (v view) printOverview(all []entry, output *cli.OutputFlags) {
	rows := [][]string{{"", "LOCK", "HELD BY", "", "FOR", "STANDBY", "", "", "WHY"}}
	sick := 0
	for _, each := range all {
		by, since := heldBy(v.Survey, each.lock)
		standby, mode, set, why := strconv.Itoa(each.Standby), "", "", each.Why
		if v.PodsErr != nil {
			standby = "?"
		}
		if each.lock.IsMultiCluster() {
			rows[0][3] = "IN CLUSTER"
		}
		if output.IsWide() {
			rows[0][6], rows[0][7], mode, set = "MODE", "NODE SET", each.Mode, cmp.Or(each.lock.Spec.NodeSet, cluster.ClusterNodeSetName)
		}
		if cause := v.CauseOfLock(each.lock); cause != nil && cause.Subject == findings.SubjectLocks {
			v.shown[cause] = true
		} else if cause != nil && !output.NoHeaders {
			why = "see " + cause.Subject + " below"
		}
		rows = append(rows, []string{v.mark(each.lock), v.DisplayName(each.lock.Metadata), by, holdersCluster(each.lock), since, standby, mode, set, why})
		if each.Group == rules.NeedsAttention {
			sick++
		}
	}
	if output.NoHeaders {
		text.PrintTable(v.out, "", rows[1:])
		return
	}
	summary := v.summary()
	if sick == 1 {
		summary = "1 needs you"
	} else if sick > 1 {
		summary = fmt.Sprintf("%d need you", sick)
	}
	text.PrintLinef(v.out, "%s in %s: %s", rules.FormatCount(len(all), "lock"), v.ScopeDescription(), summary)
	if len(all) > 0 {
		fmt.Fprintln(v.out)
		text.PrintTable(v.out, "", rows)
	}
	v.printRest()
	if sick > 0 {
		fmt.Fprintf(v.out, "\nSee kubectl holdfast status %v\n", all[0].lock)
	} else if len(all) == 0 && !v.Scope.All {
		fmt.Fprint(v.out, "\nSee kubectl holdfast status -A\n")
	}
}

func (v view) mark(lock cluster.Lock) string {
	group := v.Assess(lock).Group
	if v.PodsErr != nil && group != rules.NeedsAttention && !lock.IsPaused() {
		return findings.Unknown.Marker()
	} else if group == rules.Healthy && v.Assess(lock).HasCaveat {
		return findings.Remark.Marker()
	}
	return marks[group]
}

func heldBy(s *survey.Survey, lock cluster.Lock) (by, since string) {
	holders, held := lock.Holders(), lock.Condition("Held")
	switch {
	case lock.IsMutex():
		return "(keys)", ""
	case lock.IsSharded() && len(holders) == 0:
		return spread(lock), ""
	case lock.IsRemoteStateUnknown() || isHolderUnknown(lock):
		return "unknown", ""
	case len(holders) == 0 && held.Type == "":
		return "nobody", ""
	case len(holders) == 0:
		return "nobody", rules.FormatElapsed(lock.FreeSince(), s.Now)
	case len(holders) == 1 && !lock.IsSharded() && lock.Spec.Holders <= 1:
		return holders[0].Pod, rules.FormatElapsed(holders[0].Since, s.Now)
	}
	newest := slices.MaxFunc(holders, func(a, b cluster.Term) int { return a.Since.Compare(b.Since) })
	if lock.IsSharded() {
		return spread(lock), rules.FormatElapsed(newest.Since, s.Now)
	}
	return fmt.Sprintf("%d of %d slots", len(holders), lock.Spec.Holders), rules.FormatElapsed(newest.Since, s.Now)
}

// isHolderUnknown reports whether a pod that cannot report may hold the lock.
func isHolderUnknown(lock cluster.Lock) bool {
	return len(lock.Holders()) == 0 && lock.Condition("Degraded").Reason == cluster.PodNotReporting
}
