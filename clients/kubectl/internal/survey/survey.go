// Package survey reads locks, pods and node sets for the commands, with a few lists at the same time. Only the locks
// must be readable.
package survey

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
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
	// AllPods also finds the pods that lack the label.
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

	PodsErr, NodeSetsErr, ClusterSetErr, LeasesErr error

	podsOf map[string][]cluster.Pod
}

// ScopeOf returns the namespaces that the user has chosen.
func ScopeOf(client *kubectl.Client) cluster.Scope {
	return cluster.Scope{Namespace: client.Namespace, All: client.AllNamespaces}
}

// Together runs functions at the same time, and returns when all have.
func Together(functions ...func()) {
	var running sync.WaitGroup
	for _, function := range functions {
		running.Add(1)
		go func() {
			defer running.Done()
			function()
		}()
	}
	running.Wait()
}

// Read lists the locks of a scope, and the parts.
func Read(api cluster.API, clock Clock, scope cluster.Scope, parts ...Part) (*Survey, error) {
	s := &Survey{Scope: scope, podsOf: map[string][]cluster.Pod{}}
	var err error
	var ofCluster []cluster.NodeSet
	calls := []func(){func() { s.Locks, err = api.Locks(scope) }}
	for _, part := range parts {
		switch part {
		case LabelledPods:
			calls = append(calls, func() { s.Pods, s.PodsErr = api.Pods(scope, "") })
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
	case cluster.IsUnknownKind(err):
		return nil, ErrNotInstalled
	case kubectl.LacksRight(err) && scope.All:
		return nil, errors.New("you may not list the DistributedLocks of all namespaces; name one with -n")
	case kubectl.LacksRight(err):
		return nil, fmt.Errorf("you may not list DistributedLocks in %s; name another with -n, or ask for the role view there", s.Where())
	case err != nil:
		return nil, err
	case s.PodsErr != nil && !kubectl.LacksRight(s.PodsErr):
		return nil, s.PodsErr
	}
	for _, set := range ofCluster {
		if !slices.ContainsFunc(s.NodeSets, func(known cluster.NodeSet) bool { return known.String() == set.String() }) {
			s.NodeSets = append(s.NodeSets, set)
		}
	}
	for _, pod := range s.Pods {
		for _, lock := range LocksOf(pod) {
			key := pod.Metadata.Namespace + "/" + lock
			s.podsOf[key] = append(s.podsOf[key], pod)
		}
	}
	return s, nil
}

// LocksOf returns each lock that a pod names once.
func LocksOf(pod cluster.Pod) []string {
	var names []string
	for _, name := range pod.Locks() {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// ReadLock reads the namespace of a lock that the user has named, as LOCK or NAMESPACE/LOCK.
func ReadLock(api cluster.API, clock Clock, typed string, parts ...Part) (*Survey, cluster.Lock, error) {
	scope, name := ScopeOf(api.Client), typed
	if namespace, rest, isQualified := strings.Cut(typed, "/"); isQualified {
		name = rest
		// kubectl's own notation for a resource.
		if !slices.Contains([]string{"dlock", "distributedlock", "distributedlocks", "distributedlock.holdfast.dev"}, namespace) {
			scope = cluster.Scope{Namespace: namespace}
		}
	}
	if scope.All {
		all, err := Read(api, clock, scope)
		if err != nil {
			return nil, cluster.Lock{}, err
		}
		lock, err := all.find(name)
		if err != nil {
			return nil, lock, err
		}
		scope = cluster.Scope{Namespace: lock.Metadata.Namespace}
	}
	s, err := Read(api, clock, scope, parts...)
	if err != nil {
		return nil, cluster.Lock{}, err
	}
	lock, err := s.find(name)
	return s, lock, err
}

func (s *Survey) find(name string) (cluster.Lock, error) {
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
		return found, fmt.Errorf("several namespaces have a lock %q; write one of %s", name, text.Some(matches))
	case len(names) == 0 && !s.Scope.All:
		return found, fmt.Errorf("%s has no locks; see kubectl holdfast status -A", s.Where())
	case len(matches) == 0:
		return found, fmt.Errorf("there is no lock %q in %s%s", name, s.Where(), text.Hint(name, names))
	}
	return found, nil
}

// Where names the scope. Only kubectl knows the namespace of its context, so that is taken from what was found.
func (s *Survey) Where() string {
	switch {
	case s.Scope.All:
		return "all namespaces"
	case s.Scope.Namespace != "":
		return "namespace " + s.Scope.Namespace
	case len(s.Locks) > 0:
		return "namespace " + s.Locks[0].Metadata.Namespace
	}
	return "the namespace of your context"
}

// Name has the namespace only if the survey has several.
func (s *Survey) Name(of cluster.Metadata) string {
	if s.Scope.All {
		return of.Namespace + "/" + of.Name
	}
	return of.Name
}

// Situation collects what the rules need.
func (s *Survey) Situation(lock cluster.Lock) rules.Situation {
	situation := rules.Situation{Lock: lock, Pods: s.podsOf[lock.String()], PodsUnknown: s.PodsErr != nil}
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
			warnings = append(warnings, "The operator has been away for "+rules.Ago(lease.Spec.RenewTime, s.Now)+
				", so this picture is old. Locks still move between running pods. See kubectl holdfast check")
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
		text.Linef(out, "!! %s", warning)
		fmt.Fprintln(out)
	}
}
