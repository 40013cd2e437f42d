// Package findings checks a Holdfast installation and its locks, and reports each root cause once. The commands status,
// why and check are three views of that list.
package findings

import (
	"fmt"
	"slices"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

// Severity says how serious a finding is. Only a Fault needs the user's attention.
type Severity string

// The severities, in the order in which findings are listed.
const (
	Fault Severity = "fault"
	// Unknown means that something could not be read or checked.
	Unknown Severity = "unknown"
	Remark  Severity = "remark"
	OK      Severity = "ok"
)

var severityOrder = []Severity{Fault, Unknown, Remark, OK}

// Marker returns the two characters with which a finding's line starts, such as "!!" for a Fault.
func (s Severity) Marker() string {
	return []string{"!!", "??", "--", "ok"}[slices.Index(severityOrder, s)]
}

// The values of Finding.Subject that are used in more than one place.
const (
	SubjectLocks     = "locks"
	SubjectPods      = "pods"
	SubjectWorkloads = "workloads"
)

// Finding is the result of one check: one root cause, with all the objects that it affects.
type Finding struct {
	Severity Severity `json:"severity"`
	Subject  string   `json:"subject"`
	// Namespace and Objects identify the affected objects, such as pod/pay-0. Both are empty for a finding about the
	// whole installation or scope.
	Namespace string   `json:"namespace,omitempty"`
	Objects   []string `json:"objects,omitempty"`
	Message   string   `json:"message"`
	// NextStep is the suggested fix, as a command or a sentence.
	NextStep string `json:"next,omitempty"`

	// affectedLocks is keyed by the locks' namespace/name.
	affectedLocks map[string]bool
}

// AffectsAny reports whether the finding affects any of these locks. A finding without objects affects all locks.
func (f *Finding) AffectsAny(locks ...cluster.Lock) bool {
	return len(f.Objects) == 0 || slices.ContainsFunc(locks, func(lock cluster.Lock) bool { return f.affectedLocks[lock.String()] })
}

func (f *Finding) addObject(kind string, object cluster.Metadata) *Finding {
	if name := kind + "/" + object.Name; !slices.Contains(f.Objects, name) {
		f.Namespace, f.Objects = object.Namespace, append(f.Objects, name)
	}
	return f
}

// Report is a snapshot of the cluster (survey.Survey), together with the findings of the checks that ran on it.
type Report struct {
	*survey.Survey
	Findings []*Finding
	// RejectedWorkloads has the workloads that lack pods because the API server rejects them.
	RejectedWorkloads []RejectedWorkload

	// In the keys of these maps, an object is identified by namespace/name.
	locksByName         map[string]cluster.Lock
	assessments         map[string]rules.Assessment
	findingByNodeSet    map[string]*Finding
	findingByLock       map[string]*Finding
	findingByPodAndLock map[podAndLockKey]*Finding
	findingByKey        map[findingKey]*Finding
}

type podAndLockKey struct{ pod, lock string }

// A findingKey identifies a root cause. Objects with the same key share one finding.
type findingKey struct{ subject, namespace, source, message string }

// Read reads the cluster with concurrent requests, and runs the checks. If the webhook takes longer than
// webhookTimeout, its state is reported as Unknown.
func Read(api cluster.API, clock survey.Clock, scope cluster.Scope, pods survey.Resource, webhookTimeout time.Duration) (*Report, error) {
	r := &Report{
		locksByName: map[string]cluster.Lock{}, assessments: map[string]rules.Assessment{}, findingByNodeSet: map[string]*Finding{},
		findingByLock: map[string]*Finding{}, findingByPodAndLock: map[podAndLockKey]*Finding{}, findingByKey: map[findingKey]*Finding{},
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
	// The order matters: root causes are checked before their symptoms, which then add no finding of their own.
	r.checkHelmValues(api, installed.operators)
	image := r.checkInstallation(webhookAPI, installed)
	r.checkNodeSets()
	r.flagFindingsThatBlockHelmValues()
	r.checkWarningEvents(warnings, warningsErr)
	r.checkPerNamespaceNodeSets(installed.operators)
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

// LockOfPod returns the lock of this name in the pod's namespace, if it exists.
func (r *Report) LockOfPod(pod cluster.Pod, name string) (cluster.Lock, bool) {
	lock, exists := r.locksByName[pod.Metadata.Namespace+"/"+name]
	return lock, exists
}

// Assess returns the stored assessment of a lock's health, which Read has computed with rules.Assess. If a check in
// this package has found a fault that rules.Assess cannot see, it has changed the health group to NeedsAttention.
func (r *Report) Assess(lock cluster.Lock) rules.Assessment { return r.assessments[lock.String()] }

// FindingForLock returns the finding that explains the lock's assessment, or nil.
func (r *Report) FindingForLock(lock cluster.Lock) *Finding { return r.findingByLock[lock.String()] }

// FindingForPod returns the finding that explains a pod's fault with one of its locks, or nil.
func (r *Report) FindingForPod(pod cluster.Pod, lock string) *Finding {
	return r.findingByPodAndLock[podAndLockKey{pod.String(), lock}]
}

// RetainFindings removes the findings for which keep returns false.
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
	f := &Finding{Severity: severity, Subject: subject, Message: message, NextStep: next, affectedLocks: map[string]bool{}}
	r.Findings = append(r.Findings, f)
	return f
}

// addOrMerge adds a finding, or returns the existing one with the same key.
func (r *Report) addOrMerge(severity Severity, key findingKey, next string) *Finding {
	if r.findingByKey[key] == nil {
		r.findingByKey[key] = r.add(severity, key.subject, key.message, next)
	}
	return r.findingByKey[key]
}

// reportIfUnreadable adds an Unknown finding that something could not be read, unless err is nil. It reports whether it
// did.
func (r *Report) reportIfUnreadable(subject, what string, err error) bool {
	if cluster.IsRBACDenied(err) {
		r.add(Unknown, subject, "you may not read "+what, "")
	} else if err != nil {
		r.add(Unknown, subject, fmt.Sprintf("%s cannot be read: %v", what, err), "")
	}
	return err != nil
}
