// Package survey reads locks, pods and node sets for the commands, with a few lists at the same time. Only the locks
// must be readable.
package survey

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// ErrNotInstalled means that the cluster does not know DistributedLocks.
var ErrNotInstalled = errors.New("this cluster has no DistributedLocks; choose another with --context, or install Holdfast")

// operatorAway is twice the length of the operator's Lease. By then another replica leads.
const operatorAway = 30 * time.Second

// Part is what a command needs besides the locks.
type Part int

// The parts. A command asks for one kind of pods at most.
const (
	LabelledPods Part = iota
	// PodsWithLocks also finds the pods that name a lock but lack the label.
	PodsWithLocks
	AllPods
	NodeSets
	Operator
)

// Survey is what was read. Each error says why a part is missing.
type Survey struct {
	Scope    cluster.Scope
	Now      time.Time
	Locks    []cluster.Lock
	Pods     []cluster.Pod
	NodeSets []cluster.NodeSet
	Leases   []cluster.Lease
	// LacksNamespace is whether the namespace does not exist.
	LacksNamespace bool

	PodsErr, NodeSetsErr, ClusterSetErr, LeasesErr, NamespaceErr error

	podsOf map[string][]cluster.Pod
}

// Together runs functions at the same time, and returns when all have.
func Together(functions ...func()) {
	var running sync.WaitGroup
	for _, function := range functions {
		running.Go(function)
	}
	running.Wait()
}

// ForEach calls a function with each number below n, a few at a time, and returns when all calls have.
func ForEach(n int, call func(i int)) {
	const concurrency = 6
	var running errgroup.Group
	running.SetLimit(concurrency)
	for i := range n {
		running.Go(func() error { call(i); return nil })
	}
	_ = running.Wait() // No call fails.
}

// Read lists the locks of a scope, and the parts.
func Read(api cluster.API, clock Clock, scope cluster.Scope, parts ...Part) (*Survey, error) {
	s := &Survey{Scope: scope}
	var err error
	var ofCluster []cluster.NodeSet
	calls := []func(){func() { s.Locks, err = api.Locks(scope) }}
	for _, part := range parts {
		switch part {
		case LabelledPods:
			calls = append(calls, func() { s.Pods, s.PodsErr = api.LabelledPods(scope, "") })
		case PodsWithLocks:
			calls = append(calls, func() { s.Pods, s.PodsErr = podsWithLocks(api, scope) })
		case AllPods:
			calls = append(calls, func() { s.Pods, s.PodsErr = api.AllPods(scope) })
		case NodeSets:
			calls = append(calls, func() { s.NodeSets, s.NodeSetsErr = api.NodeSets(scope) },
				func() { ofCluster, s.ClusterSetErr = api.ClusterNodeSets() })
		case Operator:
			calls = append(calls, func() { s.Leases, s.LeasesErr = api.OperatorLeases() })
		}
	}
	// The time of the start, because a long list of pods must not make the Lease look old.
	s.Now = clock.Now()
	Together(calls...)
	switch {
	case api.Interrupted() != nil:
		return nil, cluster.ErrInterrupted
	case cluster.IsNotFound(err):
		return nil, ErrNotInstalled
	case cluster.IsRBACDenied(err) && scope.All:
		return nil, errors.New("you may not list the DistributedLocks of all namespaces; name one with -n")
	case cluster.IsRBACDenied(err):
		return nil, fmt.Errorf("you may not list DistributedLocks in %s; name another with -n, or ask for the role view there", s.Where())
	case err != nil:
		return nil, err
	case s.PodsErr != nil && !cluster.IsRBACDenied(s.PodsErr):
		return nil, s.PodsErr
	}
	// A list succeeds in a namespace that does not exist.
	if !scope.All && len(s.Locks)+len(s.Pods) == 0 {
		s.LacksNamespace, s.NamespaceErr = api.IsNamespaceMissing(scope.Namespace)
	}
	for _, set := range ofCluster {
		if !slices.ContainsFunc(s.NodeSets, func(known cluster.NodeSet) bool { return known.String() == set.String() }) {
			s.NodeSets = append(s.NodeSets, set)
		}
	}
	s.SetPods(s.Pods)
	return s, nil
}

