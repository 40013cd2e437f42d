package rules

import (
	"fmt"
	"slices"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// State is what a pod does about one lock.
type State string

// The states, in the order in which lists show them.
const (
	Holds State = "holds"
	// Ready means that the pod can take over, acquire keys, or take shards.
	Ready State = "ready"
	// Waits means that its containers wait for this lock, or that it waits for an earlier lock or for other Redis nodes.
	Waits  State = "waits"
	Paused State = "paused"
	// Starts means that the pod is not ready, which is normal at its age.
	Starts State = "starts"
	Cannot State = "cannot"
	// Off means that the pod takes no locks, on purpose.
	Off   State = "off"
	Ended State = "ended"
)

var order = []State{Holds, Ready, Waits, Paused, Starts, Cannot, Off, Ended}

const (
	// timeToStart is how long a new pod, sidecar or lock may need without a fault.
	timeToStart = time.Minute
	// timeToReport is how long a running sidecar may need for its first report. It usually needs two seconds.
	timeToReport = 20 * time.Second
	// timeToShow is how long the operator may need to show a new holder.
	timeToShow = 10 * time.Second
	// portInUse is an exit code of the sidecar.
	portInUse = 3
)

const (
	noWorker = "all its workers have ended or are silent"
	moreCPU  = "set the annotation holdfast.dev/sidecar-cpu-request to 100m or more, and raise any CPU limit"
	noCPU    = "its sidecar lacks CPU; " + moreCPU
)

// Verdict is the state of a pod, and the reason.
type Verdict struct {
	Pod   string `json:"pod"`
	State State  `json:"state"`
	Why   string `json:"why"`
	// Next is the command that helps, if there is one.
	Next        string `json:"next,omitempty"`
	NeedsPerson bool   `json:"needsPerson,omitempty"`
	// HasCaveat is whether Why names something that is no fault, but keeps the pod from working as it should.
	HasCaveat bool `json:"hasCaveat,omitempty"`
	// CanTakeOver is whether a hand-over to this pod would work.
	CanTakeOver bool `json:"canTakeOver,omitempty"`
	// Shards are those that the lock's status gives to the pod.
	Shards []int `json:"shards,omitempty"`
	// Rank is nil unless the lock has prefer.
	Rank *int `json:"rank,omitempty"`
}

// judged is a pod that names a lock.
type judged struct {
	lock cluster.Lock
	pod  cluster.Pod
	now  time.Time
}

// Judge says why a pod does or does not hold a lock that it names.
func Judge(lock cluster.Lock, pod cluster.Pod, now time.Time) Verdict {
	verdict := judged{lock, pod, now}.verdict()
	verdict.Pod = pod.Metadata.Name
	if lock.IsSharded() {
		verdict.Shards = lock.ShardsOf(verdict.Pod)
	}
	if len(lock.Spec.Prefer) > 0 {
		rank := Rank(lock, pod)
		verdict.Rank = &rank
	}
	return verdict
}

func (j judged) verdict() Verdict {
	pod := j.pod
	if pod.Status.Phase == cluster.PodSucceeded || pod.Status.Phase == cluster.PodFailed {
		return Verdict{State: Ended, Why: "the pod has ended"}
	}
	// A sidecar may acquire a lock before the kubelet shows that it runs.
	if turn, isShown := j.lock.TermOf(pod.Metadata.Name); isShown && pod.IsConditionTrue(j.conditionType()) {
		return j.holds(turn.Since)
	}
	if pod.Metadata.DeletionTimestamp != nil {
		return Verdict{State: Ended, Why: "the pod is being deleted"}
	}
	if verdict, isLeftOut := j.leftOut(); isLeftOut {
		return verdict
	}
	switch sidecar := pod.SidecarStatus().State; {
	case pod.Spec.NodeName == "":
		return j.notYet(with("the pod has no Kubernetes node", pod.Condition("PodScheduled").Message), j.describe())
	case j.pod.IsOnUnreachableNode():
		return cannot(j.lostMachine())
	case sidecar.CannotStart():
		return cannot(j.failure(pod.SidecarStatus(), "its sidecar"))
	case sidecar.Terminated != nil:
		return cannot(fmt.Sprintf("its sidecar has ended with code %d", sidecar.Terminated.ExitCode), j.logs(cluster.SidecarName))
	case sidecar.Running == nil:
		return j.notYet("its sidecar has not started", j.describe())
	case j.lock.IsMutex() && j.lock.Condition("Ready").Reason == cluster.NodeSetReplaced:
		return j.unlessStuck(Verdict{State: Waits, Why: "the lock's Redis nodes were replaced, so it may get no keys"})
	case j.lock.IsMutex():
		return j.unlessStuck(Verdict{State: Ready, Why: "acquires keys on demand"})
	}
	return j.reported()
}

// leftOut is about pods that lack the label or the sidecar.
func (j judged) leftOut() (Verdict, bool) {
	label := j.pod.Metadata.Labels[cluster.InjectLabel]
	switch hasSidecar := j.pod.HasSidecar(); {
	case label == "true" && hasSidecar:
		return Verdict{}, false
	case label == "true":
		return cannot("the pod has no sidecar, because the webhook did not add one", j.kubectl("delete pod "+j.pod.Metadata.Name)), true
	case hasSidecar && j.pod.LockCondition(j.lock.Metadata.Name).Type != "":
		// A sidecar reads the label only at its start.
		return cannot("the pod has lost its label, so the operator does not see whether it holds the lock",
			j.kubectl("label --overwrite pod "+j.pod.Metadata.Name+" "+cluster.InjectLabel+"=true")), true
	case hasSidecar:
		return Verdict{State: Off, Why: "it takes no lock, because it is a copy without the label holdfast.dev/inject"}, true
	case label == "false":
		return Verdict{State: Off, Why: "it takes no lock, because its label holdfast.dev/inject is false"}, true
	}
	return cannot(`the pod has no sidecar, because its template lacks the label holdfast.dev/inject: "true"`, ""), true
}

// reported reads the condition that a running sidecar has written.
func (j judged) reported() Verdict {
	report, logs := j.pod.LockCondition(j.lock.Metadata.Name), j.logs(cluster.SidecarName)
	cause, text := report.NotHeldCause()
	switch {
	case j.lock.RedisContradictsPod(j.pod.Metadata.Name):
		// The lock's Service may lead to this pod, so deleting it could end the traffic.
		return cannot("Redis contradicts its last report, and it may hold the lock; check whether it reaches the API server before you restart it", logs)
	case report.Type == "" && j.now.Sub(j.pod.SidecarStatus().State.Running.StartedAt) < timeToReport:
		return Verdict{State: Starts, Why: "its sidecar has not reported yet"}
	case report.Type == "":
		return cannot("its sidecar does not report, and may not reach the API server; if it lacks CPU, "+moreCPU, logs)
	case report.Reason == cluster.Superseded || j.lock.HasNewerRemoteHolder(j.pod.FencingToken(j.lock.Metadata.Name)):
		return cannot("another pod has taken the lock, and its sidecar has not reported since", logs)
	case report.Status == cluster.True && j.now.Sub(report.LastTransitionTime) < timeToShow:
		return j.holds(report.LastTransitionTime)
	case report.Status == cluster.True:
		why := with("by its own report, which the lock's status does not show", report.Message)
		if j.lock.IsSharded() {
			why = "shards " + why
		}
		return Verdict{State: Holds, Why: why, NeedsPerson: true, Next: "kubectl holdfast check -n " + j.pod.Metadata.Namespace}
	case j.pod.LacksCPU(j.lock.Metadata.Name):
		return j.unlessStuck(cannot(noCPU, logs))
	case j.lock.IsSharded() && (report.Reason == cluster.Campaigning || report.Reason == cluster.NotHeld && cause != cluster.Stopping):
		return j.withoutShard(report)
	case (j.lock.Spec.Suspend || len(j.lock.RemoteClustersPausing()) > 0) && (report.Reason == cluster.Suspended || report.Reason == cluster.Campaigning):
		// An older sidecar campaigns during a pause, and the nodes refuse it.
		return j.unlessStuck(Verdict{State: Paused, Why: "the lock is paused"})
	case report.Reason == cluster.Suspended && j.lock.IsRemoteStateUnknown():
		return Verdict{State: Paused, Why: "another cluster may pause the lock"}
	case report.Reason == cluster.Suspended:
		return Verdict{State: Paused, Why: "its sidecar has not seen the end of the pause yet", Next: logs}
	case j.pod.LacksWorker(j.lock.Metadata.Name):
		return j.unlessStuck(cannot(noWorker, j.kubectl("logs "+j.pod.Metadata.Name)))
	case report.Reason == cluster.Campaigning && j.pod.StartsWhenHeld() && !j.pod.ApplicationHasStarted():
		return j.unlessStuck(Verdict{State: Waits, Why: "its containers start when it holds the lock", CanTakeOver: true})
	case report.Reason == cluster.Campaigning:
		return j.unlessStuck(j.withCaveat(Verdict{State: Ready, Why: "can take over", CanTakeOver: true}))
	case report.Reason == cluster.NoQuorum:
		return j.notYet(report.Message, logs)
	case cause == cluster.Stopping:
		return Verdict{State: Ended, Why: "its sidecar stops"}
	case cause == cluster.AwaitingEarlierLock:
		return Verdict{State: Waits, Why: "it waits for an earlier lock of its list"}
	case cause == cluster.Unhealthy:
		return j.unhealthy()
	}
	return j.notYet(with(string(report.Reason), text), logs)
}

func (j judged) holds(since time.Time) Verdict {
	held := Verdict{State: Holds, Why: "for " + Ago(since, j.now)}
	if j.lock.IsSharded() {
		held.Why = Shards(j.lock.ShardsOf(j.pod.Metadata.Name))
	}
	fault, next := j.stuck()
	if fault == "" && j.pod.LacksCPU(j.lock.Metadata.Name) {
		fault, next = noCPU, j.logs(cluster.SidecarName)
	}
	lacksWorker := j.pod.LacksWorker(j.lock.Metadata.Name)
	if fault == "" && lacksWorker {
		fault, next = noWorker+", and no other pod takes over; read its log, then delete the pod", j.kubectl("logs "+j.pod.Metadata.Name)
	}
	reported := j.lock.FaultOfHolder(j.pod.Metadata.Name)
	if fault == "" && reported != "" {
		fault, next = reported, j.describe()
	}
	// The time of a deletion is the end of the grace period.
	switch end := j.pod.Metadata.DeletionTimestamp; {
	case j.pod.IsOnUnreachableNode():
		fault, next = j.lostMachine()
	case end != nil && j.now.Sub(*end) >= timeToStart:
		fault, next = "the pod should have ended "+Ago(*end, j.now)+" ago", j.describe()
	case end != nil && !lacksWorker && reported == "":
		return Verdict{State: Holds, Why: held.Why + ", until the deleted pod has ended"}
	}
	if fault == "" {
		return j.withCaveat(held)
	}
	return Verdict{State: Holds, Why: held.Why + ", but " + fault, Next: next, NeedsPerson: true}
}

// withCaveat only repeats what the pod shows. The operator decides when that becomes a fault of the lock.
func (j judged) withCaveat(verdict Verdict) Verdict {
	switch name := j.lock.Metadata.Name; {
	case j.pod.IsFailing(name):
		verdict.Why += ", but it is failing: its containers do not run"
	case j.lock.ExpectsPolling() && j.pod.HasNeverPolled(name):
		verdict.Why += ", but it is idle: its application has never asked for the lock"
	// A Service of the user's may select the holder's label.
	case (j.lock.IsExposed() || verdict.State == Holds) && j.pod.Condition("ContainersReady").Status == cluster.False:
		verdict.Why += ", but its containers are not ready"
	case j.lock.IsExposed() && verdict.State == Holds && j.pod.Condition("Ready").Status == cluster.False:
		verdict.Why += ", but it is not Ready"
	case j.lock.Condition("Degraded").Reason == cluster.ReadinessGateMissing && !j.pod.HasReadinessGate(name):
		verdict.Why += ", but it lacks the readiness gate"
	default:
		return verdict
	}
	verdict.HasCaveat = true
	return verdict
}

func (j judged) unhealthy() Verdict {
	if fault, next := j.stuck(); fault != "" {
		return cannot(fault, next)
	}
	if health := j.lock.Spec.AppHealth; health != nil {
		return j.notYet(fmt.Sprintf("its application does not answer GET :%d%s", health.HTTPGet.Port, health.HTTPGet.Path),
			j.kubectl("logs "+j.pod.Metadata.Name))
	}
	return j.notYet("its application does not run", j.describe())
}

// unlessStuck knows that a failing pod still campaigns. It would do no work with the lock.
func (j judged) unlessStuck(verdict Verdict) Verdict {
	if fault, next := j.stuck(); fault != "" {
		return cannot(fault, next)
	}
	return verdict
}

// stuck describes the first container of the application that fails. It is empty if none does.
func (j judged) stuck() (fault, next string) {
	for _, container := range slices.Concat(j.pod.Status.InitContainerStatuses, j.pod.Status.ContainerStatuses) {
		switch ended := container.State.Terminated; {
		case container.Name == cluster.SidecarName, container.State.IsBlockedBySidecar():
		case container.State.CannotStart():
			return j.failure(container, "its container "+container.Name)
		case ended != nil && ended.ExitCode != 0:
			return fmt.Sprintf("its container %s has ended with code %d", container.Name, ended.ExitCode), j.logs(container.Name)
		}
	}
	return "", ""
}

// failure describes a container that cannot start.
func (j judged) failure(container cluster.ContainerStatus, subject string) (fault, next string) {
	switch container.State.Waiting.Reason {
	case cluster.ErrImagePull, cluster.ImagePullBackOff, cluster.ErrImageNeverPull, cluster.InvalidImageName:
		return "the image " + container.Image + " cannot be pulled", j.describe()
	case cluster.CrashLoopBackOff:
		if last := container.LastState.Terminated; container.Name == cluster.SidecarName && last != nil && last.ExitCode == portInUse {
			return "a port of its sidecar is in use", j.logs(container.Name) + " --previous"
		}
		return subject + " keeps ending", j.logs(container.Name) + " --previous"
	}
	return subject + " cannot start: " + container.State.String(), j.describe()
}

func (j judged) lostMachine() (fault, next string) {
	return "its Kubernetes node " + j.pod.Spec.NodeName + " does not answer", "kubectl describe node " + j.pod.Spec.NodeName
}

// notYet is a fault only in a pod that has had the time to start.
func (j judged) notYet(why, next string) Verdict {
	if j.now.Sub(j.pod.Metadata.CreationTimestamp) < timeToStart {
		return Verdict{State: Starts, Why: why}
	}
	return cannot(why, next)
}

func cannot(why, next string) Verdict {
	return Verdict{State: Cannot, Why: why, Next: next, NeedsPerson: true}
}

func (j judged) conditionType() string { return "holdfast.dev/" + j.lock.Metadata.Name }

func (j judged) describe() string { return j.kubectl("describe pod " + j.pod.Metadata.Name) }

func (j judged) logs(container string) string {
	return j.kubectl("logs " + j.pod.Metadata.Name + " -c " + container)
}

func (j judged) kubectl(arguments string) string {
	return "kubectl -n " + j.pod.Metadata.Namespace + " " + arguments
}
