// Package check looks at an installation and its locks, and says what a person must do.
package check

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// The marks of findings, in the order in which they are printed.
const (
	fault     = "!!"
	unchecked = "??"
	remark    = "--"
	fine      = "ok"
)

var order = []string{fault, unchecked, remark, fine}

type finding struct {
	mark, subject, text string
	// next is a command, or a sentence that says what to do.
	next string
}

// Command is "kubectl holdfast check".
type Command struct{ Clock survey.Clock }

// Name returns the word that selects the command.
func (*Command) Name() string { return "check" }

// Summary returns the command's line in the list of commands.
func (*Command) Summary() string { return "says whether everything is in order, and what to do if not" }

// Help describes the command and its options.
func (*Command) Help() string {
	return `usage: kubectl holdfast check [-n NAMESPACE | -A]

Checks the definitions of the resources, the operator, its webhook, the node sets, the locks, their pods and the
versions of their sidecars. It changes nothing: the pod with which it tries the webhook is a dry run.

  !!  needs you; the next line says what to do
  ??  not checked, usually because you may not read it
  --  worth knowing
  ok  in order

Exit codes: 0 nothing that was checked needs you; 1 something does.
`
}

// Declare adds no options.
func (*Command) Declare(*flag.FlagSet) {}

// Run prints the findings.
func (c *Command) Run(_ context.Context, client *kubectl.Client, arguments []string, out io.Writer) error {
	if len(arguments) > 0 {
		return fmt.Errorf("check takes no argument such as %q; select locks with -n or -A", arguments[0])
	}
	api := cluster.API{Client: client}
	var s *survey.Survey
	var installed installation
	var err error
	survey.Together(
		func() {
			s, err = survey.Read(api, c.Clock, survey.ScopeOf(client), survey.AllPods, survey.NodeSets, survey.Operator)
		},
		func() { installed = readInstallation(api) })
	if err != nil {
		return err
	}
	answer, image := tryWebhook(api, s)
	for _, operator := range installed.operators {
		if image == "" && len(installed.operators) == 1 {
			image = operator.SidecarImage()
		}
	}
	return report(out, s, slices.Concat(
		installed.definitions(s), leader(s), installed.replicas(), installed.webhook(), []finding{answer},
		nodeSets(s), locks(s), pods(s), sidecars(s, image)))
}

func report(out io.Writer, s *survey.Survey, findings []finding) error {
	slices.SortStableFunc(findings, func(a, b finding) int { return slices.Index(order, a.mark) - slices.Index(order, b.mark) })
	counts := map[string]int{}
	var rows [][]string
	for _, each := range findings {
		counts[each.mark]++
		rows = append(rows, []string{each.mark, each.subject, each.text})
		if each.next != "" {
			rows = append(rows, []string{"", "", "  " + each.next})
		}
	}
	text.Table(out, "", rows)
	fmt.Fprintln(out)
	switch {
	case counts[fault] > 0:
		return errors.New(rules.Count(counts[fault], "fault") + "; the lines with !! say what to do")
	case counts[unchecked] > 0:
		text.Linef(out, "No fault was found in %s, but the lines with ?? were not checked.", s.Where())
	default:
		text.Linef(out, "Everything is in order in %s.", s.Where())
	}
	return nil
}

// unread is the finding about something that could not be read.
func unread(subject, what string, err error) []finding {
	if kubectl.LacksRight(err) {
		return []finding{{unchecked, subject, "you may not read " + what, ""}}
	}
	return []finding{{unchecked, subject, fmt.Sprintf("%s cannot be read: %v", what, err), ""}}
}
