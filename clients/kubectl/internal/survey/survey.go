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

// operatorLeaseStaleAge is twice the length of the operator's Lease. By then another replica leads.
const operatorLeaseStaleAge = 30 * time.Second

// Resource is what a command needs besides the locks.
type Resource int

// The parts. A command asks for one kind of pods at most.
const (
	LabelledPods Resource = iota
	// PodsWithLocks also finds the pods that name a lock but lack the label.
	PodsWithLocks
	AllPods
	NodeSets
	OperatorLease
)

// Survey is what was read. Each error says why a part is missing.
type Survey struct {
	Scope    cluster.Scope
	Now      time.Time
	Locks    []cluster.Lock
	Pods     []cluster.Pod
	NodeSets []cluster.NodeSet
	Leases   []cluster.Lease
	// IsNamespaceMissing is whether the namespace does not exist.
	IsNamespaceMissing bool

	PodsErr, NodeSetsErr, ClusterSetErr, LeasesErr, NamespaceErr error

	podsByLock map[string][]cluster.Pod
}

// RunConcurrently runs functions at the same time, and returns when all have.
func RunConcurrently(functions ...func()) {
	var running sync.WaitGroup
	for _, function := range functions {
		running.Go(function)
	}
	running.Wait()
}

// ForEachConcurrently calls a function with each number below n, a few at a time, and returns when all calls have.
func ForEachConcurrently(n int, call func(i int)) {
	const concurrency = 6
	var running errgroup.Group
	running.SetLimit(concurrency)
	for i := range n {
		running.Go(func() error { call(i); return nil })
	}
	_ = running.Wait() // No call fails.
}

// Read lists the locks of a scope, and the parts.
func Read(api cluster.API, clock Clock, scope cluster.Scope, resources ...Resource) (*Survey, error) {
	s := &Survey{Scope: scope}
	var err error
	var clusterSets []cluster.NodeSet
	calls := []func(){func() { s.Locks, err = api.Locks(scope) }}
	for _, resource := range resources {
		switch resource {
		case LabelledPods:
			calls = append(calls, func() { s.Pods, s.PodsErr = api.LabelledPods(scope, "") })
		case PodsWithLocks:
			calls = append(calls, func() { s.Pods, s.PodsErr = listPodsWithLocks(api, scope) })
		case AllPods:
			calls = append(calls, func() { s.Pods, s.PodsErr = api.AllPods(scope) })
		case NodeSets:
			calls = append(calls, func() { s.NodeSets, s.NodeSetsErr = api.NodeSets(scope) },
				func() { clusterSets, s.ClusterSetErr = api.ClusterNodeSets() })
		case OperatorLease:
			calls = append(calls, func() { s.Leases, s.LeasesErr = api.OperatorLeases() })
		}
	}
	// The time of the start, because a long list of pods must not make the Lease look old.
	s.Now = clock.Now()
	RunConcurrently(calls...)
	switch {
	case api.Interrupted() != nil:
		return nil, cluster.ErrInterrupted
	case cluster.IsNotFound(err):
		return nil, ErrNotInstalled
	case cluster.IsRBACDenied(err) && scope.All:
		return nil, errors.New("you may not list the DistributedLocks of all namespaces; name one with -n")
	case cluster.IsRBACDenied(err):
		return nil, fmt.Errorf("you may not list DistributedLocks in %s; name another with -n, or ask for the role view there", s.ScopeDescription())
	case err != nil:
		return nil, err
	case s.PodsErr != nil && !cluster.IsRBACDenied(s.PodsErr):
		return nil, s.PodsErr
	}
	// A list succeeds in a namespace that does not exist.
	if !scope.All && len(s.Locks)+len(s.Pods) == 0 {
		s.IsNamespaceMissing, s.NamespaceErr = api.IsNamespaceMissing(scope.Namespace)
	}
	for _, set := range clusterSets {
		if !slices.ContainsFunc(s.NodeSets, func(known cluster.NodeSet) bool { return known.String() == set.String() }) {
			s.NodeSets = append(s.NodeSets, set)
		}
	}
	s.SetPods(s.Pods)
	return s, nil
}

