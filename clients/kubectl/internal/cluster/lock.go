package cluster

import (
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
		// Shards is the number in force.
		Shards int
		// Cluster is the name of this cluster, if clusters share the lock.
		Cluster  string
		Clusters []ClusterStatus
		HandOver struct{ Request string }
		// DegradedPods are those that the condition Degraded is about.
		DegradedPods []string
	}
}

// Service leads to the holders of a lock.
type Service struct{ Ports []ServicePort }

// ServicePort has a zero TargetPort if that is the same as Port.
type ServicePort struct {
	Name       string
	Port       int
	TargetPort intstr.IntOrString
}

// Term is the time in which a pod holds a lock with one token.
type Term struct {
	// Pod is pod.cluster for a pod of another cluster.
	Pod string `json:"pod"`
	// Cluster is empty unless clusters share the lock.
	Cluster string `json:"cluster,omitempty"`
	// Slot is nil if the lock has one holder. In mode Shards, it is the shard.
	Slot         *int      `json:"slot,omitempty"`
	FencingToken int64     `json:"fencingToken"`
	Since        time.Time `json:"since"`
	// Until is nil while the pod holds the lock.
	Until *time.Time `json:"until,omitempty"`
	// Ended is a word such as HandedOver. Later operators may know more words.
	Ended   TermEndReason `json:"ended,omitempty"`
	Message string        `json:"message,omitempty"`
}

// SlotNumber is 0 if the lock has one holder.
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

// Condition is empty if the lock has none of this type.
func (l Lock) Condition(conditionType string) Condition {
	return findCondition(l.Status.Conditions, conditionType)
}

// Holders returns the present turns in all clusters, by slot. The oldest operator writes only status.holder.
func (l Lock) Holders() []Term {
	if term, isRemote := l.RemoteHolder(); isRemote {
		return []Term{term}
	}
	if len(l.Status.Holders) == 0 && l.Status.Holder != nil {
		return []Term{*l.Status.Holder}
	}
	return l.Status.Holders
}

// TermOf returns the present turn of a pod of this cluster, if the status names it as a holder.
func (l Lock) TermOf(pod string) (Term, bool) {
	_, isRemote := l.RemoteHolder()
	for _, term := range l.Holders() {
		if term.Pod == pod && !isRemote {
			return term, true
		}
	}
	return Term{}, false
}

// IsPaused reports whether the operator has proved, for the present spec, that no pod holds the lock or can take it.
func (l Lock) IsPaused() bool {
	suspended := l.Condition("Suspended")
	return l.Spec.Suspend && suspended.Status == True && suspended.ObservedGeneration >= l.Metadata.Generation
}

// holderFaultReasons are the reasons of the condition Degraded that are about one holder.
var holderFaultReasons = []Reason{HolderNotRunning, HolderWithoutWorker, HolderNotReady, HolderIdle, TargetPortMissing}

// RedisContradictsPod reports whether the operator has found that Redis contradicts this pod's last report.
func (l Lock) RedisContradictsPod(pod string) bool {
	return l.Condition("Degraded").Reason == PodNotReporting && slices.Contains(l.degradedPods(), pod)
}

// FaultOfHolder returns what the condition Degraded says about this holder, or "".
func (l Lock) FaultOfHolder(pod string) string {
	degraded := l.Condition("Degraded")
	if !slices.Contains(holderFaultReasons, degraded.Reason) || !slices.Contains(l.degradedPods(), pod) {
		return ""
	}
	// The caller's own sentence already says that the pod holds the lock.
	return strings.TrimPrefix(degraded.Message, "pod "+pod+holderFaultInfix)
}

const holderFaultInfix = " holds the lock, but "

// degradedPods falls back on the message, because operators up to 0.0.6 do not write the field, and their definition of
// the resource prunes it. A message names one holder, or the first few pods, as in "...: a, b and 3 more; ...".
func (l Lock) degradedPods() []string {
	if len(l.Status.DegradedPods) > 0 {
		return l.Status.DegradedPods
	}
	message := l.Condition("Degraded").Message
	if subject, _, isAboutHolder := strings.Cut(message, holderFaultInfix); isAboutHolder {
		return []string{strings.TrimPrefix(subject, "pod ")}
	}
	_, names, _ := strings.Cut(message, ": ")
	names, _, _ = strings.Cut(names, ";")
	names, _, _ = strings.Cut(names, " and ")
	return strings.Split(names, ", ")
}

// ExpectsPolling reports whether a pod counts as idle until its application asks for the lock.
func (l Lock) ExpectsPolling() bool {
	return !l.IsExposed() && !l.Spec.KeepIdleHolder
}

// IsMutex reports whether applications acquire keys of the lock.
func (l Lock) IsMutex() bool {
	return l.Spec.Mode == "Mutex"
}

// LeaseDuration is 0 if the lock has no duration that can be read. The API server fills in the default.
func (l Lock) LeaseDuration() time.Duration {
	lease, _ := time.ParseDuration(l.Spec.LeaseDuration)
	return lease
}

// IsExposed reports whether clients reach the holder through a Service, and so only while it is Ready.
func (l Lock) IsExposed() bool {
	return l.Spec.Exposure.Service != nil || l.Spec.Exposure.ReadinessGate == "Holder"
}
