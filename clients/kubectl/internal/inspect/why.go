package inspect

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// Why is "kubectl holdfast why".
type Why struct{ Clock survey.Clock }

// Name returns the word that selects the command.
func (*Why) Name() string { return "why" }

// Summary returns the command's line in the list of commands.
func (*Why) Summary() string { return "says why a pod does not hold its locks, and what to do" }

// Help describes the command and its options.
func (*Why) Help() string {
	return `usage: kubectl holdfast why [POD | WORKLOAD | LOCK] [-n NAMESPACE | -A]

Says for each lock of a pod why the pod does or does not hold it, and names the command that helps. For a workload
without pods, it says why Kubernetes refused them. Without a name, it lists only the pods that need you.
For a lock with shards or spec.prefer, it also says why they are where they are.
`
}

// Declare adds no options.
func (*Why) Declare(*flag.FlagSet) {}

// kinds are what kubectl writes before the slash. Any other word there is a namespace.
var kinds = strings.Fields("po pod pods deploy deployment deployments sts statefulset statefulsets ds daemonset daemonsets " +
	"rs replicaset replicasets job jobs cj cronjob cronjobs dlock distributedlock distributedlocks")

// Run explains the pods.
func (c *Why) Run(_ context.Context, client *kubectl.Client, arguments []string, out io.Writer) error {
	if err := survey.Operands(arguments, "why [POD]"); err != nil {
		return err
	}
	api, scope, name := cluster.API{Client: client}, survey.ScopeOf(client), strings.Join(arguments, "")
	if first, rest, hasSlash := strings.Cut(name, "/"); hasSlash {
		name = rest
		if kind, _, _ := strings.Cut(first, "."); !slices.Contains(kinds, kind) {
			scope = cluster.Scope{Namespace: first}
		}
	}
	s, err := survey.Read(api, c.Clock, scope, survey.AllPods, survey.NodeSets, survey.Operator)
	if err != nil {
		return err
	} else if err := s.NeedPods(); err != nil {
		return err
	}
	s.Warn(out)
	explainer := newExplainer(s, out)
	if name == "" {
		explainer.faults()
		return nil
	}
	pods := named(s.Pods, name)
	if len(pods) == 0 {
		return withoutPods(out, api, s, name)
	}
	for _, pod := range pods {
		explainer.explain(pod, false)
	}
	explainer.wholes(pods, false)
	return nil
}

// named returns the pods of the first meaning that the name has. Names of Jobs begin with that of their CronJob.
func named(pods []cluster.Pod, name string) []cluster.Pod {
	for _, matches := range []func(cluster.Pod) bool{
		func(pod cluster.Pod) bool { return pod.Metadata.Name == name },
		func(pod cluster.Pod) bool { return pod.Workload().Name == name },
		func(pod cluster.Pod) bool { return slices.Contains(pod.Locks(), name) },
		func(pod cluster.Pod) bool {
			return slices.ContainsFunc(pod.Metadata.OwnerReferences, func(owner cluster.Owner) bool { return isMadeBy(owner.Name, name) })
		},
	} {
		if found := slices.DeleteFunc(slices.Clone(pods), func(pod cluster.Pod) bool { return !matches(pod) }); len(found) > 0 {
			return found
		}
	}
	return nil
}

// isMadeBy reports whether an owner of pods is the workload, or a ReplicaSet or Job of it.
func isMadeBy(owner, workload string) bool {
	suffix, hasPrefix := strings.CutPrefix(owner, workload+"-")
	// A hash has no vowels, so "pay" does not match the workload "pay-worker".
	return owner == workload || hasPrefix && !strings.ContainsAny(suffix, "aeiou-")
}

// withoutPods reads Events, because nothing else says why the API server has refused a pod.
func withoutPods(out io.Writer, api cluster.API, s *survey.Survey, name string) error {
	events, err := api.RefusedPods(s.Scope)
	events = slices.DeleteFunc(events, func(event cluster.ObjectEvent) bool { return !isMadeBy(event.InvolvedObject.Name, name) })
	if len(events) > 0 {
		last := slices.MaxFunc(events, func(a, b cluster.ObjectEvent) int { return a.LastTimestamp.Compare(b.LastTimestamp) })
		text.Linef(out, "%s has no pods. Kubernetes refused the last one %s ago:", name, rules.Ago(last.LastTimestamp, s.Now))
		text.Linef(out, "  !! %s", last.Message)
		return nil
	}
	if slices.ContainsFunc(s.Locks, func(lock cluster.Lock) bool { return lock.Metadata.Name == name }) {
		text.Linef(out, "No pod names the lock %s in its annotation %s.", name, cluster.LocksAnnotation)
		return nil
	}
	var names []string
	for _, pod := range s.Pods {
		names = append(names, pod.Workload().Name, pod.Metadata.Name)
	}
	hint := ""
	if nearest := text.Nearest(name, names); nearest != "" {
		hint = "; did you mean " + nearest + "?"
	} else if err != nil {
		hint = "; whether Kubernetes refused its pods is unknown: " + err.Error()
	}
	return fmt.Errorf("there is no pod of %q in %s%s", name, s.Where(), hint)
}

type explainer struct {
	*survey.Survey
	out   io.Writer
	locks map[string]cluster.Lock
}

