// Package cluster reads and changes the pods and locks of a cluster. It knows the names that compatibility/FORMATS.md
// lists, and ignores all other fields.
package cluster

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The names on which the webhook, the sidecar and the plugin agree.
const (
	Sidecar         = "holdfast"
	InjectLabel     = "holdfast.dev/inject"
	LocksAnnotation = "holdfast.dev/locks"
	HealthPort      = 4041
	// waitContainer is the init container that exits when a WhenHeld pod holds its locks.
	waitContainer = "holdfast-wait"
	// ClusterNodeSet is the node set of locks that name none. It is in the operator's namespace.
	ClusterNodeSet = "cluster"
)

// Metadata is that of any object.
type Metadata struct {
	Name, Namespace, UID, ResourceVersion string
	Labels, Annotations                   map[string]string
	Generation                            int64
	CreationTimestamp                     time.Time
	DeletionTimestamp                     *time.Time
	OwnerReferences                       []Owner
	ManagedFields                         []ManagedFields
}

// Owner refers to the object that created another.
type Owner struct {
	Kind, Name string
	Controller bool
}

// Pod has the fields of a pod that the plugin reads. It only copies those that are raw.
type Pod struct {
	Metadata Metadata
	Spec     struct {
		NodeName, ServiceAccountName                   string
		InitContainers, Containers                     []Container
		ReadinessGates                                 []struct{ ConditionType string }
		ImagePullSecrets, Tolerations, SecurityContext json.RawMessage
		RuntimeClassName                               *string
	}
	Status struct {
		Phase                                    Phase
		Message                                  string
		Conditions                               []Condition
		InitContainerStatuses, ContainerStatuses []ContainerStatus
	}
}

// Container is a container in a pod's spec.
type Container struct {
	Name, Image, ImagePullPolicy string
	Env                          []Variable
	Resources, SecurityContext   json.RawMessage
	Ports                        []ContainerPort
	ReadinessProbe               *Probe
}

// Variable is a variable of a container's environment.
type Variable struct{ Name, Value string }

// Condition is a condition of a pod, a lock or a node set.
type Condition struct {
	Type, Message      string
	Status             Status
	Reason             Reason
	ObservedGeneration int64
	LastTransitionTime time.Time
}

// ContainerStatus is what the kubelet reports about a container.
type ContainerStatus struct {
	Name, Image, ContainerID string
	// Started is whether the startup probe has passed. From Kubernetes 1.35 on, a new container may show the value of the
	// last one for a second, and a restarted kubelet may set it without a probe.
	Started          bool
	RestartCount     int
	State, LastState State
}

// State has at most one field that is not nil.
type State struct {
	Waiting    *Waiting
	Running    *Running
	Terminated *Terminated
}

// Waiting says why a container does not run.
type Waiting struct {
	Reason  Reason
	Message string
}

// Running has the start of a container, by the clock of its machine.
type Running struct{ StartedAt time.Time }

// Terminated says how a container has ended.
type Terminated struct {
	ExitCode   int
	FinishedAt time.Time
	Message    string
}

// String describes the state for a person.
func (s State) String() string {
	switch {
	case s.Running != nil:
		return "running"
	case s.Terminated != nil:
		return strings.TrimSpace("exit code " + strconv.Itoa(s.Terminated.ExitCode) + " " + s.Terminated.Message)
	case s.Waiting != nil:
		return strings.TrimSuffix(string(s.Waiting.Reason)+": "+s.Waiting.Message, ": ")
	}
	return "not created yet"
}

// CannotStart reports whether the kubelet has tried to start the container, and failed.
func (s State) CannotStart() bool {
	return s.Waiting != nil && !slices.Contains([]Reason{"", ContainerCreating, PodInitializing}, s.Waiting.Reason)
}

// IsBlockedBySidecar reports whether the container lacks only the pod's locks. The kubelet names the empty variable.
func (s State) IsBlockedBySidecar() bool {
	return s.Waiting != nil && strings.Contains(s.Waiting.Message, "HOLDFAST_MAY_START")
}

// String returns namespace/name.
func (p Pod) String() string {
	return p.Metadata.Namespace + "/" + p.Metadata.Name
}

func (p Pod) sidecarIndex() int {
	return slices.IndexFunc(p.Spec.InitContainers, func(c Container) bool { return c.Name == Sidecar })
}

// HasSidecar reports whether the webhook has injected the pod.
func (p Pod) HasSidecar() bool {
	return p.sidecarIndex() >= 0
}

