package findings

import (
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

// RejectedWorkload is a workload whose new pods the API server rejects.
type RejectedWorkload struct {
	// Pod is the pod that the workload tries to create. It has no name.
	Pod cluster.Pod
	// Finding describes the rejection, and is never nil. Report.Findings includes it only if the pod names a lock, or
	// the rejection message mentions Holdfast.
	Finding *Finding
}

// A warningEvent is the latest Warning Event for one object and reason. For FailedCreate, it also has the current state
// of the workload.
type warningEvent struct {
	cluster.ObjectEvent
	workload    cluster.Workload
	workloadErr error
}

// readWarningEvents reads the latest Warning Event of each object and reason. Events are the only source that says, for
// every kind of workload, why the API server rejects its pods.
func readWarningEvents(api cluster.API, scope cluster.Scope) (warnings []warningEvent, _ error) {
	events, err := api.WarningEvents(scope)
	slices.SortStableFunc(events, func(a, b cluster.ObjectEvent) int { return b.LastTimestamp.Compare(a.LastTimestamp) })
	seen := map[cluster.ObjectEvent]bool{}
	for _, event := range events {
		if key := (cluster.ObjectEvent{InvolvedObject: event.InvolvedObject, Reason: event.Reason}); !seen[key] {
			seen[key], warnings = true, append(warnings, warningEvent{ObjectEvent: event})
		}
	}
	survey.ForEachConcurrently(len(warnings), func(i int) {
		if w := &warnings[i]; w.Reason == cluster.EventFailedCreate {
			w.workload, w.workloadErr = api.WorkloadOf(w.ObjectEvent)
		}
	})
	return warnings, err
}

// checkWarningEvents adds the findings that come from Warning Events. It skips Events whose cause also appears in a
// condition, because the condition is more current.
func (r *Report) checkWarningEvents(warnings []warningEvent, err error) {
	r.reportIfUnreadable(SubjectWorkloads, "the Events of "+r.ScopeDescription(), err)
	for _, w := range warnings {
		about, datedMessage := w.InvolvedObject, rules.FormatElapsed(w.LastTimestamp, r.Now)+" ago: "+w.Message
		lock := r.locksByName[about.Namespace+"/"+about.Name]
		set := slices.IndexFunc(r.NodeSets, func(set cluster.NodeSet) bool { return set.Metadata.UID == about.UID })
		switch {
		case w.Reason == cluster.EventFailedCreate:
			r.checkFailedCreate(w, datedMessage)
		case w.Reason == cluster.EventSuspensionBroken && w.IsAbout(lock) && lock.IsPaused():
			r.addLockFinding(Remark, lock, "its pause was not certain "+datedMessage, "")
		case set >= 0 && w.Reason == cluster.EventAuthorityExpiring:
			r.addNodeSetFinding(Remark, r.NodeSets[set], datedMessage)
		}
	}
}

// checkFailedCreate adds a finding for a FailedCreate Event, unless the workload has recovered since. That must be
// checked, because Kubernetes keeps an Event for an hour.
func (r *Report) checkFailedCreate(w warningEvent, datedMessage string) {
	about, pod := w.InvolvedObject, w.workload.TemplatePod()
	isNewer := func(pod cluster.Pod) bool {
		return w.workload.Owns(pod) && pod.Metadata.CreationTimestamp.After(w.LastTimestamp)
	}
	if r.reportIfUnreadable(SubjectWorkloads, about.Kind+" "+about.Namespace+"/"+about.Name+", whose pod was refused "+datedMessage, w.workloadErr) ||
		!w.workload.HasFewerPodsThanDesired() || slices.ContainsFunc(r.Pods, isNewer) {
		return
	}
	f := &Finding{Severity: Fault, Subject: SubjectWorkloads, Message: "Kubernetes refused its last pod " + datedMessage, affectedLocks: map[string]bool{},
		NextStep: "kubectl -n " + about.Namespace + " describe " + strings.ToLower(w.workload.Kind) + " " + w.workload.Metadata.Name}
	f.addObject(strings.ToLower(pod.Workload().Kind), cluster.Metadata{Namespace: about.Namespace, Name: pod.Workload().Name})
	r.RejectedWorkloads = append(r.RejectedWorkloads, RejectedWorkload{pod, f})
	if len(pod.LockNames()) > 0 || strings.Contains(w.Message, "holdfast") {
		r.Findings = append(r.Findings, f)
	}
	for _, name := range pod.LockNames() {
		lock, exists := r.LockOfPod(pod, name)
		if f.affectedLocks[lock.String()] = exists; exists && r.Assess(lock).Why == rules.UnusedLockMessage {
			r.overrideAssessment(lock, f)
		}
	}
}
