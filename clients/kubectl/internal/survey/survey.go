// Package survey reads a snapshot of locks, pods and node sets for the commands, with concurrent list requests. The
// user needs permission to list locks, and all other permissions are optional.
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

// ErrNotInstalled means that the cluster lacks the DistributedLock CRD.
var ErrNotInstalled = errors.New("this cluster has no DistributedLocks; choose another with --context, or install Holdfast")

// operatorLeaseStaleAge is how long the operator's Lease may go without renewal before the operator counts as down. It
// is twice the Lease's duration, so another replica would have taken over by then.
const operatorLeaseStaleAge = 30 * time.Second

// Resource selects what Read lists in addition to the locks.
type Resource int

// The resources that Read can list. PodsWithInjectLabel, PodsNamingLocks and AllPods are alternatives, so a command
// requests at most one of them.
const (
	PodsWithInjectLabel Resource = iota
	// PodsNamingLocks lists the pods with the inject label, and also those that name a lock but lack that label.
	PodsNamingLocks
	AllPods
	NodeSets
	OperatorLease
)

// Survey is a snapshot of the locks in a scope and their related objects. Each error field says why the corresponding
// objects could not be read.
type Survey struct {
	Scope              cluster.Scope
	Now                time.Time
	Locks              []cluster.Lock
	Pods               []cluster.Pod
	NodeSets           []cluster.NodeSet
	OperatorLeases     []cluster.Lease
	IsNamespaceMissing bool

	PodsErr, NodeSetsErr, DefaultNodeSetErr, OperatorLeasesErr, NamespaceErr error

	podsByLock map[string][]cluster.Pod
}

// RunConcurrently runs the functions concurrently, and waits for all of them.
func RunConcurrently(functions ...func()) {
	var running sync.WaitGroup
	for _, function := range functions {
		running.Go(function)
	}
	running.Wait()
}

// ForEachConcurrently calls a function with each index below n, with limited concurrency, and waits for all calls.
func ForEachConcurrently(n int, call func(i int)) {
	const concurrency = 6
	var running errgroup.Group
	running.SetLimit(concurrency)
	for i := range n {
		running.Go(func() error { call(i); return nil })
	}
	_ = running.Wait() // No call fails.
}

// Read lists the locks of a scope, and the requested resources.
func Read(api cluster.API, clock Clock, scope cluster.Scope, resources ...Resource) (*Survey, error) {
	s := &Survey{Scope: scope}
	var err error
	var clusterSets []cluster.NodeSet
	calls := []func(){func() { s.Locks, err = api.Locks(scope) }}
	for _, resource := range resources {
		switch resource {
		case PodsWithInjectLabel:
			calls = append(calls, func() { s.Pods, s.PodsErr = api.PodsWithInjectLabel(scope, "") })
		case PodsNamingLocks:
			calls = append(calls, func() { s.Pods, s.PodsErr = listPodsNamingLocks(api, scope) })
		case AllPods:
			calls = append(calls, func() { s.Pods, s.PodsErr = api.AllPods(scope) })
		case NodeSets:
			calls = append(calls, func() { s.NodeSets, s.NodeSetsErr = api.NodeSets(scope) },
				func() { clusterSets, s.DefaultNodeSetErr = api.DefaultNodeSets() })
		case OperatorLease:
			calls = append(calls, func() { s.OperatorLeases, s.OperatorLeasesErr = api.OperatorLeases() })
		}
	}
	// Take the time before the requests, so that a slow list of pods does not make the operator's Lease look stale.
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
	// If nothing was found, check whether the namespace exists. For a namespace that does not, the API server returns
	// an empty list instead of an error.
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

// SetPods stores the pods, and indexes them by lock for LockSnapshot.
func (s *Survey) SetPods(pods []cluster.Pod) {
	s.Pods, s.podsByLock = pods, map[string][]cluster.Pod{}
	for _, pod := range pods {
		for _, lock := range DistinctLockNames(pod) {
			key := pod.Metadata.Namespace + "/" + lock
			s.podsByLock[key] = append(s.podsByLock[key], pod)
		}
	}
}

func listPodsNamingLocks(api cluster.API, scope cluster.Scope) ([]cluster.Pod, error) {
	if !scope.All {
		return api.AllPods(scope)
	}
	var labelled, others []cluster.Pod
	var err, othersErr error
	RunConcurrently(func() { labelled, err = api.PodsWithInjectLabel(scope, "") }, func() { others, othersErr = api.PodsMissingInjectLabel(scope) })
	return append(labelled, others...), cmp.Or(err, othersErr)
}

// DistinctLockNames returns the names of a pod's locks, without duplicates.
func DistinctLockNames(pod cluster.Pod) []string {
	var names []string
	for _, name := range pod.LockNames() {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// FindLock returns the lock of this name, or an error that suggests similar names.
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

// ScopeDescription returns "all namespaces" or "namespace NAME", for messages.
func (s *Survey) ScopeDescription() string {
	if s.Scope.All {
		return "all namespaces"
	}
	return "namespace " + s.Scope.Namespace
}

// DisplayName returns an object's name, prefixed with its namespace if the survey covers all namespaces.
func (s *Survey) DisplayName(object cluster.Metadata) string {
	if s.Scope.All {
		return object.Namespace + "/" + object.Name
	}
	return object.Name
}

// LockSnapshot returns a lock with its pods and node set, as input for package rules.
func (s *Survey) LockSnapshot(lock cluster.Lock) rules.LockSnapshot {
	snapshot := rules.LockSnapshot{Lock: lock, Pods: s.podsByLock[lock.String()], PodsUnknown: s.PodsErr != nil}
	if i := slices.IndexFunc(s.NodeSets, func(set cluster.NodeSet) bool { return set.IsUsedBy(lock) }); i >= 0 {
		snapshot.NodeSet = &s.NodeSets[i]
	}
	return snapshot
}

// Assess diagnoses a lock with rules.Assess, as of the time of the survey.
func (s *Survey) Assess(lock cluster.Lock) rules.Assessment {
	return rules.Assess(s.LockSnapshot(lock), s.Now)
}

// RequirePods returns an error if the pods could not be read.
func (s *Survey) RequirePods() error {
	if s.PodsErr != nil {
		return fmt.Errorf("you may not list pods in %s; ask for the role view there", s.ScopeDescription())
	}
	return nil
}

// IsOperatorLeaseStale reports whether the operator's Lease has not been renewed for so long that the operator must be
// down.
func (s *Survey) IsOperatorLeaseStale(lease cluster.Lease) bool {
	return s.Now.Sub(lease.Spec.RenewTime) > operatorLeaseStaleAge
}

// Warnings returns the messages that say why the survey may be stale or incomplete.
func (s *Survey) Warnings() []string {
	warnings := []string{}
	for _, lease := range s.OperatorLeases {
		if s.IsOperatorLeaseStale(lease) {
			warnings = append(warnings, "The operator has been away for "+rules.FormatElapsed(lease.Spec.RenewTime, s.Now)+
				", so this picture is old. Locks still move between running pods, but their Services do not follow. See kubectl holdfast check "+s.Scope.KubectlFlag())
		}
	}
	if s.PodsErr != nil {
		warnings = append(warnings, "You may not list pods in "+s.ScopeDescription()+", so their faults are missing.")
	}
	return warnings
}

// PrintWarnings prints the messages that say why the survey may be stale or incomplete. Call it before any other
// output.
func (s *Survey) PrintWarnings(out io.Writer) {
	for _, warning := range s.Warnings() {
		text.PrintLinef(out, "!! %s", warning)
		fmt.Fprintln(out)
	}
}
