package rules

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// PodState is a pod's state with respect to one lock.
type PodState string

// The states, in the order in which lists show them.
const (
	PodHolding PodState = "holds"
	// PodStandby means that the pod can take the lock over, acquire keys, or take shards.
	PodStandby PodState = "ready"
	// PodWaiting means that the pod is waiting for a normal reason. Either its containers start only once it holds this
	// lock, or it must first acquire another of its locks, or the lock is switching to new Redis nodes.
	PodWaiting PodState = "waits"
	PodPaused  PodState = "paused"
	// PodStarting means that the pod is not ready yet, but is new enough for that to be normal.
	PodStarting PodState = "starts"
	// PodBroken means that a fault keeps the pod from acquiring or using the lock.
	PodBroken PodState = "cannot"
	// PodDisabled means that the pod deliberately takes no locks.
	PodDisabled PodState = "off"
	PodEnded    PodState = "ended"
)

var podStateOrder = []PodState{PodHolding, PodStandby, PodWaiting, PodPaused, PodStarting, PodBroken, PodDisabled, PodEnded}

const (
	// startupGracePeriod is how long a new pod, sidecar or lock may be unready before that counts as a fault.
	startupGracePeriod = time.Minute
	// firstReportGracePeriod is how long a running sidecar may take to write its first pod condition. It usually takes
	// two seconds.
	firstReportGracePeriod = 20 * time.Second
	// statusUpdateGracePeriod is how long the operator may take to show a new holder in the lock's status.
	statusUpdateGracePeriod = 10 * time.Second
	// probeFailureLifetime is how long a failed liveness probe counts. A frozen sidecar fails one every 30 s.
	probeFailureLifetime = 45 * time.Second
	// exitCodePortInUse is the sidecar's exit code if one of its ports is already in use.
	exitCodePortInUse = 3
)

const noWorkerMessage = "all its workers have ended or are silent"

// PodVerdict is the diagnosis of one pod for one lock: its state, and the reason.
type PodVerdict struct {
	Pod   string   `json:"pod"`
	State PodState `json:"state"`
	Why   string   `json:"why"`
	// NextStep is a suggested command to run next, or "".
	NextStep string `json:"next,omitempty"`
	// NeedsAttention is whether the pod has a fault that needs the user's attention.
	NeedsAttention bool `json:"needsPerson,omitempty"`
	// HasCaveat is whether Why names something that is not a fault, but keeps the pod from working normally.
	HasCaveat bool `json:"hasCaveat,omitempty"`
	// CanTakeOver is whether a hand-over to this pod would work.
	CanTakeOver bool `json:"canTakeOver,omitempty"`
	// Shards are the shards that the pod owns according to the lock's status.
	Shards []int `json:"shards,omitempty"`
	// Rank is the pod's PreferenceRank, or nil if the lock has no spec.prefer.
	Rank *int `json:"rank,omitempty"`
}

// podDiagnoser has the inputs that the rules of DiagnosePod share.
type podDiagnoser struct {
	lock cluster.Lock
	pod  cluster.Pod
	now  time.Time
}

// DiagnosePod explains why a pod does or does not hold one of its locks.
func DiagnosePod(lock cluster.Lock, pod cluster.Pod, now time.Time) PodVerdict {
	verdict := podDiagnoser{lock, pod, now}.diagnose()
	verdict.Pod = pod.Metadata.Name
	if lock.IsSharded() {
		verdict.Shards = lock.ShardsOf(verdict.Pod)
	}
	if len(lock.Spec.Prefer) > 0 {
		rank := PreferenceRank(lock, pod)
		verdict.Rank = &rank
	}
	return verdict
}

