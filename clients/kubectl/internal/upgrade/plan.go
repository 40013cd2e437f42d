package upgrade

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
)

// minLeaseDurationToSurviveRestart is the shortest lease duration with which a lease survives its sidecar's restart,
// even on a busy Kubernetes node.
const minLeaseDurationToSurviveRestart = 10 * time.Second

// minKubeletMinorForSidecarRestart is the first Kubernetes 1.x version whose kubelet restarts a sidecar when its image
// changes.
const minKubeletMinorForSidecarRestart = 32

// A risk is a possible side effect of upgrading a pod. The pod is skipped unless the user allows the risk with
// --accept.
type risk string

const (
	// riskNoHolder means that a lock has no holder for some seconds, and gets a new fencing token.
	riskNoHolder risk = "gap"
	// riskLostKeys means that the application loses the Mutex keys that it holds.
	riskLostKeys risk = "keys"
)

type action int

const (
	// actionRestartSidecar patches the sidecar's image, after the step's hand-overs.
	actionRestartSidecar action = iota
	// actionAwaitSidecar waits for a sidecar that already has the target image but does not work yet, as when an
	// earlier run of the upgrade command was killed.
	actionAwaitSidecar
	actionSkip
)

// A step is the plan for upgrading one pod.
type step struct {
	pod       cluster.Pod
	action    action
	handOvers []plannedHandOver
	// keptLocks are the locks that the pod must still hold afterwards, with the same fencing token. lostLocks are those
	// that it loses without a hand-over.
	keptLocks, lostLocks []string
	// notes describe the side effects to the user. For a skipped pod, they give the reason and what to do.
	notes []string
}

type plannedHandOver struct{ lock, successor string }

// A planner decides the steps of an upgrade. It has all inputs of a plan except the pods and locks.
type planner struct {
	image           string
	kubeletVersions map[string]string
	keepHolders     bool
	acceptedRisks   []risk
}

// A plannedPod is a pod with its simulated state after the steps that have been planned so far.
type plannedPod struct {
	cluster.Pod
	hasTargetImage              bool
	holdsLock, campaignsForLock map[string]bool
}

// plan returns the ordered upgrade steps for a group of pods. A pod gets a step if isDue is true for it, and its
// sidecar lacks the target image or is failing. The other pods can still be successors in hand-overs.
func (r planner) plan(pods []cluster.Pod, locks []cluster.Lock, isDue func(cluster.Pod) bool) []step {
	var members, due []*plannedPod
	for _, pod := range pods {
		m := &plannedPod{pod, pod.Sidecar().Image == r.image, map[string]bool{}, map[string]bool{}}
		for _, lock := range pod.LockNames() {
			m.campaignsForLock[lock] = pod.IsCampaigning(lock)
			if pod.FencingToken(lock) != "" {
				m.holdsLock[lock] = true
			}
		}
		members = append(members, m)
		if isDue(pod) && (!m.hasTargetImage || isSidecarFailing(pod)) {
			due = append(due, m)
		}
	}
	var steps []step
	for len(due) > 0 {
		next := slices.MinFunc(due, compareUpgradeOrder)
		due = slices.DeleteFunc(due, func(m *plannedPod) bool { return m == next })
		s := r.planStep(next, members, locks)
		s.simulate(next, members)
		steps = append(steps, s)
	}
	return steps
}

// compareUpgradeOrder sorts pods with a failing sidecar first, so that two sidecars are never down at once, and holders
// last.
func compareUpgradeOrder(a, b *plannedPod) int {
	return cmp.Or(
		rules.CompareTrueFirst(isSidecarFailing(a.Pod), isSidecarFailing(b.Pod)),
		cmp.Compare(len(a.holdsLock), len(b.holdsLock)),
		cmp.Compare(a.Metadata.Name, b.Metadata.Name))
}

// isSidecarFailing reports whether the sidecar has failed or restarted, and does not work yet. A sidecar that is
// starting for the first time does not count.
func isSidecarFailing(pod cluster.Pod) bool {
	status := pod.SidecarStatus()
	works := pod.IsSidecarRunning() && (cluster.HasStarted(status) || pod.StartsOnlyWhenHoldingLocks())
	return !works && (status.RestartCount > 0 || status.State.Terminated != nil || cluster.CannotStart(status.State))
}

func (s step) simulate(changed *plannedPod, members []*plannedPod) {
	if s.action == actionSkip {
		return
	}
	changed.hasTargetImage = true
	for _, each := range s.handOvers {
		successor := members[slices.IndexFunc(members, func(m *plannedPod) bool { return m.Metadata.Name == each.successor })]
		delete(changed.holdsLock, each.lock)
		successor.holdsLock[each.lock] = true
		changed.campaignsForLock[each.lock], successor.campaignsForLock[each.lock] = true, false
	}
}

