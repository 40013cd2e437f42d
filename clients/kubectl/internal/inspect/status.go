// Package inspect implements the read-only commands status, why, check and history.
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

type statusCommand struct {
	*cli.Session
	output   *cli.OutputFlags
	selector *cli.LabelSelector
}

// NewStatusCommand returns the command "kubectl holdfast status". It exits with code 0 even if a lock needs attention.
func NewStatusCommand(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "status [LOCK... | -l SELECTOR]",
		Short: "Show who holds each lock, and which locks need you",
		Long: `Lists the locks, first those that need you (!!), then those that are fine (ok), then those that nobody needs now (--).
With one LOCK or NAMESPACE/LOCK, it shows that lock, each of its pods, and its last terms.`,
		ValidArgsFunction: session.CompletionFunc(session.LockNames),
	}
	c := statusCommand{session, session.AddOutputFlags(command, "locks", `distributedlock.holdfast.dev/{.name}{"\n"}`), cli.AddSelectorFlag(command, "locks")}
	command.Args, command.RunE = c.selector.SelectorOrNamesArgs(false), session.WithConnection(c.run)
	return command
}

func (c statusCommand) run(_ context.Context, operands []string) error {
	operands = cli.JoinTypeAndNames(operands, cluster.LockKind)
	report, locks, err := c.read(operands)
	if err != nil {
		return err
	} else if len(operands) > 0 || !c.selector.Empty() {
		retainFindingsForLocks(report, locks)
	}
	switch p := newReportPrinter(report, c.Out); {
	case !c.output.IsText():
		return c.output.Print(map[string]any{"locks": lockEntries(report, locks), "warnings": report.Warnings(), "findings": report.Findings})
	case len(operands) == 1 && !c.output.NoHeaders:
		p.printDetails(locks[0])
	default:
		p.printOverview(lockEntries(report, locks), c.output)
	}
	return nil
}