func (d podDiagnoser) diagnose() PodVerdict {
	pod := d.pod
	if pod.IsFinished() {
		return PodVerdict{State: PodEnded, Why: "the pod has ended"}
	}
	// Check for a holder first, because a sidecar may acquire a lock before the kubelet reports it as running.
	if term, isShown := d.lock.TermOf(pod.Metadata.Name); isShown && pod.IsConditionTrue(d.conditionType()) {
		return d.diagnoseHolder(term.Since)
	}
	if pod.Metadata.DeletionTimestamp != nil {
		return PodVerdict{State: PodEnded, Why: "the pod is being deleted"}
	}
	if verdict, isNotInjected := d.diagnoseMissingInjection(); isNotInjected {
		return verdict
	}
	switch sidecar := pod.SidecarStatus().State; {
	case pod.Spec.NodeName == "":
		return d.startingOrBroken(appendDetail("the pod has no Kubernetes node", pod.Condition("PodScheduled").Message), d.describePodCommand())
	case d.pod.IsOnUnreachableNode():
		return brokenVerdict(d.describeUnreachableNode())
	case cluster.CannotStart(sidecar):
		return brokenVerdict(d.describeStartFailure(pod.SidecarStatus(), "its sidecar"))
	case sidecar.Terminated != nil:
		return brokenVerdict(fmt.Sprintf("its sidecar has ended with code %d", sidecar.Terminated.ExitCode), d.logsCommand(cluster.SidecarName))
	case sidecar.Running == nil:
		return d.startingOrBroken("its sidecar has not started", d.describePodCommand())
	case pod.SidecarProbeFailedAt.After(sidecar.Running.StartedAt.Time) && d.now.Sub(pod.SidecarProbeFailedAt) < probeFailureLifetime:
		return brokenVerdict("its sidecar has just failed a liveness probe", d.describePodCommand())
	case d.lock.IsMutex() && d.lock.Condition("Ready").Reason == cluster.NodeSetReplaced:
		return d.markBrokenIfAppContainerFails(PodVerdict{State: PodWaiting, Why: "the lock's Redis nodes were replaced, so it may get no keys"})
	case d.lock.IsMutex() && pod.LockCondition(d.lock.Metadata.Name).Reason == cluster.KeyStuck:
		return d.markBrokenIfAppContainerFails(PodVerdict{State: PodStandby, Why: pod.LockCondition(d.lock.Metadata.Name).DisplayMessage(), HasCaveat: true})
	case d.lock.IsMutex():
		return d.markBrokenIfAppContainerFails(PodVerdict{State: PodStandby, Why: "acquires keys on demand"})
	}
	return d.diagnoseFromCondition()
}

// diagnoseMissingInjection returns a verdict and true if the pod lacks the inject label or the sidecar.
func (d podDiagnoser) diagnoseMissingInjection() (PodVerdict, bool) {
	label := d.pod.Metadata.Labels[cluster.InjectLabel]
	switch hasSidecar := d.pod.HasSidecar(); {
	case label == "true" && hasSidecar:
		return PodVerdict{}, false
	case label == "true":
		return brokenVerdict("the pod has no sidecar, because the webhook did not add one", d.kubectlCommand("delete pod "+d.pod.Metadata.Name)), true
	case hasSidecar && d.pod.LockCondition(d.lock.Metadata.Name).Type != "":
		// The inject label was removed from a running pod. Its sidecar reads the label only at startup, so it keeps
		// competing for the lock.
		return brokenVerdict("the pod has lost its label, so the operator does not see whether it holds the lock",
			d.kubectlCommand("label --overwrite pod "+d.pod.Metadata.Name+" "+cluster.InjectLabel+"=true")), true
	case hasSidecar:
		return PodVerdict{State: PodDisabled, Why: "it takes no lock, because it is a copy without the label holdfast.dev/inject"}, true
	case label == "false":
		return PodVerdict{State: PodDisabled, Why: "it takes no lock, because its label holdfast.dev/inject is false"}, true
	}
	return brokenVerdict(`the pod has no sidecar, because its template lacks the label holdfast.dev/inject: "true"`, ""), true
}

