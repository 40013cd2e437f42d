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

// statusWebhookTimeout is how long status and why wait for the webhook, because people need them most while it is unreachable.
const statusWebhookTimeout = 3 * time.Second

// findingNameTemplate is the template of -o name for a finding.
const findingNameTemplate = `{range .objects[*]}{@}{"\n"}{end}`

// A reportPrinter prints each finding of a report once.
type reportPrinter struct {
	*findings.Report
	out     io.Writer
	printed map[*findings.Finding]bool
}

func newReportPrinter(report *findings.Report, out io.Writer) reportPrinter {
	return reportPrinter{report, out, map[*findings.Finding]bool{}}
}

// retainFindingsForLocks drops the findings that are only about other locks.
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
	if f.Next != "" {
		rows = append(rows, []string{"", "", "  " + f.Next})
	}
	return rows
}

// printRemainingFindings prints the faults and remarks that are not shown yet. All that is unknown gets one line, because it is the same
// each time for a user with few rights.
func (p reportPrinter) printRemainingFindings() {
	var rows [][]string
	var unknown []string
	for _, f := range p.Findings {
		if f.Severity == findings.Unknown && !slices.Contains(unknown, f.Subject) {
			unknown = append(unknown, f.Subject)
		} else if (f.Severity == findings.Fault || f.Severity == findings.Remark) && !p.printed[f] {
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
		return p.Assess(lock).HasCaveat && slices.Contains(p.Findings, p.CauseOfLock(lock))
	})
}

// summary says "all fine" only if everything was read, and no lock has a caveat.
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