func newExplainer(s *survey.Survey, out io.Writer) explainer {
	locks := map[string]cluster.Lock{}
	for _, lock := range s.Locks {
		locks[lock.String()] = lock
	}
	return explainer{s, out, locks}
}

func (e explainer) faults() {
	faulty, others := 0, 0
	for _, pod := range e.Pods {
		if len(pod.Locks()) > 0 && e.explain(pod, true) {
			faulty++
		} else if len(pod.Locks()) > 0 {
			others++
		}
	}
	e.wholes(e.Pods, true)
	switch {
	case faulty+others == 0:
		text.Linef(e.out, "No pod in %s names a lock.", e.Where())
	case faulty == 0:
		text.Linef(e.out, "No pod in %s needs you (%d with locks).", e.Where(), others)
	case others > 0:
		fmt.Fprintln(e.out)
		text.Linef(e.out, "No other pod needs you (%d with locks).", others)
	}
}

// wholes says once what is the same for all pods of a lock: the state of its shards, or of its preference.
func (e explainer) wholes(pods []cluster.Pod, onlyFaults bool) {
	for _, lock := range e.Locks {
		isUsed := func(pod cluster.Pod) bool {
			return pod.Metadata.Namespace == lock.Metadata.Namespace && slices.Contains(pod.Locks(), lock.Metadata.Name)
		}
		if !lock.IsShards() && rules.Preferred(lock) == "" || !slices.ContainsFunc(pods, isUsed) {
			continue
		}
		switch whole := e.Assess(lock); {
		case lock.IsShards() && (whole.Group == rules.NeedsYou || !onlyFaults):
			text.Linef(e.out, "lock %s", e.Name(lock.Metadata))
			text.Linef(e.out, "  %s %s", marks[whole.Group], cmp.Or(whole.Why, shardsHeadline(lock)))
			if whole.Next != "" {
				text.Linef(e.out, "     %s", whole.Next)
			}
		case !onlyFaults:
			mark := "--"
			if lock.Condition("Preferred").Status == "True" {
				mark = "ok"
			}
			text.Linef(e.out, "lock %s", e.Name(lock.Metadata))
			text.Linef(e.out, "  %s %s", mark, rules.Preferred(lock))
		}
	}
}

// explain reports whether it has printed something.
func (e explainer) explain(pod cluster.Pod, onlyFaults bool) bool {
	var lines []string
	for _, name := range survey.LocksOf(pod) {
		lock, exists := e.locks[pod.Metadata.Namespace+"/"+name]
		if !exists && !(onlyFaults && pod.IsOver()) {
			lines = append(lines, "!! "+name+": its namespace has no such lock")
		} else if verdict := rules.Judge(lock, pod, e.Now); exists && (verdict.NeedsPerson || !onlyFaults) {
			lines = append(lines, e.lines(lock, verdict)...)
		}
	}
	if len(pod.Locks()) == 0 && pod.HasSidecar() {
		lines = []string{"-- it has a sidecar and names no lock, as a copy by kubectl debug does"}
	} else if len(pod.Locks()) == 0 {
		lines = []string{`-- it names no lock; its template needs the label holdfast.dev/inject: "true" and the annotation holdfast.dev/locks`}
	}
	if len(lines) > 0 {
		text.Linef(e.out, "%s", e.Name(pod.Metadata))
	}
	for _, line := range lines {
		text.Linef(e.out, "  %s", line)
	}
	return len(lines) > 0
}

func (e explainer) lines(lock cluster.Lock, verdict rules.Verdict) []string {
	mark, why, next := "--", verdict.Why, verdict.Next
	switch {
	case verdict.NeedsPerson:
		mark = "!!"
	case verdict.State == rules.Holds || verdict.State == rules.Ready || verdict.State == rules.Waits:
		mark = "ok"
	}
	switch holders := lock.Holders(); {
	case verdict.State == rules.Holds:
		why = rules.Holding(lock, verdict)
	case lock.IsShards(): // A line about the lock follows.
	case len(lock.PausedBy()) > 0:
		why += "; it has spec.suspend in " + rules.Clusters(lock.PausedBy())
	case len(holders) == 1:
		why += "; " + holders[0].Pod + " holds it" + inCluster(lock)
	case len(holders) > 1:
		why += fmt.Sprintf("; %d pods hold it", len(holders))
	}
	if verdict.Rank != nil {
		why += "; this pod has rank " + rules.RankText(lock, *verdict.Rank)
	}
	lines := []string{mark + " " + lock.Metadata.Name + ": " + why}
	if next != "" {
		lines = append(lines, "   "+next)
	}
	// The cause may be the lock's: without nodes it has no Secret, and then its pods cannot start.
	if lock.IsShards() {
		return lines
	} else if verdict.CanTakeOver && len(lock.Holders()) == 0 || lock.Condition("Ready").Status != "True" {
		if whole := e.Assess(lock); whole.Group == rules.NeedsYou {
			lines = append(lines, "!! "+lock.Metadata.Name+" itself: "+whole.Why, "   "+whole.Next)
		}
	} else if lock.IsShared() {
		for _, trouble := range []string{rules.NoStandby(lock), rules.Disagreement(e.Situation(lock).NodeSet)} {
			if trouble != "" {
				lines = append(lines, "-- "+lock.Metadata.Name+" itself: "+trouble)
			}
		}
	}
	return lines
}