// diagnoseFromCondition diagnoses a pod with a running sidecar from the pod condition that the sidecar writes.
func (d podDiagnoser) diagnoseFromCondition() PodVerdict {
	report, logs := d.pod.LockCondition(d.lock.Metadata.Name), d.logsCommand(cluster.SidecarName)
	cause, text := report.NotHeldCause()
	switch {
	case d.lock.RedisContradictsSidecarReport(d.pod.Metadata.Name):
		// Do not suggest deleting the pod: the lock's Service may route to it, so that could stop the traffic.
		return brokenVerdict("Redis contradicts its last report, and it may hold the lock; check whether it reaches the API server before you restart it", logs)
	case report.Type == "" && d.now.Sub(d.pod.SidecarStatus().State.Running.StartedAt.Time) < firstReportGracePeriod:
		return PodVerdict{State: PodStarting, Why: "its sidecar has not reported yet"}
	case report.Type == "":
		return brokenVerdict("its sidecar does not report, and may not reach the API server; if it lacks CPU, "+d.sidecarCPUAdvice(), logs)
	case report.Reason == cluster.Superseded || d.lock.HasNewerRemoteHolder(d.pod.FencingToken(d.lock.Metadata.Name)):
		return brokenVerdict("another pod has taken the lock, and its sidecar has not reported since", logs)
	case report.Status == cluster.True && d.now.Sub(report.LastTransitionTime) < statusUpdateGracePeriod:
		return d.diagnoseHolder(report.LastTransitionTime)
	case report.Status == cluster.True:
		why := appendDetail("by its own report, which the lock's status does not show", report.DisplayMessage())
		if d.lock.IsSharded() {
			why = "shards " + why
		}
		return PodVerdict{State: PodHolding, Why: why, NeedsAttention: true, NextStep: "kubectl holdfast check -n " + d.pod.Metadata.Namespace}
	case d.pod.SidecarLacksCPU(d.lock.Metadata.Name):
		return d.markBrokenIfAppContainerFails(brokenVerdict("its sidecar lacks CPU; "+d.sidecarCPUAdvice(), logs))
	case d.lock.IsSharded() && (report.Reason == cluster.Campaigning || report.Reason == cluster.NotHeld && cause != cluster.NotHeldStopping):
		return d.diagnoseWithoutShard(report)
	case (d.lock.Spec.Suspend || len(d.lock.RemoteClustersPausing()) > 0) && (report.Reason == cluster.Suspended || report.Reason == cluster.Campaigning):
		// Campaigning also counts as paused here. A sidecar keeps trying to acquire the lock until it learns of the pause,
		// and the Redis nodes reject its attempts.
		return d.markBrokenIfAppContainerFails(PodVerdict{State: PodPaused, Why: "the lock is paused"})
	case report.Reason == cluster.Suspended && d.lock.Condition("Ready").Reason == cluster.ShardCountChanging:
		return PodVerdict{State: PodPaused, Why: "the number of shards changes"}
	case report.Reason == cluster.Suspended && d.lock.IsStateOfOtherClustersUnknown():
		return PodVerdict{State: PodPaused, Why: "another cluster may pause the lock"}
	case report.Reason == cluster.Suspended:
		return PodVerdict{State: PodPaused, Why: "its sidecar has not seen the end of the pause yet", NextStep: logs}
	case d.pod.LacksWorker(d.lock.Metadata.Name):
		return d.markBrokenIfAppContainerFails(brokenVerdict(noWorkerMessage, d.kubectlCommand("logs "+d.pod.Metadata.Name)))
	case report.Reason == cluster.Campaigning && d.pod.StartsOnlyWhenHoldingLocks() && !d.pod.ApplicationHasStarted():
		return d.markBrokenIfAppContainerFails(PodVerdict{State: PodWaiting, Why: "its containers start when it holds the lock", CanTakeOver: true})
	case report.Reason == cluster.Campaigning:
		return d.markBrokenIfAppContainerFails(d.withPodHealthWarning(PodVerdict{State: PodStandby, Why: "can take over", CanTakeOver: true}))
	case report.Reason == cluster.NoQuorum:
		return d.startingOrBroken(report.DisplayMessage(), logs)
	case cause == cluster.NotHeldStopping:
		return PodVerdict{State: PodEnded, Why: "its sidecar stops"}
	case cause == cluster.NotHeldAwaitingEarlierLock:
		return PodVerdict{State: PodWaiting, Why: "it waits for an earlier lock of its list"}
	case cause == cluster.NotHeldUnhealthy:
		return d.diagnoseUnhealthy()
	}
	return d.startingOrBroken(appendDetail(string(report.Reason), text), logs)
}