func (r planner) planStep(m *plannedPod, members []*plannedPod, locks []cluster.Lock) step {
	switch {
	case m.hasTargetImage:
		return step{pod: m.Pod, action: actionAwaitSidecar}
	case m.SidecarEnv("HOLDFAST_LOCKS") == "": // Pods of format 0 configure their sidecar in another way.
		return skipStep(m, "a later sidecar cannot read the configuration of this pod; "+recreateAdvice(m.Pod))
	case m.StartsOnlyWhenHoldingLocks() && m.SidecarEnv("HOLDFAST_STOP_WITHIN") == "":
		return skipStep(m, "it has holdfast.dev/start: WhenHeld without holdfast.dev/on-lost: Stop, so its application would run on "+
			"if the restart lost its lock; change it to holdfast-run LOCK -- COMMAND, or let it end")
	case isSidecarFailing(m.Pod) && !m.IsSidecarRunning():
		return step{pod: m.Pod, action: actionRestartSidecar, notes: []string{"its sidecar does not run now"}}
	case m.SidecarEnv("HOLDFAST_STOP_WITHIN") != "":
		return skipStep(m, "it has holdfast.dev/on-lost: Stop, so a slow restart of its sidecar would end its work; "+recreateAdvice(m.Pod))
	case !m.IsSidecarRunning() || !cluster.HasStarted(m.SidecarStatus()):
		return skipStep(m, "it is starting; run this again when it runs")
	case isMinorVersionBelow(r.kubeletVersions[m.Spec.NodeName], minKubeletMinorForSidecarRestart):
		return skipStep(m, fmt.Sprintf("its Kubernetes node has version %s, and an upgrade in place needs 1.%d; %s",
			r.kubeletVersions[m.Spec.NodeName], minKubeletMinorForSidecarRestart, recreateAdvice(m.Pod)))
	}
	return r.planStepForRunningPod(m, members, locks)
}

func (r planner) planStepForRunningPod(m *plannedPod, members []*plannedPod, locks []cluster.Lock) step {
	s := step{pod: m.Pod, action: actionRestartSidecar}
	var skipReasons []string
	addRisk := func(h risk, what string) {
		if slices.Contains(r.acceptedRisks, h) {
			s.notes = append(s.notes, what)
		} else {
			skipReasons = append(skipReasons, fmt.Sprintf("%s; %s, or use --accept %s", what, recreateAdvice(m.Pod), h))
		}
	}
	for _, name := range m.LockNames() {
		index := slices.IndexFunc(locks, func(lock cluster.Lock) bool {
			return lock.Metadata.Name == name && lock.Metadata.Namespace == m.Metadata.Namespace
		})
		if index < 0 {
			return skipStep(m, "its lock "+name+" does not exist; apply the lock, or delete the pod")
		}
		lock := locks[index]
		obstacle := whyLeaseCannotBeResumed(m.Pod, lock)
		successor := successorOf(m, lock, members, obstacle == "")
		switch {
		case lock.IsMutex():
			if obstacle != "" {
				addRisk(riskLostKeys, fmt.Sprintf("it loses any keys of %s, because %s", name, obstacle))
			}
		case lock.RedisContradictsSidecarReport(m.Metadata.Name):
			return skipStep(m, fmt.Sprintf("it may hold %s, because Redis contradicts its last report; see kubectl holdfast status %v", name, lock))
		case m.LockCondition(name).Status == "":
			return skipStep(m, "its sidecar has not said whether it holds "+name+"; run this again, or read the sidecar's log")
		case lock.IsSharded() && m.LockCondition(name).Status == cluster.True:
			s.notes = append(s.notes, "its shards of "+name+" may move to other pods")
		case !m.holdsLock[name]:
		case successor != nil && (obstacle != "" || lock.HasServiceOrReadinessGate() && !r.keepHolders):
			s.handOvers = append(s.handOvers, plannedHandOver{name, successor.Metadata.Name})
		case obstacle == "":
			s.keptLocks = append(s.keptLocks, name)
			if lock.HasServiceOrReadinessGate() {
				s.notes = append(s.notes, "no Service reaches this holder of "+name+" for some seconds")
			}
		case len(lock.RemoteClustersWithCandidates()) > 0:
			s.lostLocks = append(s.lostLocks, name)
			addRisk(riskNoHolder, fmt.Sprintf("%s moves to another cluster, because %s and no pod of this one can take over", name, obstacle))
		default:
			s.lostLocks = append(s.lostLocks, name)
			addRisk(riskNoHolder, fmt.Sprintf("%s has no holder for some seconds, because %s and no pod can take over", name, obstacle))
		}
	}
	if len(skipReasons) > 0 {
		return skipStep(m, skipReasons...)
	}
	return s
}