// SetPods also sorts the pods by their locks, which Situation needs.
func (s *Survey) SetPods(pods []cluster.Pod) {
	s.Pods, s.podsOf = pods, map[string][]cluster.Pod{}
	for _, pod := range pods {
		for _, lock := range LocksOf(pod) {
			key := pod.Metadata.Namespace + "/" + lock
			s.podsOf[key] = append(s.podsOf[key], pod)
		}
	}
}

func podsWithLocks(api cluster.API, scope cluster.Scope) ([]cluster.Pod, error) {
	if !scope.All {
		return api.AllPods(scope)
	}
	var labelled, others []cluster.Pod
	var err, othersErr error
	Together(func() { labelled, err = api.LabelledPods(scope, "") }, func() { others, othersErr = api.UnlabelledPods(scope) })
	return append(labelled, others...), cmp.Or(err, othersErr)
}

// LocksOf returns each lock that a pod names once.
func LocksOf(pod cluster.Pod) []string {
	var names []string
	for _, name := range pod.LockNames() {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Find returns the lock of this name, or an error that suggests others.
func (s *Survey) Find(name string) (cluster.Lock, error) {
	var found cluster.Lock
	var names, matches []string
	for _, lock := range s.Locks {
		names = append(names, lock.Metadata.Name)
		if lock.Metadata.Name == name {
			found, matches = lock, append(matches, lock.String())
		}
	}
	switch {
	case len(matches) > 1:
		return found, fmt.Errorf("several namespaces have a lock %q; write one of %s", name, text.AbbreviateList(matches))
	case s.LacksNamespace:
		return found, fmt.Errorf("%s does not exist; see kubectl holdfast status -A", s.Where())
	case len(names) == 0 && !s.Scope.All:
		return found, fmt.Errorf("%s has no locks; see kubectl holdfast status -A", s.Where())
	case len(matches) == 0:
		return found, fmt.Errorf("there is no lock %q in %s%s", name, s.Where(), text.SuggestionSuffix(name, names))
	}
	return found, nil
}

// Where names the scope.
func (s *Survey) Where() string {
	if s.Scope.All {
		return "all namespaces"
	}
	return "namespace " + s.Scope.Namespace
}

// Name has the namespace only if the survey has several.
func (s *Survey) Name(of cluster.Metadata) string {
	if s.Scope.All {
		return of.Namespace + "/" + of.Name
	}
	return of.Name
}

// Situation collects what the rules need.
func (s *Survey) Situation(lock cluster.Lock) rules.LockSnapshot {
	situation := rules.LockSnapshot{Lock: lock, Pods: s.podsOf[lock.String()], PodsUnknown: s.PodsErr != nil}
	if i := slices.IndexFunc(s.NodeSets, func(set cluster.NodeSet) bool { return set.Serves(lock) }); i >= 0 {
		situation.NodeSet = &s.NodeSets[i]
	}
	return situation
}

// Assess applies the rules to a lock.
func (s *Survey) Assess(lock cluster.Lock) rules.Assessment {
	return rules.Assess(s.Situation(lock), s.Now)
}

// NeedPods is an error if the pods could not be read.
func (s *Survey) NeedPods() error {
	if s.PodsErr != nil {
		return fmt.Errorf("you may not list pods in %s; ask for the role view there", s.Where())
	}
	return nil
}

// IsAway reports whether no replica renews this Lease.
func (s *Survey) IsAway(lease cluster.Lease) bool {
	return s.Now.Sub(lease.Spec.RenewTime) > operatorAway
}

// Warnings say why the picture may be old or incomplete.
func (s *Survey) Warnings() []string {
	warnings := []string{}
	for _, lease := range s.Leases {
		if s.IsAway(lease) {
			warnings = append(warnings, "The operator has been away for "+rules.FormatElapsed(lease.Spec.RenewTime, s.Now)+
				", so this picture is old. Locks still move between running pods. See kubectl holdfast check "+s.Scope.KubectlFlag())
		}
	}
	if s.PodsErr != nil {
		warnings = append(warnings, "You may not list pods in "+s.Where()+", so their faults are missing.")
	}
	return warnings
}

// Warn prints the warnings, before all else.
func (s *Survey) Warn(out io.Writer) {
	for _, warning := range s.Warnings() {
		text.PrintLinef(out, "!! %s", warning)
		fmt.Fprintln(out)
	}
}