// Sidecar returns the sidecar as the pod's spec wants it. The pod must have one.
func (p Pod) Sidecar() Container {
	return p.Spec.InitContainers[p.sidecarIndex()]
}

// SidecarStatus is empty until the kubelet has reported the pod.
func (p Pod) SidecarStatus() ContainerStatus {
	for _, status := range p.Status.InitContainerStatuses {
		if status.Name == Sidecar {
			return status
		}
	}
	return ContainerStatus{}
}

// SidecarRuns is also true before the startup probe has passed.
func (p Pod) SidecarRuns() bool {
	return p.SidecarStatus().State.Running != nil
}

// SidecarVariable returns a variable of the sidecar, or "".
func (p Pod) SidecarVariable(name string) string {
	for _, variable := range p.Sidecar().Env {
		if variable.Name == name {
			return variable.Value
		}
	}
	return ""
}

// StartsWhenHeld reports whether the application relies on the pod's locks without asking for them.
func (p Pod) StartsWhenHeld() bool {
	return p.SidecarVariable("HOLDFAST_START") == "WhenHeld"
}

// ApplicationHasStarted reports whether the kubelet has created a container other than Holdfast's.
func (p Pod) ApplicationHasStarted() bool {
	return slices.ContainsFunc(
		slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses),
		func(status ContainerStatus) bool {
			return status.Name != Sidecar && status.Name != waitContainer && status.ContainerID != ""
		})
}

// HasWaitContainer reports whether more than a startup probe keeps a WhenHeld pod from starting.
func (p Pod) HasWaitContainer() bool {
	return slices.ContainsFunc(p.Spec.InitContainers, func(c Container) bool { return c.Name == waitContainer })
}

// IsOver reports whether the pod ends or has ended.
func (p Pod) IsOver() bool {
	return p.Metadata.DeletionTimestamp != nil || p.Status.Phase == PodSucceeded || p.Status.Phase == PodFailed
}

// Locks returns the names of the pod's locks.
func (p Pod) Locks() []string {
	return strings.Fields(strings.ReplaceAll(p.Metadata.Annotations[LocksAnnotation], ",", " "))
}

// Workload returns what creates the pod. For a pod without a controller, that is the pod.
func (p Pod) Workload() Owner {
	for _, owner := range p.Metadata.OwnerReferences {
		if !owner.Controller {
			continue
		}
		deployment, hasHash := strings.CutSuffix(owner.Name, "-"+p.Metadata.Labels["pod-template-hash"])
		if owner.Kind == "ReplicaSet" && hasHash {
			return Owner{Kind: "Deployment", Name: deployment, Controller: true}
		}
		return owner
	}
	return Owner{Kind: "Pod", Name: p.Metadata.Name}
}

// Condition is empty if the pod has none of this type.
func (p Pod) Condition(kind string) Condition {
	return find(p.Status.Conditions, kind)
}

func find(conditions []Condition, kind string) Condition {
	for _, condition := range conditions {
		if condition.Type == kind {
			return condition
		}
	}
	return Condition{}
}

// Is reports whether a condition such as Ready is true.
func (p Pod) Is(kind string) bool {
	return p.Condition(kind).Status == True
}

// HasGate reports whether the pod is Ready only while it holds this lock.
func (p Pod) HasGate(lock string) bool {
	return slices.Contains(p.Spec.ReadinessGates, struct{ ConditionType string }{"holdfast.dev/" + lock})
}

// Report returns what the running sidecar says about a Leader lock. It is empty if only an earlier sidecar of the pod
// has said something. Both times come from the clock of the pod's machine.
func (p Pod) Report(lock string) Condition {
	condition, running := p.Condition("holdfast.dev/"+lock), p.SidecarStatus().State.Running
	if running == nil || condition.LastTransitionTime.Before(running.StartedAt) {
		return Condition{}
	}
	return condition
}

// Campaigns reports whether the pod waits for a Leader lock, and would take it.
func (p Pod) Campaigns(lock string) bool {
	return p.Report(lock).Reason == Campaigning
}

// TakesPart reports whether the pod holds a lock or shards of it, or waits for that.
func (p Pod) TakesPart(lock string) bool {
	return p.Campaigns(lock) || p.Report(lock).Status == True
}

// HasLostItsMachine recognizes the node controller's mark. A kubelet always gives a reason.
func (p Pod) HasLostItsMachine() bool {
	ready := p.Condition("Ready")
	return ready.Status == False && ready.Reason == "" && p.Is("ContainersReady")
}
