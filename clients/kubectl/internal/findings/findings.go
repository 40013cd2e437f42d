// Package findings looks at an installation and its locks, and lists each cause of trouble once. The commands status, why
// and check are three views of that list.
package findings

import (
	"fmt"
	"slices"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

// Severity says whether a finding needs a person.
type Severity string

// The severities, in the order of the list.
const (
	Fault Severity = "fault"
	// Unknown is about something that could not be read.
	Unknown Severity = "unknown"
	Remark  Severity = "remark"
	OK      Severity = "ok"
)

var order = []Severity{Fault, Unknown, Remark, OK}

// Mark begins the line of a finding.
func (s Severity) Mark() string { return []string{"!!", "??", "--", "ok"}[slices.Index(order, s)] }

// Some of the subjects.
const (
	Locks     = "locks"
	Pods      = "pods"
	Workloads = "workloads"
)

// Finding is one cause, with all that it affects.
type Finding struct {
	Severity Severity `json:"severity"`
	Subject  string   `json:"subject"`
	// Namespace and Objects, such as pod/pay-0, are empty for a finding about the whole installation or scope.
	Namespace string   `json:"namespace,omitempty"`
	Objects   []string `json:"objects,omitempty"`
	Message   string   `json:"message"`
	// Next is a command, or a sentence that says what to do.
	Next string `json:"next,omitempty"`

	// locks has namespace/name of the locks that it affects.
	locks map[string]bool
}

// Concerns reports whether the finding matters for one of these locks.
func (f *Finding) Concerns(locks ...cluster.Lock) bool {
	return len(f.Objects) == 0 || slices.ContainsFunc(locks, func(lock cluster.Lock) bool { return f.locks[lock.String()] })
}

func (f *Finding) about(kind string, object cluster.Metadata) *Finding {
	if name := kind + "/" + object.Name; !slices.Contains(f.Objects, name) {
		f.Namespace, f.Objects = object.Namespace, append(f.Objects, name)
	}
	return f
}

// Report is a survey with its findings.
type Report struct {
	*survey.Survey
	Findings []*Finding
	// Refusals has the workloads that lack pods.
	Refusals []Refusal

	// The keys of these maps are namespace/name.
	locks       map[string]cluster.Lock
	assessments map[string]rules.Assessment
	ofSet       map[string]*Finding
	ofLock      map[string]*Finding
	ofPod       map[podLock]*Finding
	merged      map[cause]*Finding
}

type podLock struct{ pod, lock string }

// A cause is the same for objects that share a finding.
type cause struct{ subject, namespace, source, message string }

// Read makes its requests at the same time. A webhook that takes longer than webhookTimeout is reported as unknown.
func Read(api cluster.API, clock survey.Clock, scope cluster.Scope, pods survey.Resource, webhookTimeout time.Duration) (*Report, error) {
	r := &Report{
		locks: map[string]cluster.Lock{}, assessments: map[string]rules.Assessment{}, ofSet: map[string]*Finding{},
		ofLock: map[string]*Finding{}, ofPod: map[podLock]*Finding{}, merged: map[cause]*Finding{},
	}
	var installed installation
	var warnings []warning
	var err, warningsErr error
	survey.RunConcurrently(
		func() { r.Survey, err = survey.Read(api, clock, scope, pods, survey.NodeSets, survey.OperatorLease) },
		func() { installed = readInstallation(api) },
		func() { warnings, warningsErr = readWarnings(api, scope) })
	if err != nil {
		return nil, err
	}
	for _, lock := range r.Locks {
		r.locks[lock.String()], r.assessments[lock.String()] = lock, r.Survey.Assess(lock)
	}
	trial, cancel := api.WithTimeout(webhookTimeout)
	defer cancel()
	// Causes come before their effects, which then add no finding of their own.
	r.checkValues(api, installed.operators)
	image := r.checkInstallation(trial, installed)
	r.checkNodeSets()
	r.checkClusterNodeSet()
	r.checkWarnings(warnings, warningsErr)
	r.checkOwnSets(installed.operators)
	r.checkLocks()
	r.checkPods()
	r.checkSidecars(image)
	r.sort()
	return r, api.Interrupted()
}

func (r *Report) sort() {
	slices.SortStableFunc(r.Findings, func(a, b *Finding) int { return slices.Index(order, a.Severity) - slices.Index(order, b.Severity) })
}

// Lock returns a lock that a pod names, if it exists.
func (r *Report) Lock(pod cluster.Pod, name string) (cluster.Lock, bool) {
	lock, exists := r.locks[pod.Metadata.Namespace+"/"+name]
	return lock, exists
}

// Assess is what the rules say about a lock, corrected by the findings.
func (r *Report) Assess(lock cluster.Lock) rules.Assessment { return r.assessments[lock.String()] }

// CauseOfLock returns the finding that explains the lock's assessment, or nil.
func (r *Report) CauseOfLock(lock cluster.Lock) *Finding { return r.ofLock[lock.String()] }

// CauseOfPod returns the finding that explains a pod's fault with one of its locks, or nil.
func (r *Report) CauseOfPod(pod cluster.Pod, lock string) *Finding {
	return r.ofPod[podLock{pod.String(), lock}]
}

// Keep drops all other findings.
func (r *Report) Keep(keep func(*Finding) bool) {
	r.Findings = slices.DeleteFunc(r.Findings, func(f *Finding) bool { return !keep(f) })
}

// Count returns the number of findings with a severity.
func (r *Report) Count(severity Severity) (n int) {
	for _, f := range r.Findings {
		if f.Severity == severity {
			n++
		}
	}
	return n
}

func (r *Report) add(severity Severity, subject, message, next string) *Finding {
	f := &Finding{Severity: severity, Subject: subject, Message: message, Next: next, locks: map[string]bool{}}
	r.Findings = append(r.Findings, f)
	return f
}

// addOnce returns the earlier finding of the same cause, if there is one.
func (r *Report) addOnce(severity Severity, c cause, next string) *Finding {
	if r.merged[c] == nil {
		r.merged[c] = r.add(severity, c.subject, c.message, next)
	}
	return r.merged[c]
}

// isUnread adds the finding about something that could not be read, unless err is nil.
func (r *Report) isUnread(subject, what string, err error) bool {
	if cluster.IsRBACDenied(err) {
		r.add(Unknown, subject, "you may not read "+what, "")
	} else if err != nil {
		r.add(Unknown, subject, fmt.Sprintf("%s cannot be read: %v", what, err), "")
	}
	return err != nil
}
