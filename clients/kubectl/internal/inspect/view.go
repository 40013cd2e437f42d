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

// quickWebhook is how long status and why wait for the webhook, because people need them most while it is unreachable.
const quickWebhook = 3 * time.Second

// findingNames is the template of -o name for a finding.
const findingNames = `{range .objects[*]}{@}{"\n"}{end}`

// A view prints each finding of a report once.
type view struct {
	*findings.Report
	out   io.Writer
	shown map[*findings.Finding]bool
}

func newView(report *findings.Report, out io.Writer) view {
	return view{report, out, map[*findings.Finding]bool{}}
}

// keepLocks drops the findings that are only about other locks.
func keepLocks(report *findings.Report, locks []cluster.Lock) {
	report.RetainFindings(func(f *findings.Finding) bool { return f.AffectsAny(locks...) })
}

func (v view) rows(f *findings.Finding) [][]string {
	var names []string
	for _, object := range f.Objects {
		_, name, _ := strings.Cut(object, "/")
		if v.Scope.All || f.Namespace != v.Scope.Namespace {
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

// printRest prints the faults and remarks that are not shown yet. All that is unknown gets one line, because it is the same
// each time for a user with few rights.
func (v view) printRest() {
	var rows [][]string
	var unknown []string
	for _, f := range v.Findings {
		if f.Severity == findings.Unknown && !slices.Contains(unknown, f.Subject) {
			unknown = append(unknown, f.Subject)
		} else if (f.Severity == findings.Fault || f.Severity == findings.Remark) && !v.shown[f] {
			rows = append(rows, v.rows(f)...)
		}
	}
	if len(unknown) > 0 {
		rows = append(rows, []string{"??", "unknown", strings.Join(unknown, ", ") + "; see kubectl holdfast check " + v.Scope.KubectlFlag()})
	}
	if len(rows) > 0 {
		fmt.Fprintln(v.out)
		text.PrintTable(v.out, "", rows)
	}
}

func (v view) hasCaveat() bool {
	return slices.ContainsFunc(v.Locks, func(lock cluster.Lock) bool {
		return v.Assess(lock).HasCaveat && slices.Contains(v.Findings, v.CauseOfLock(lock))
	})
}

// summary says "all fine" only if everything was read, and no lock has a caveat.
func (v view) summary() string {
	if faults := v.Count(findings.Fault); faults > 0 {
		return rules.FormatCount(faults, "fault")
	} else if v.Count(findings.Unknown) > 0 {
		return "no fault is visible"
	} else if v.hasCaveat() {
		return "no fault, but see the lines with --"
	}
	return "all fine"
}