func (d podDiagnoser) diagnoseHolder(since time.Time) PodVerdict {
	held := PodVerdict{State: PodHolding, Why: "for " + FormatElapsed(since, d.now)}
	if d.lock.IsSharded() {
		held.Why = FormatShards(d.lock.ShardsOf(d.pod.Metadata.Name))
	}
	fault, next := d.findFailingContainer()
	if fault == "" && d.pod.SidecarLacksCPU(d.lock.Metadata.Name) {
		fault, next = "its sidecar lacks CPU; "+d.sidecarCPUAdvice(), d.logsCommand(cluster.SidecarName)
	}
	lacksWorker := d.pod.LacksWorker(d.lock.Metadata.Name)
	if fault == "" && lacksWorker {
		fault, next = noWorkerMessage+", and no other pod takes over; read its log, then delete the pod", d.kubectlCommand("logs "+d.pod.Metadata.Name)
	}
	reported := d.lock.DegradedMessageForHolder(d.pod.Metadata.Name)
	if fault == "" && reported != "" {
		fault, next = reported, d.describePodCommand()
	}
	// DeletionTimestamp is the end of the termination grace period, not its start.
	switch end := d.pod.Metadata.DeletionTimestamp; {
	case d.pod.IsOnUnreachableNode():
		fault, next = d.describeUnreachableNode()
	case end != nil && d.now.Sub(*end) >= startupGracePeriod:
		fault, next = "the pod should have ended "+FormatElapsed(*end, d.now)+" ago", d.describePodCommand()
	case end != nil && !lacksWorker && reported == "":
		return PodVerdict{State: PodHolding, Why: held.Why + ", until the deleted pod has ended"}
	}
	if fault == "" {
		return d.withPodHealthWarning(held)
	}
	return PodVerdict{State: PodHolding, Why: held.Why + ", but " + fault, NextStep: next, NeedsAttention: true}
}

// withPodHealthWarning adds a warning to the verdict if the pod's containers are not running or not ready, its
// application has never polled for the lock, or it lacks its readiness gate. The verdict does not become a fault,
// because the operator decides when such a state degrades the lock.
func (d podDiagnoser) withPodHealthWarning(verdict PodVerdict) PodVerdict {
	switch name := d.lock.Metadata.Name; {
	case d.pod.ReportsContainersNotRunning(name):
		verdict.Why += ", but it is failing: its containers do not run"
	case d.lock.ExpectsAppToPoll() && d.pod.HasNeverPolled(name):
		verdict.Why += ", but it is idle: its application has never asked for the lock"
	// A holder's readiness matters even if the lock has no Service or readiness gate, because the user's own Service
	// may select the holder label.
	case (d.lock.HasServiceOrReadinessGate() || verdict.State == PodHolding) && d.pod.Condition("ContainersReady").Status == cluster.False:
		verdict.Why += ", but its containers are not ready"
	case d.lock.HasServiceOrReadinessGate() && verdict.State == PodHolding && d.pod.Condition("Ready").Status == cluster.False:
		verdict.Why += ", but it is not Ready"
	case d.lock.Condition("Degraded").Reason == cluster.ReadinessGateMissing && !d.pod.HasReadinessGate(name):
		verdict.Why += ", but it lacks the readiness gate"
	default:
		return verdict
	}
	verdict.HasCaveat = true
	return verdict
}

func (d podDiagnoser) diagnoseUnhealthy() PodVerdict {
	if fault, next := d.findFailingContainer(); fault != "" {
		return brokenVerdict(fault, next)
	}
	if health := d.lock.Spec.AppHealth; health != nil {
		return d.startingOrBroken(fmt.Sprintf("its application does not answer GET :%d%s", health.HTTPGet.Port, health.HTTPGet.Path),
			d.kubectlCommand("logs "+d.pod.Metadata.Name))
	}
	return d.startingOrBroken("its application does not run", d.describePodCommand())
}