func (c statusCommand) read(operands []string) (report *findings.Report, locks []cluster.Lock, err error) {
	names, scope, err := cli.ParseInOneScope(operands, c.Scope, c.ResolveLockName)
	if err == nil {
		report, err = findings.Read(c.API, c.Clock, scope, survey.PodsNamingLocks, webhookTimeoutForStatusAndWhyCommands)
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

// lockEntry is one lock in the output of the status command.
type lockEntry struct {
	Namespace string         `json:"namespace"`
	Name      string         `json:"name"`
	Mode      string         `json:"mode"`
	Paused    bool           `json:"paused"`
	Holders   []cluster.Term `json:"holders"`
	// Cluster and Clusters are empty unless several clusters share the lock.
	Cluster  string                  `json:"cluster,omitempty"`
	Clusters []cluster.ClusterStatus `json:"clusters,omitempty"`
	// Preferred is the lock's Preferred condition, or nil.
	Preferred *preferredCondition `json:"preferred,omitempty"`
	rules.Assessment
	lock cluster.Lock
}

type preferredCondition struct {
	Status  string `json:"status"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

func preferredConditionOf(lock cluster.Lock) *preferredCondition {
	if condition := lock.Condition("Preferred"); condition.Type != "" {
		return &preferredCondition{string(condition.Status), string(condition.Reason), condition.Message}
	}
	return nil
}

var (
	groupOrder    = []rules.HealthGroup{rules.NeedsAttention, rules.Healthy, rules.Idle}
	markerByGroup = map[rules.HealthGroup]string{rules.NeedsAttention: "!!", rules.Healthy: "ok", rules.Idle: "--"}
)

// lockEntries returns the locks sorted by health group. Within a group they keep the API server's order, which is by
// namespace and name.
func lockEntries(s *findings.Report, locks []cluster.Lock) []lockEntry {
	all := []lockEntry{}
	for _, lock := range locks {
		holders := append([]cluster.Term{}, lock.Holders()...)
		all = append(all, lockEntry{lock.Metadata.Namespace, lock.Metadata.Name, lock.Spec.Mode, lock.IsPaused(), holders,
			lock.Status.Cluster, lock.Status.Clusters, preferredConditionOf(lock), s.Assess(lock), lock})
	}
	slices.SortStableFunc(all, func(a, b lockEntry) int { return slices.Index(groupOrder, a.Group) - slices.Index(groupOrder, b.Group) })
	return all
}

func (p reportPrinter) printOverview(all []lockEntry, output *cli.OutputFlags) {
	rows := [][]string{{"", "LOCK", "HELD BY", "", "FOR", "STANDBY", "", "", "WHY"}}
	needAttention := 0
	for _, each := range all {
		by, since := formatHolderAndAge(p.Survey, each.lock)
		standby, mode, set, why := strconv.Itoa(each.StandbyCount), "", "", each.Why
		if p.PodsErr != nil {
			standby = "?"
		}
		if each.lock.IsMultiCluster() {
			rows[0][3] = "IN CLUSTER"
		}
		if output.IsWide() {
			rows[0][6], rows[0][7], mode, set = "MODE", "NODE SET", each.Mode, cmp.Or(each.lock.Spec.NodeSet, cluster.DefaultNodeSetName)
		}
		if cause := p.FindingForLock(each.lock); cause != nil && cause.Subject == findings.SubjectLocks {
			p.printedFindings[cause] = true
		} else if cause != nil && !output.NoHeaders {
			why = "see " + cause.Subject + " below"
		}
		rows = append(rows, []string{p.severityMarkerOf(each.lock), p.DisplayName(each.lock.Metadata), by, formatClusterOfHolder(each.lock), since, standby, mode, set, why})
		if each.Group == rules.NeedsAttention {
			needAttention++
		}
	}
	if output.NoHeaders {
		text.PrintTable(p.out, "", rows[1:])
		return
	}
	summary := p.summary()
	if needAttention == 1 {
		summary = "1 needs you"
	} else if needAttention > 1 {
		summary = fmt.Sprintf("%d need you", needAttention)
	}
	text.PrintLinef(p.out, "%s in %s: %s", rules.FormatCount(len(all), "lock"), p.ScopeDescription(), summary)
	if len(all) > 0 {
		fmt.Fprintln(p.out)
		text.PrintTable(p.out, "", rows)
	}
	p.printUnprintedFindings()
	if needAttention > 0 {
		fmt.Fprintf(p.out, "\nSee kubectl holdfast status %v\n", all[0].lock)
	} else if len(all) == 0 && !p.Scope.All {
		fmt.Fprint(p.out, "\nSee kubectl holdfast status -A\n")
	}
}

func (p reportPrinter) severityMarkerOf(lock cluster.Lock) string {
	group := p.Assess(lock).Group
	if p.PodsErr != nil && group != rules.NeedsAttention && !lock.IsPaused() {
		return findings.Unknown.Marker()
	} else if group == rules.Healthy && p.Assess(lock).HasCaveat {
		return findings.Remark.Marker()
	}
	return markerByGroup[group]
}

func formatHolderAndAge(s *survey.Survey, lock cluster.Lock) (by, since string) {
	holders, held := lock.Holders(), lock.Condition("Held")
	switch {
	case lock.IsMutex():
		return "(keys)", ""
	case lock.IsSharded() && len(holders) == 0:
		return formatShardOwnership(lock), ""
	case lock.IsStateOfOtherClustersUnknown() || isHolderUnknown(lock):
		return "unknown", ""
	case len(holders) == 0 && held.Type == "":
		return "nobody", ""
	case len(holders) == 0:
		return "nobody", rules.FormatElapsed(lock.UnheldSince(), s.Now)
	case len(holders) == 1 && !lock.IsSharded() && lock.Spec.Holders <= 1:
		return holders[0].Pod, rules.FormatElapsed(holders[0].Since, s.Now)
	}
	newest := slices.MaxFunc(holders, func(a, b cluster.Term) int { return a.Since.Compare(b.Since) })
	if lock.IsSharded() {
		return formatShardOwnership(lock), rules.FormatElapsed(newest.Since, s.Now)
	}
	return fmt.Sprintf("%d of %d slots", len(holders), lock.Spec.Holders), rules.FormatElapsed(newest.Since, s.Now)
}

// isHolderUnknown reports whether the status shows no holder, but a pod whose sidecar cannot report may hold the lock.
func isHolderUnknown(lock cluster.Lock) bool {
	return len(lock.Holders()) == 0 && lock.Condition("Degraded").Reason == cluster.PodNotReporting
}