// whyLeaseCannotBeResumed says why the pod's new sidecar could not resume a lease of this lock, or returns "" if it
// could. It assumes that both images support that, which checkImages verifies.
func whyLeaseCannotBeResumed(pod cluster.Pod, lock cluster.Lock) string {
	switch {
	case !canSaveLeases(pod):
		return "the pod has nowhere to save leases"
	case mayRunInGVisor(pod):
		return fmt.Sprintf("its RuntimeClass %s may be gVisor, where leases do not resume", *pod.Spec.RuntimeClassName)
	case lock.LeaseDuration() < minLeaseDurationToSurviveRestart:
		return fmt.Sprintf("a restart may outlast a lease below %v", minLeaseDurationToSurviveRestart)
	}
	return ""
}

// mayRunInGVisor guesses from the name of the pod's RuntimeClass whether it runs in gVisor. There, a restarted sidecar
// loses its locks: gVisor gives each container a new boot_id, so the sidecar discards the saved leases.
func mayRunInGVisor(pod cluster.Pod) bool {
	name := pod.Spec.RuntimeClassName
	return name != nil && (strings.Contains(*name, "gvisor") || strings.Contains(*name, "runsc"))
}

// canSaveLeases reports whether the pod's spec gives the sidecar a place for its leases: shared memory, or the volume
// that pods of format 2 have instead. Pods of formats 0 and 1 have neither, nor do those that were created with the
// Helm value sidecar.resume: false.
func canSaveLeases(pod cluster.Pod) bool {
	return pod.SidecarEnv("HOLDFAST_SHARED_MEMORY") != "" || pod.SidecarEnv("HOLDFAST_STATE") != ""
}

// successorOf returns the best pod to take a lock over, or nil. A pod with the start policy WhenHeld is no
// successor, because its application would start, and the lock could not return.
//
// If the holder can keep the lock, that is better than a pod from which the operator would move it back at once, for a
// cordon or a rollout. Otherwise such a pod is still a successor, because the operator's list may be stale.
func successorOf(holder *plannedPod, lock cluster.Lock, members []*plannedPod, canKeepLock bool) *plannedPod {
	var all []cluster.Pod
	for _, m := range members {
		all = append(all, m.Pod)
	}
	candidates := slices.DeleteFunc(slices.Clone(members), func(m *plannedPod) bool {
		_, cause := rules.AnnouncedMove(lock, m.Pod, all)
		return !m.campaignsForLock[lock.Metadata.Name] || lock.RedisContradictsSidecarReport(m.Metadata.Name) || !rules.IsFitToHold(lock, m.Pod, all) || m.StartsOnlyWhenHoldingLocks() ||
			canKeepLock && (cause == cluster.CauseCordon || cause == cluster.CauseRollout)
	})
	if len(candidates) == 0 {
		return nil
	}
	// Break ties in favor of an upgraded pod, and then of one in the same workload. That avoids another hand-over, by
	// this upgrade or by a rollout.
	return slices.MinFunc(candidates, func(a, b *plannedPod) int {
		return cmp.Or(
			cmp.Compare(lock.Successor(a.Metadata.Name).Place, lock.Successor(b.Metadata.Name).Place),
			rules.CompareTrueFirst(a.hasTargetImage, b.hasTargetImage),
			rules.CompareTrueFirst(a.Workload() == holder.Workload(), b.Workload() == holder.Workload()),
			cmp.Compare(a.Metadata.Name, b.Metadata.Name))
	})
}

// isMinorVersionBelow reports whether a version such as v1.31.2 is below 1.minor. It returns false if the version
// cannot be parsed.
func isMinorVersionBelow(version string, minor int) bool {
	var found int
	_, err := fmt.Sscanf(version, "v1.%d", &found)
	return err == nil && found < minor
}

func skipStep(m *plannedPod, reasons ...string) step {
	return step{pod: m.Pod, action: actionSkip, notes: reasons}
}

// recreateAdvice tells the user how to give the pod the new sidecar by recreating it.
func recreateAdvice(pod cluster.Pod) string {
	switch workload := pod.Workload(); workload.Kind {
	case "Deployment", "StatefulSet", "DaemonSet":
		return fmt.Sprintf("run kubectl -n %s rollout restart %s/%s", pod.Metadata.Namespace, strings.ToLower(workload.Kind), workload.Name)
	case "Job":
		return "let its Job end"
	}
	return "create the pod again"
}

// String describes the step in one line.
func (s step) String() string {
	var parts []string
	for _, each := range s.handOvers {
		parts = append(parts, "hand "+each.lock+" over to "+each.successor)
	}
	switch s.action {
	case actionRestartSidecar:
		parts = append(parts, "restart its sidecar")
	case actionAwaitSidecar:
		parts = append(parts, "wait for its sidecar, which has the image but does not work")
	case actionSkip:
	}
	if len(s.keptLocks) > 0 {
		parts = append(parts, "it keeps "+strings.Join(s.keptLocks, ", "))
	}
	return s.pod.String() + ": " + strings.Join(append(parts, s.notes...), "; ")
}
