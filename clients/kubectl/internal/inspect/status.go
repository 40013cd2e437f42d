// Package inspect has the commands that only read: status, why and history.
package inspect

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// Status is "kubectl holdfast status".
type Status struct {
	Clock  survey.Clock
	isJSON bool
}

// Name returns the word that selects the command.
func (*Status) Name() string { return "status" }

// Summary returns the command's line in the list of commands.
func (*Status) Summary() string { return "shows who holds each lock, and which locks need you" }

// Help describes the command and its options.
func (*Status) Help() string {
	return `usage: kubectl holdfast status [LOCK] [-n NAMESPACE | -A] [-o json]

Lists the locks, first those that need you (!!), then those that are fine (ok), then those that nobody needs now (--).
With LOCK or NAMESPACE/LOCK, it shows that lock, each of its pods, and its last turns.

  -o, --output json  print JSON
`
}

// Declare adds the command's options.
func (c *Status) Declare(flags *flag.FlagSet) { declareOutput(flags, &c.isJSON) }

func declareOutput(flags *flag.FlagSet, isJSON *bool) {
	for _, name := range []string{"o", "output"} {
		flags.Func(name, "", func(format string) error {
			if *isJSON = format == "json"; !*isJSON {
				return errors.New("write json, or leave the option out")
			}
			return nil
		})
	}
}

// Run prints the status. A lock that needs a person is no error.
func (c *Status) Run(_ context.Context, client *kubectl.Client, arguments []string, out io.Writer) error {
	if err := survey.Operands(arguments, "status [LOCK]"); err != nil {
		return err
	}
	api := cluster.API{Client: client}
	if len(arguments) == 1 {
		s, lock, err := survey.ReadLock(api, c.Clock, arguments[0], survey.AllPods, survey.NodeSets, survey.Operator)
		if err != nil {
			return err
		} else if c.isJSON {
			return printJSON(out, s, entries(s, []cluster.Lock{lock}))
		}
		s.Warn(out)
		printDetails(out, api, s, lock)
		return nil
	}
	pods := survey.AllPods
	if client.AllNamespaces { // Most pods of a large cluster have no lock.
		pods = survey.LabelledPods
	}
	s, err := survey.Read(api, c.Clock, survey.ScopeOf(client), pods, survey.NodeSets, survey.Operator)
	if err != nil {
		return err
	} else if c.isJSON {
		return printJSON(out, s, entries(s, s.Locks))
	}
	s.Warn(out)
	printOverview(out, s, entries(s, s.Locks))
	return nil
}

type entry struct {
	Namespace string         `json:"namespace"`
	Name      string         `json:"name"`
	Mode      string         `json:"mode"`
	Paused    bool           `json:"paused"`
	Holders   []cluster.Turn `json:"holders"`
	// Cluster and Clusters are empty unless clusters share the lock.
	Cluster  string          `json:"cluster,omitempty"`
	Clusters []cluster.Share `json:"clusters,omitempty"`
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
		return &preferred{condition.Status, condition.Reason, condition.Message}
	}
	return nil
}

var (
	groups = []rules.Group{rules.NeedsYou, rules.Fine, rules.Idle}
	marks  = map[rules.Group]string{rules.NeedsYou: "!!", rules.Fine: "ok", rules.Idle: "--"}
)

// entries keeps the API server's order within a group, which is by namespace and name.
func entries(s *survey.Survey, locks []cluster.Lock) []entry {
	all := []entry{}
	for _, lock := range locks {
		holders := append([]cluster.Turn{}, lock.Holders()...)
		all = append(all, entry{lock.Metadata.Namespace, lock.Metadata.Name, lock.Spec.Mode, lock.IsPaused(), holders,
			lock.Status.Cluster, lock.Status.Clusters, preferredOf(lock), s.Assess(lock), lock})
	}
	slices.SortStableFunc(all, func(a, b entry) int { return slices.Index(groups, a.Group) - slices.Index(groups, b.Group) })
	return all
}

func printJSON(out io.Writer, s *survey.Survey, all []entry) error {
	return text.JSON(out, map[string]any{"locks": all, "warnings": s.Warnings()})
}

func printOverview(out io.Writer, s *survey.Survey, all []entry) {
	if len(all) == 0 && s.Scope.All {
		text.Linef(out, "No namespace has locks.")
		return
	} else if len(all) == 0 {
		text.Linef(out, "There are no locks in %s. See kubectl holdfast status -A", s.Where())
		return
	}
	rows := [][]string{{"", "LOCK", "HELD BY", "", "FOR", "STANDBY", "WHY"}}
	sick := 0
	for _, each := range all {
		by, since := heldBy(s, each.lock)
		standby := strconv.Itoa(each.Standby)
		if s.PodsErr != nil {
			standby = "?"
		}
		if each.lock.IsShared() {
			rows[0][3] = "IN CLUSTER"
		}
		rows = append(rows, []string{marks[each.Group], s.Name(each.lock.Metadata), by, holdersCluster(each.lock), since, standby, each.Why})
		if each.Group == rules.NeedsYou {
			sick++
		}
	}
	summary := fmt.Sprintf("%d need you", sick)
	switch {
	case sick == 1:
		summary = "1 needs you"
	case sick == 0 && len(s.Warnings()) > 0:
		summary = "no fault is visible"
	case sick == 0:
		summary = "all fine"
	}
	text.Linef(out, "%s in %s: %s", rules.Count(len(all), "lock"), s.Where(), summary)
	fmt.Fprintln(out)
	text.Table(out, "", rows)
	if sick > 0 {
		fmt.Fprintln(out)
		text.Linef(out, "See kubectl holdfast status %v", all[0].lock)
	}
}

func heldBy(s *survey.Survey, lock cluster.Lock) (by, since string) {
	holders, held := lock.Holders(), lock.Condition("Held")
	switch {
	case lock.IsMutex():
		return "(keys)", ""
	case lock.IsShards() && len(holders) == 0:
		return spread(lock), ""
	case lock.IsBlind():
		return "unknown", ""
	case len(holders) == 0 && held.Type == "":
		return "nobody", ""
	case len(holders) == 0:
		return "nobody", rules.Ago(lock.FreeSince(), s.Now)
	case len(holders) == 1 && !lock.IsShards() && lock.Spec.Holders <= 1:
		return holders[0].Pod, rules.Ago(holders[0].Since, s.Now)
	}
	newest := slices.MaxFunc(holders, func(a, b cluster.Turn) int { return a.Since.Compare(b.Since) })
	if lock.IsShards() {
		return spread(lock), rules.Ago(newest.Since, s.Now)
	}
	return fmt.Sprintf("%d of %d slots", len(holders), lock.Spec.Holders), rules.Ago(newest.Since, s.Now)
}
