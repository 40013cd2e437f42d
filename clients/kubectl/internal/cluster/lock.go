package cluster

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
)

// Lock has the fields of a DistributedLock that the plugin reads.
type Lock struct {
	Metadata Metadata
	Spec     struct {
		Mode, LeaseDuration, LockDelay, NodeSet string
		MaxLeaseDuration                        string
		Holders, Shards                         int
		Prefer                                  []map[string]string
		Suspend, KeepIdleHolder                 bool
		AppHealth                               *struct {
			StartupTimeout string
			HTTPGet        struct {
				Path string
				Port int
			}
		}
		Exposure struct {
			ReadinessGate string
			Service       *Service
		}
	}
	Status struct {
		Conditions              []Condition
		Holder                  *Term
		Holders, History        []Term
		Candidates, Transitions int
		// Shards is the shard count currently in effect, which may differ from the spec's.
		Shards int
		// Cluster is the name of this cluster, if clusters share the lock.
		Cluster  string
		Clusters []ClusterStatus
		HandOver struct{ Request string }
		// DegradedPods names the pods that the Degraded condition is about.
		DegradedPods       []string
		Successors         []Successor
		ObservedGeneration int64
	}
}

// A Successor is the operator's opinion of a standby. The last release's operator publishes none.
type Successor struct {
	Pod string
	// Place is 1 for the best pods, and the same for equally good ones.
	Place int
	// MovesTo is the pod to which the operator would move the lock on, and Cause is why.
	MovesTo string
	Cause   HandOverCause
}

// HandOverCause is the name of a constant of the operator's Java enum HandoverCause.
type HandOverCause string

const (
	CauseUnready    HandOverCause = "UNREADY"
	CauseCordon     HandOverCause = "CORDON"
	CauseRollout    HandOverCause = "ROLLOUT"
	CausePreference HandOverCause = "PREFERENCE"
)

// Successor returns the pod's entry in status.successors, or an empty one if that status is about an earlier spec. A
// pod without a place comes last.
func (l Lock) Successor(pod string) (entry Successor) {
	i := slices.IndexFunc(l.Status.Successors, func(s Successor) bool { return s.Pod == pod })
	if i >= 0 && l.Status.ObservedGeneration >= l.Metadata.Generation {
		entry = l.Status.Successors[i]
	}
	entry.Place = cmp.Or(entry.Place, math.MaxInt)
	return entry
}

// Service is the spec of the Kubernetes Service that routes traffic to a lock's holders.
type Service struct{ Ports []ServicePort }

// ServicePort is a port of a lock's Service. A zero TargetPort defaults to Port.
type ServicePort struct {
	Name       string
	Port       int
	TargetPort intstr.IntOrString
}

// A Term is the period in which one pod holds a lock with one fencing token.
type Term struct {
	// Pod is the holder's name, in the form "pod.cluster" for a pod of another cluster.
	Pod string `json:"pod"`
	// Cluster is the holder's cluster. It is empty unless several clusters share the lock.
	Cluster string `json:"cluster,omitempty"`
	// Slot is the slot or shard number. It is nil if the lock allows only one holder.
	Slot         *int      `json:"slot,omitempty"`
	FencingToken int64     `json:"fencingToken"`
	Since        time.Time `json:"since"`
	// Until is the end of the term, or nil while the pod still holds the lock.
	Until *time.Time `json:"until,omitempty"`
	// EndReason is why the term ended, such as HandedOver. Newer operators may write other values.
	EndReason TermEndReason `json:"ended,omitempty"`
	Message   string        `json:"message,omitempty"`
}

// SlotNumber returns the slot or shard number, or 0 if the lock allows only one holder.
func (t Term) SlotNumber() int {
	if t.Slot == nil {
		return 0
	}
	return *t.Slot
}

// String returns namespace/name.
func (l Lock) String() string {
	return l.Metadata.Namespace + "/" + l.Metadata.Name
}

// Condition returns the lock's condition of this type, or the zero value.
func (l Lock) Condition(conditionType string) Condition {
	return findCondition(l.Status.Conditions, conditionType)
}

// Holders returns the current terms in all clusters, ordered by slot. It falls back on status.holder, because a
// status of format 0 has only that field.
func (l Lock) Holders() []Term {
	if term, isRemote := l.RemoteHolder(); isRemote {
		return []Term{term}
	}
	if len(l.Status.Holders) == 0 && l.Status.Holder != nil {
		return []Term{*l.Status.Holder}
	}
	return l.Status.Holders
}

// TermOf returns the current term of a pod of this cluster, if the status lists the pod as a holder.
func (l Lock) TermOf(pod string) (Term, bool) {
	_, isRemote := l.RemoteHolder()
	for _, term := range l.Holders() {
		if term.Pod == pod && !isRemote {
			return term, true
		}
	}
	return Term{}, false
}

// IsPaused reports whether spec.suspend is set, and the operator has confirmed for the current generation that no pod
// holds the lock or can acquire it.
func (l Lock) IsPaused() bool {
	suspended := l.Condition("Suspended")
	return l.Spec.Suspend && suspended.Status == True && suspended.ObservedGeneration >= l.Metadata.Generation
}

// holderFaultReasons are the reasons of the Degraded condition that concern a single holder.
var holderFaultReasons = []Reason{HolderNotRunning, HolderNotRenewing, HolderWithoutWorker, HolderNotReady, HolderIdle, TargetPortMissing}

// RedisContradictsSidecarReport reports whether the operator has found that the lock's state in Redis contradicts what
// this pod's sidecar last reported.
func (l Lock) RedisContradictsSidecarReport(pod string) bool {
	return l.Condition("Degraded").Reason == PodNotReporting && slices.Contains(l.Status.DegradedPods, pod)
}

// DegradedMessageForHolder returns what the Degraded condition says is wrong with this holder, or "".
func (l Lock) DegradedMessageForHolder(pod string) string {
	degraded := l.Condition("Degraded")
	if !slices.Contains(holderFaultReasons, degraded.Reason) || !slices.Contains(l.Status.DegradedPods, pod) {
		return ""
	}
	// Drop the start of the message, because the caller's sentence already says that the pod holds the lock.
	return strings.TrimPrefix(degraded.Message, "pod "+pod+holderFaultMessageSeparator)
}

// holderFaultMessageSeparator separates the pod's name from the fault in a message of the Degraded condition.
const holderFaultMessageSeparator = " holds the lock, but "

// ExpectsAppToPoll reports whether an application must poll its sidecar to use this lock. If so, a pod whose
// application has never polled counts as idle. It returns false if the application can work without polling: when a
// Service or a readiness gate routes traffic to the holder, or when spec.keepIdleHolder is set.
func (l Lock) ExpectsAppToPoll() bool {
	return !l.HasServiceOrReadinessGate() && !l.Spec.KeepIdleHolder
}

// IsMutex reports whether the lock has mode Mutex, in which applications acquire individual keys.
func (l Lock) IsMutex() bool {
	return l.Spec.Mode == "Mutex"
}

// LeaseDuration returns spec.leaseDuration, or 0 if it cannot be parsed. The API server fills in the default.
func (l Lock) LeaseDuration() time.Duration {
	lease, _ := time.ParseDuration(l.Spec.LeaseDuration)
	return lease
}

// HasServiceOrReadinessGate reports whether spec.exposure routes traffic to the holder, with a Service or a readiness
// gate. Clients then reach the holder only while its pod is Ready.
func (l Lock) HasServiceOrReadinessGate() bool {
	return l.Spec.Exposure.Service != nil || l.Spec.Exposure.ReadinessGate == "Holder"
}
