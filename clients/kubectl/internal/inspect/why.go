package inspect

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/findings"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

type whyCommand struct {
	*cli.Session
	output   *cli.OutputFlags
	selector *cli.LabelSelector
}

var whyOperandKinds = []string{"Pod", "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob", cluster.LockKind}

// NewWhyCommand returns the command "kubectl holdfast why".
func NewWhyCommand(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "why [(POD | WORKLOAD | LOCK)... | -l SELECTOR]",
		Short: "Say why a pod does not hold its locks, and what to do",
		Long: `Says for each lock of a pod why the pod does or does not hold it, and names the command that helps. For a workload
that lacks pods, it says why Kubernetes refused them. Without a name, it lists all that needs you.`,
	}
	c := whyCommand{session, session.AddOutputFlags(command, "findings", findingNameTemplate), cli.AddSelectorFlag(command, "pods")}
	command.Args, command.RunE, command.ValidArgsFunction = c.selector.SelectorOrNamesArgs(false), session.WithConnection(c.run), session.CompletionFunc(c.complete)
	return command
}

func (c whyCommand) complete(_ []string, word cli.ResourceName) (names []string) {
	if word.Kind == "" || word.Kind == cluster.LockKind {
		names = c.LockNames(nil, word)
	}
	pods, _ := c.API.PodsWithInjectLabel(word.Scope, "")
	for _, pod := range pods {
		if word.Kind == "" || word.Kind == "Pod" {
			names = append(names, pod.Metadata.Name)
		} else if word.Kind == pod.Workload().Kind {
			names = append(names, pod.Workload().Name)
		}
	}
	return names
}

func (c whyCommand) run(_ context.Context, operands []string) error {
	names, scope, err := cli.ParseInOneScope(cli.JoinTypeAndNames(operands, whyOperandKinds...), c.Scope, func(input string) (cli.ResourceName, error) {
		return cli.ParseName(input, c.Scope, whyOperandKinds...), nil
	})
	if err != nil {
		return err
	}
	report, err := findings.Read(c.API, c.Clock, scope, survey.AllPods, webhookTimeoutForStatusAndWhyCommands)
	if err != nil {
		return err
	} else if err := report.RequirePods(); err != nil {
		return err
	}
	p, isAboutAll := newReportPrinter(report, c.Out), len(names) == 0 && c.selector.Empty()
	var chosen whySelection
	if !isAboutAll {
		if chosen, err = resolveSelection(report, names, c.selector); err != nil {
			return err
		}
		chosen.filterFindings(report)
	}
	switch {
	case !c.output.IsText():
		return c.output.Print(map[string]any{"findings": report.Findings})
	case isAboutAll:
		text.PrintLinef(c.Out, "%s in %s: %s", rules.FormatCount(len(report.Locks), "lock"), report.ScopeDescription(), p.summary())
	default:
		p.printSelection(chosen)
	}
	p.printUnprintedFindings()
	return nil
}

func (p reportPrinter) printSelection(chosen whySelection) {
	if len(chosen.pods) == 0 && len(chosen.rejections) > 0 {
		text.PrintLinef(p.out, "It has no pods.")
	} else if len(chosen.pods) == 0 {
		text.PrintLinef(p.out, "No pod names the lock in its annotation %s.", cluster.LocksAnnotation)
	}
	for _, pod := range chosen.pods {
		text.PrintLinef(p.out, "%s", p.DisplayName(pod.Metadata))
		if len(pod.LockNames()) == 0 && !pod.HasSidecar() {
			text.PrintLinef(p.out, `  -- it names no lock; its template needs the label holdfast.dev/inject: "true" and the annotation holdfast.dev/locks`)
		}
		for _, name := range survey.DistinctLockNames(pod) {
			mark, why, next := p.explainLock(pod, name)
			if text.PrintLinef(p.out, "  %s %s: %s", mark, name, why); next != "" {
				text.PrintLinef(p.out, "     %s", next)
			}
		}
	}
	for _, lock := range chosen.locks {
		if lock.IsSharded() && p.FindingForLock(lock) == nil {
			text.PrintLinef(p.out, "lock %s", p.DisplayName(lock.Metadata))
			text.PrintLinef(p.out, "  %s %s", p.severityMarkerOf(lock), cmp.Or(p.Assess(lock).Why, shardsHeadline(lock)))
		} else if lock.Condition("Preferred").Status == cluster.True {
			text.PrintLinef(p.out, "lock %s", p.DisplayName(lock.Metadata))
			text.PrintLinef(p.out, "  ok %s", rules.FormatPreferredCondition(lock))
		}
	}
}

func (p reportPrinter) explainLock(pod cluster.Pod, name string) (mark, why, next string) {
	lock, exists := p.LockOfPod(pod, name)
	verdict, cause := rules.DiagnosePod(lock, pod, p.Now), p.FindingForPod(pod, name)
	switch mark, why = "--", verdict.Why; {
	case cause != nil && p.printedFindings[cause]:
		return cause.Severity.Marker(), "see above", ""
	case cause != nil && (!exists || !strings.Contains(cause.Message, why)):
		return cause.Severity.Marker(), "see " + cause.Subject + " below", ""
	case !exists:
		return mark, "its namespace has no such lock", ""
	case cause != nil:
		mark, p.printedFindings[cause] = cause.Severity.Marker(), true
	case verdict.HasCaveat:
	case verdict.State == rules.PodHolding || verdict.State == rules.PodStandby || verdict.State == rules.PodWaiting:
		mark = "ok"
	}
	switch holders := lock.Holders(); {
	case verdict.State == rules.PodHolding:
		why = rules.DescribeHolding(lock, verdict)
	case lock.IsSharded(): // The owners of the shards are printed later, in a line about the lock.
	case len(holders) == 1:
		why += "; " + holders[0].Pod + " holds it" + formatInClusterSuffix(lock)
	case len(holders) > 1:
		why += fmt.Sprintf("; %d pods hold it", len(holders))
	}
	if verdict.Rank != nil {
		why += "; this pod has rank " + rules.FormatRank(lock, *verdict.Rank)
	}
	return mark, why, verdict.NextStep
}