// SetPods also sorts the pods by their locks, which Situation needs.
func (s *Survey) SetPods(pods []cluster.Pod) {
	s.Pods, s.podsByLock = pods, map[string][]cluster.Pod{}
	for _, pod := range pods {
		for _, lock := range DistinctLockNames(pod) {
			key := pod.Metadata.Namespace + "/" + lock
			s.podsByLock[key] = append(s.podsByLock[key], pod)
		}
	}
}

func listPodsWithLocks(api cluster.API, scope cluster.Scope) ([]cluster.Pod, error) {
	if !scope.All {
		return api.AllPods(scope)
	}
	var labelled, others []cluster.Pod
	var err, othersErr error
	RunConcurrently(func() { labelled, err = api.LabelledPods(scope, "") }, func() { others, othersErr = api.UnlabelledPods(scope) })
	return append(labelled, others...), cmp.Or(err, othersErr)
}

// DistinctLockNames returns each lock that a pod names once.
func DistinctLockNames(pod cluster.Pod) []string {
	var names []string
	for _, name := range pod.LockNames() {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// FindLock returns the lock of this name, or an error that suggests others.
func (s *Survey) FindLock(name string) (cluster.Lock, error) {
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
	case s.IsNamespaceMissing:
		return found, fmt.Errorf("%s does not exist; see kubectl holdfast status -A", s.ScopeDescription())
	case len(names) == 0 && !s.Scope.All:
		return found, fmt.Errorf("%s has no locks; see kubectl holdfast status -A", s.ScopeDescription())
	case len(matches) == 0:
		return found, fmt.Errorf("there is no lock %q in %s%s", name, s.ScopeDescription(), text.SuggestionSuffix(name, names))
	}
	return found, nil
}

// ScopeDescription names the scope.
func (s *Survey) ScopeDescription() string {
	if s.Scope.All {
		return "all namespaces"
	}
	return "namespace " + s.Scope.Namespace
}

// DisplayName has the namespace only if the survey has several.
func (s *Survey) DisplayName(object cluster.Metadata) string {
	if s.Scope.All {
		return object.Namespace + "/" + object.Name
	}
	return object.Name
}

// LockSnapshot collects what the rules need.
func (s *Survey) LockSnapshot(lock cluster.Lock) rules.LockSnapshot {
	snapshot := rules.LockSnapshot{Lock: lock, Pods: s.podsByLock[lock.String()], PodsUnknown: s.PodsErr != nil}
	if i := slices.IndexFunc(s.NodeSets, func(set cluster.NodeSet) bool { return set.Serves(lock) }); i >= 0 {
		snapshot.NodeSet = &s.NodeSets[i]
	}
	return snapshot
}

// Assess applies the rules to a lock.
func (s *Survey) Assess(lock cluster.Lock) rules.Assessment {
	return rules.Assess(s.LockSnapshot(lock), s.Now)
}

// RequirePods is an error if the pods could not be read.
func (s *Survey) RequirePods() error {
	if s.PodsErr != nil {
		return fmt.Errorf("you may not list pods in %s; ask for the role view there", s.ScopeDescription())
	}
	return nil
}

// IsLeaseStale reports whether no replica renews this Lease.
func (s *Survey) IsLeaseStale(lease cluster.Lease) bool {
	return s.Now.Sub(lease.Spec.RenewTime) > operatorLeaseStaleAge
}

// Warnings say why the picture may be old or incomplete.
func (s *Survey) Warnings() []string {
	warnings := []string{}
	for _, lease := range s.Leases {
		if s.IsLeaseStale(lease) {
			warnings = append(warnings, "The operator has been away for "+rules.FormatElapsed(lease.Spec.RenewTime, s.Now)+
				", so this picture is old. Locks still move between running pods. See kubectl holdfast check "+s.Scope.KubectlFlag())
		}
	}
	if s.PodsErr != nil {
		warnings = append(warnings, "You may not list pods in "+s.ScopeDescription()+", so their faults are missing.")
	}
	return warnings
}

// PrintWarnings prints the warnings, before all else.
func (s *Survey) PrintWarnings(out io.Writer) {
	for _, warning := range s.Warnings() {
		text.PrintLinef(out, "!! %s", warning)
		fmt.Fprintln(out)
	}
}
