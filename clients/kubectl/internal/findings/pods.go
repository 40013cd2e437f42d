package findings

import (
	"fmt"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

func (r *Report) checkPods() {
	r.reportIfUnreadable(SubjectPods, "the pods of "+r.ScopeDescription(), r.PodsErr)
	healthy := 0
	for _, pod := range r.Pods {
		isHealthy := len(pod.LockNames()) > 0 && !pod.IsTerminatingOrFinished()
		for _, name := range survey.DistinctLockNames(pod) {
			if f := r.checkPod(pod, name); f != nil {
				isHealthy, r.findingByPodAndLock[podAndLockKey{pod.String(), name}], f.affectedLocks[pod.Metadata.Namespace+"/"+name] = false, f, true
			}
		}
		if len(pod.LockNames()) == 0 && pod.HasSidecar() && !pod.IsTerminatingOrFinished() {
			r.addPodFinding(Remark, pod, "it has a sidecar and names no lock, as a copy by kubectl debug does", "")
		} else if isHealthy {
			healthy++
		}
	}
	if healthy > 0 {
		r.add(OK, SubjectPods, fmt.Sprintf("%d with locks and without a fault", healthy), "")
	}
}

// checkPod returns the finding that says why a pod cannot use one of its locks, or nil.
func (r *Report) checkPod(pod cluster.Pod, name string) *Finding {
	lock, exists := r.LockOfPod(pod, name)
	isOff := pod.Metadata.Labels[cluster.InjectLabel] == "false"
	if !exists && (pod.IsTerminatingOrFinished() || isOff) {
		return nil
	} else if !exists {
		return r.addPodFinding(Fault, pod, "it names the lock "+name+", which does not exist", "Apply the lock, or correct the annotation "+cluster.LocksAnnotation)
	}
	verdict := rules.DiagnosePod(lock, pod, r.Now)
	if verdict.State == rules.PodDisabled && !isOff {
		return r.addPodFinding(Remark, pod, verdict.Why, "")
	} else if !verdict.NeedsAttention {
		return nil
	}
	for _, each := range pod.LockNames() {
		other, _ := r.LockOfPod(pod, each)
		if f := r.FindingForLock(other); f != nil && f.Subject != SubjectPods && (strings.Contains(f.Message, verdict.Why) || isFailingBecauseLockNotReady(other, pod)) {
			return f
		}
	}
	message := verdict.Why
	if verdict.State == rules.PodHolding {
		message = "of " + name + ", it " + rules.DescribeHolding(lock, verdict)
	}
	f := r.addPodFinding(Fault, pod, message, verdict.NextStep)
	if r.FindingForLock(lock) == nil && strings.Contains(r.Assess(lock).Why, verdict.Why) {
		r.findingByLock[lock.String()] = f
	}
	return f
}

// isFailingBecauseLockNotReady reports whether this lock is not Ready, and the pod shows a symptom of that: its sidecar
// reports NoQuorum, or is still waiting to start. No sidecar can start without the lock's Secret.
func isFailingBecauseLockNotReady(lock cluster.Lock, pod cluster.Pod) bool {
	state := pod.SidecarStatus().State
	return lock.Condition("Ready").Status != cluster.True && (pod.LockCondition(lock.Metadata.Name).Reason == cluster.NoQuorum || state.Waiting != nil && !cluster.CannotStart(state))
}

// addPodFinding adds a finding about a pod. Pods of one workload with the same message share one finding.
func (r *Report) addPodFinding(severity Severity, pod cluster.Pod, message, next string) *Finding {
	return r.addOrMerge(severity, findingKey{SubjectPods, pod.Metadata.Namespace, pod.Workload().Name, message}, next).addObject("pod", pod.Metadata)
}

// checkSidecarImages reports the pods whose sidecar image differs from image, which is the one that the webhook injects
// into new pods. A difference is a Remark and not a Fault, because the sidecars of the previous release work
// beside the current ones.
func (r *Report) checkSidecarImages(image string) {
	var outdated []string
	all := 0
	for _, pod := range r.Pods {
		if pod.HasSidecar() && !pod.IsTerminatingOrFinished() && pod.Metadata.Labels[cluster.InjectLabel] == "true" {
			if all++; pod.Sidecar().Image != image {
				outdated = append(outdated, r.DisplayName(pod.Metadata))
			}
		}
	}
	switch {
	case all == 0:
	case image == "":
		r.add(Unknown, "sidecars", "whether they are up to date; the image of new pods is unknown", "")
	case len(outdated) == 0:
		r.add(OK, "sidecars", "all have the image "+image, "")
	default:
		r.add(Remark, "sidecars", fmt.Sprintf("%d of %d have another image than %s: %s", len(outdated), all, image, text.AbbreviateList(outdated)),
			"kubectl holdfast upgrade --dry-run "+r.Scope.KubectlFlag())
	}
}
