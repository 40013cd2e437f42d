package inspect

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/findings"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// webhookTimeoutForStatusAndWhyCommands is how long the commands status and why wait for the webhook. It is short,
// because users need them most while the webhook is unreachable.
const webhookTimeoutForStatusAndWhyCommands = 3 * time.Second

// findingNameTemplate is the JSONPath template that prints a finding's objects for -o name.
const findingNameTemplate = `{range .objects[*]}{@}{"\n"}{end}`

// A reportPrinter prints a report as text, and tracks the printed findings so that none appears twice.
type reportPrinter struct {
	*findings.Report
	out             io.Writer
	printedFindings map[*findings.Finding]bool
}

func newReportPrinter(report *findings.Report, out io.Writer) reportPrinter {
	return reportPrinter{report, out, map[*findings.Finding]bool{}}
}

// retainFindingsForLocks removes the findings that affect none of these locks.
func retainFindingsForLocks(report *findings.Report, locks []cluster.Lock) {
	report.RetainFindings(func(f *findings.Finding) bool { return f.AffectsAny(locks...) })
}

func (p reportPrinter) findingRows(f *findings.Finding) [][]string {
	var names []string
	for _, object := range f.Objects {
		_, name, _ := strings.Cut(object, "/")
		if p.Scope.All || f.Namespace != p.Scope.Namespace {
			name = f.Namespace + "/" + name
		}
		names = append(names, name)
	}
	rows := [][]string{{f.Severity.Marker(), f.Subject, strings.TrimPrefix(text.AbbreviateList(names)+": "+f.Message, ": ")}}
	if f.NextStep != "" {
		rows = append(rows, []string{"", "", "  " + f.NextStep})
	}
	return rows
}

// printUnprintedFindings prints the faults and remarks that have not been printed yet. All Unknown findings share one
// line, because a user with few permissions gets the same ones each time.
func (p reportPrinter) printUnprintedFindings() {
	var rows [][]string
	var unknown []string
	for _, f := range p.Findings {
		if f.Severity == findings.Unknown && !slices.Contains(unknown, f.Subject) {
			unknown = append(unknown, f.Subject)
		} else if (f.Severity == findings.Fault || f.Severity == findings.Remark) && !p.printedFindings[f] {
			rows = append(rows, p.findingRows(f)...)
		}
	}
	if len(unknown) > 0 {
		rows = append(rows, []string{"??", "unknown", strings.Join(unknown, ", ") + "; see kubectl holdfast check " + p.Scope.KubectlFlag()})
	}
	if len(rows) > 0 {
		fmt.Fprintln(p.out)
		text.PrintTable(p.out, "", rows)
	}
}

func (p reportPrinter) hasCaveat() bool {
	return slices.ContainsFunc(p.Locks, func(lock cluster.Lock) bool {
		return p.Assess(lock).HasCaveat && slices.Contains(p.Findings, p.FindingForLock(lock))
	})
}

// summary returns the overall result for the headline. It is "all fine" only if everything could be read, and no lock
// has a fault or a warning.
func (p reportPrinter) summary() string {
	if faults := p.Count(findings.Fault); faults > 0 {
		return rules.FormatCount(faults, "fault")
	} else if p.Count(findings.Unknown) > 0 {
		return "no fault is visible"
	} else if p.hasCaveat() {
		return "no fault, but see the lines with --"
	}
	return "all fine"
}
