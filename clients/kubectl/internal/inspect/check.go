package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/findings"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// webhookTimeoutForCheckCommand is how long the check command waits for the webhook. It exceeds the longest webhook
// timeout that Kubernetes allows.
const webhookTimeoutForCheckCommand = time.Minute

// NewCheckCommand returns the command "kubectl holdfast check".
func NewCheckCommand(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "check [-n NAMESPACE | -A] [-l SELECTOR]",
		Short: "Say whether everything is in order, and what to do if not",
		Long: `Checks the definitions of the resources, the operator, its webhook, the node sets, the locks, their workloads and pods,
and the versions of sidecars and kubelets. It changes nothing: the pod with which it tries the webhook is a dry run.
It also connects to those ports of a lock's Service that no readiness probe of the holder covers.

  !!  needs you; the next line says what to do
  ??  unknown, usually because you may not read it
  --  worth knowing
  ok  in order

Exit codes: 0 nothing that was checked needs you; 1 something does.`,
		Args:              cli.ArgCountBetween(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	output, selector := session.AddOutputFlags(command, "findings", findingNameTemplate), cli.AddSelectorFlag(command, "locks")
	command.RunE = session.WithConnection(func(context.Context, []string) error {
		report, err := findings.Read(session.API, session.Clock, session.Scope, survey.PodsNamingLocks, webhookTimeoutForCheckCommand)
		if err != nil {
			return err
		}
		report.CheckPlatform(session.API)
		locks := selector.FilterLocks(report.Locks)
		report.CheckPorts(session.API, locks)
		if !selector.Empty() && len(locks) == 0 {
			return fmt.Errorf("no lock in %s matches %v", report.ScopeDescription(), selector)
		} else if !selector.Empty() {
			retainFindingsForLocks(report, locks)
		}
		if output.IsText() {
			newReportPrinter(report, session.Out).printAllFindings()
		} else if err := output.Print(map[string]any{"findings": report.Findings}); err != nil {
			return err
		}
		if faults := report.Count(findings.Fault); faults > 0 {
			return errors.New(rules.FormatCount(faults, "fault") + "; the lines with !! say what to do")
		}
		return nil
	})
	return command
}

func (p reportPrinter) printAllFindings() {
	var rows [][]string
	for _, f := range p.Findings {
		rows = append(rows, p.findingRows(f)...)
	}
	text.PrintTable(p.out, "", rows)
	fmt.Fprintln(p.out)
	switch {
	case p.Count(findings.Fault) > 0:
	case p.Count(findings.Unknown) > 0:
		text.PrintLinef(p.out, "No fault was found in %s, but the lines with ?? were not checked.", p.ScopeDescription())
	case p.hasCaveat():
		text.PrintLinef(p.out, "No fault was found in %s, but see the lines with --.", p.ScopeDescription())
	default:
		text.PrintLinef(p.out, "Everything is in order in %s.", p.ScopeDescription())
	}
}
