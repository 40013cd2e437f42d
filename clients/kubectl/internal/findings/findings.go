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

var severityOrder = []Severity{Fault, Unknown, Remark, OK}

// Marker begins the line of a finding.
func (s Severity) Marker() string {
	return []string{"!!", "??", "--", "ok"}[slices.Index(severityOrder, s)]
}

// Some of the subjects.
const (
	SubjectLocks     = "locks"
	SubjectPods      = "pods"
	SubjectWorkloads = "workloads"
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

	// affectedLocks has namespace/name of the locks that it affects.
	affectedLocks map[string]bool
}

// AffectsAny reports whether the finding matters for one of these locks.
func (f *Finding) AffectsAny(locks ...cluster.Lock) bool {
	return len(f.Objects) == 0 || slices.ContainsFunc(locks, func(lock cluster.Lock) bool { return f.affectedLocks[lock.String()] })
}

func (f *Finding) addObject(kind string, object cluster.Metadata) *Finding {
	if name := kind + "/" + object.Name; !slices.Contains(f.Objects, name) {
		f.Namespace, f.Objects = object.Namespace, append(f.Objects, name)
	}
	return f
}

// Report is a survey with its findings.
type Report struct {
	*survey.Survey
	Findings []*Finding
	// RejectedWorkloads has the workloads that lack pods.
	RejectedWorkloads []RejectedWorkload

	// The keys of these maps are namespace/name.
	locksByName      map[string]cluster.Lock
	assessments      map[string]rules.Assessment
	findingByNodeSet map[string]*Finding
	findingByLock    map[string]*Finding
	findingByPodLock map[podLockKey]*Finding
	findingByKey     map[findingKey]*Finding
}

type podLockKey struct{ pod, lock string }

// A findingKey is the same for objects that share a finding.
type findingKey struct{ subject, namespace, source, message string }

// Read makes its requests at the same time. A webhook that takes longer than webhookTimeout is reported as unknown.
func Read(api cluster.API, clock survey.Clock, scope cluster.Scope, pods survey.Resource, webhookTimeout time.Duration) (*Report, error) {
	r := &Report{
		locksByName: map[string]cluster.Lock{}, assessments: map[string]rules.Assessment{}, findingByNodeSet: map[string]*Finding{},
		findingByLock: map[string]*Finding{}, findingByPodLock: map[podLockKey]*Finding{}, findingByKey: map[findingKey]*Finding{},
	}
	var installed installation
	var warnings []warningEvent
	var err, warningsErr error
	survey.RunConcurrently(
		func() { r.Survey, err = survey.Read(api, clock, scope, pods, survey.NodeSets, survey.OperatorLease) },
		func() { installed = readInstallation(api) },
		func() { warnings, warningsErr = readWarningEvents(api, scope) })
	if err != nil {
		return nil, err
	}
	for _, lock := range r.Locks {
		r.locksByName[lock.String()], r.assessments[lock.String()] = lock, r.Survey.Assess(lock)
	}
	webhookAPI, cancel := api.WithTimeout(webhookTimeout)
	defer cancel()
	// Causes come before their effects, which then add no finding of their own.
	r.checkHelmValues(api, installed.operators)
	image := r.checkInstallation(webhookAPI, installed)
	r.checkNodeSets()
	r.checkClusterNodeSet()
	r.checkWarningEvents(warnings, warningsErr)
	r.checkNamespaceSets(installed.operators)
	r.checkLocks()
	r.checkPods()
	r.checkSidecarImages(image)
	r.sortBySeverity()
	return r, api.Interrupted()
}

func (r *Report) sortBySeverity() {
	slices.SortStableFunc(r.Findings, func(a, b *Finding) int {
		return slices.Index(severityOrder, a.Severity) - slices.Index(severityOrder, b.Severity)
	})
}

// LockOfPod returns a lock that a pod names, if it exists.
func (r *Report) LockOfPod(pod cluster.Pod, name string) (cluster.Lock, bool) {
	lock, exists := r.locksByName[pod.Metadata.Namespace+"/"+name]
	return lock, exists
}

// Assess is what the rules say about a lock, corrected by the findings.
func (r *Report) Assess(lock cluster.Lock) rules.Assessment { return r.assessments[lock.String()] }

// CauseOfLock returns the finding that explains the lock's assessment, or nil.
func (r *Report) CauseOfLock(lock cluster.Lock) *Finding { return r.findingByLock[lock.String()] }

// CauseOfPod returns the finding that explains a pod's fault with one of its locks, or nil.
func (r *Report) CauseOfPod(pod cluster.Pod, lock string) *Finding {
	return r.findingByPodLock[podLockKey{pod.String(), lock}]
}

// RetainFindings drops all other findings.
func (r *Report) RetainFindings(keep func(*Finding) bool) {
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
	f := &Finding{Severity: severity, Subject: subject, Message: message, Next: next, affectedLocks: map[string]bool{}}
	r.Findings = append(r.Findings, f)
	return f
}

// addOrMerge returns the earlier finding of the same cause, if there is one.
func (r *Report) addOrMerge(severity Severity, c findingKey, next string) *Finding {
	if r.findingByKey[c] == nil {
		r.findingByKey[c] = r.add(severity, c.subject, c.message, next)
	}
	return r.findingByKey[c]
}

// reportIfUnreadable adds the finding about something that could not be read, unless err is nil.
func (r *Report) reportIfUnreadable(subject, what string, err error) bool {
	if cluster.IsRBACDenied(err) {
		r.add(Unknown, subject, "you may not read "+what, "")
	} else if err != nil {
		r.add(Unknown, subject, fmt.Sprintf("%s cannot be read: %v", what, err), "")
	}
	return err != nil
}