// markBrokenIfAppContainerFails returns the verdict, or a PodBroken verdict if an application container fails. Such a
// pod still campaigns, but would do no work with the lock.
func (d podDiagnoser) markBrokenIfAppContainerFails(verdict PodVerdict) PodVerdict {
	if fault, next := d.findFailingContainer(); fault != "" {
		return brokenVerdict(fault, next)
	}
	return verdict
}

// findFailingContainer describes the first failing application container, and suggests a command. Both results are ""
// if none fails.
func (d podDiagnoser) findFailingContainer() (fault, next string) {
	for _, container := range slices.Concat(d.pod.Status.InitContainerStatuses, d.pod.Status.ContainerStatuses) {
		switch ended := container.State.Terminated; {
		case container.Name == cluster.SidecarName, cluster.IsWaitingForLocks(container.State):
		case cluster.CannotStart(container.State):
			return d.describeStartFailure(container, "its container "+container.Name)
		case ended != nil && ended.ExitCode != 0:
			return fmt.Sprintf("its container %s has ended with code %d", container.Name, ended.ExitCode), d.logsCommand(container.Name)
		}
	}
	return "", ""
}

// describeStartFailure explains why a container cannot start, and suggests a command.
func (d podDiagnoser) describeStartFailure(container corev1.ContainerStatus, subject string) (fault, next string) {
	switch container.State.Waiting.Reason {
	case cluster.ErrImagePull, cluster.ImagePullBackOff, cluster.ErrImageNeverPull, cluster.InvalidImageName:
		return "the image " + container.Image + " cannot be pulled", d.describePodCommand()
	case cluster.CrashLoopBackOff:
		if last := container.LastTerminationState.Terminated; container.Name == cluster.SidecarName && last != nil && last.ExitCode == exitCodePortInUse {
			return "a port of its sidecar is in use", d.logsCommand(container.Name) + " --previous"
		}
		return subject + " keeps ending", d.logsCommand(container.Name) + " --previous"
	}
	return subject + " cannot start: " + cluster.DescribeState(container.State), d.describePodCommand()
}

// sidecarCPUAdvice says how to give the sidecar more CPU. The default request is at most 100m.
func (d podDiagnoser) sidecarCPUAdvice() string {
	if d.pod.SidecarCPURequestMillicores() >= 100 {
		return "raise any CPU limit, and check the load of its Kubernetes node"
	}
	return "set the annotation holdfast.dev/sidecar-cpu-request to 100m or more, and raise any CPU limit"
}

func (d podDiagnoser) describeUnreachableNode() (fault, next string) {
	return "its Kubernetes node " + d.pod.Spec.NodeName + " does not answer", "kubectl describe node " + d.pod.Spec.NodeName
}

// startingOrBroken returns a PodStarting verdict during the pod's startup grace period, and PodBroken after it.
func (d podDiagnoser) startingOrBroken(why, next string) PodVerdict {
	if d.now.Sub(d.pod.Metadata.CreationTimestamp) < startupGracePeriod {
		return PodVerdict{State: PodStarting, Why: why}
	}
	return brokenVerdict(why, next)
}

func brokenVerdict(why, next string) PodVerdict {
	return PodVerdict{State: PodBroken, Why: why, NextStep: next, NeedsAttention: true}
}

func (d podDiagnoser) conditionType() string { return "holdfast.dev/" + d.lock.Metadata.Name }

func (d podDiagnoser) describePodCommand() string {
	return d.kubectlCommand("describe pod " + d.pod.Metadata.Name)
}

func (d podDiagnoser) logsCommand(container string) string {
	return d.kubectlCommand("logs " + d.pod.Metadata.Name + " -c " + container)
}

func (d podDiagnoser) kubectlCommand(arguments string) string {
	return "kubectl -n " + d.pod.Metadata.Namespace + " " + arguments
}
