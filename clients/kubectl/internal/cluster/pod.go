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
	SidecarName     = "holdfast"
	InjectLabel     = "holdfast.dev/inject"
	LocksAnnotation = "holdfast.dev/locks"
	HealthPort      = 4041
	// waitContainerName is the init container that exits when a WhenHeld pod holds its locks.
	waitContainerName = "holdfast-wait"
	// ClusterNodeSetName is the node set of locks that name none. It is in the operator's namespace.
	ClusterNodeSetName = "cluster"
)

// Metadata is that of any object.
type Metadata struct {
	Name, Namespace, UID, ResourceVersion string
	Labels, Annotations                   map[string]string
	Generation                            int64
	CreationTimestamp                     time.Time
	DeletionTimestamp                     *time.Time
	OwnerReferences                       []OwnerReference
	ManagedFields                         []ManagedFields
}

// OwnerReference refers to the object that created another.
type OwnerReference struct {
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
		Phase                                    PodPhase
		Message                                  string
		Conditions                               []Condition
		InitContainerStatuses, ContainerStatuses []ContainerStatus
	}
}

// Container is a container in a pod's spec.
type Container struct {
	Name, Image, ImagePullPolicy string
	Env                          []EnvVar
	Resources, SecurityContext   json.RawMessage
	Ports                        []ContainerPort
	ReadinessProbe               *Probe
}

// EnvVar is a variable of a container's environment.
type EnvVar struct{ Name, Value string }

// Condition is a condition of a pod, a lock or a node set.
type Condition struct {
	Type, Message      string
	Status             ConditionStatus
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
	State, LastState ContainerState
}

// ContainerState has at most one field that is not nil.
type ContainerState struct {
	Waiting    *ContainerWaiting
	Running    *ContainerRunning
	Terminated *ContainerTerminated
}

// ContainerWaiting says why a container does not run.
type ContainerWaiting struct {
	Reason  Reason
	Message string
}

// ContainerRunning has the start of a container, by the clock of its machine.
type ContainerRunning struct{ StartedAt time.Time }

// ContainerTerminated says how a container has ended.
type ContainerTerminated struct {
	ExitCode   int
	FinishedAt time.Time
	Message    string
}

// String describes the state for a person.
func (s ContainerState) String() string {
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
func (s ContainerState) CannotStart() bool {
	return s.Waiting != nil && !slices.Contains([]Reason{"", ContainerCreating, PodInitializing}, s.Waiting.Reason)
}

// IsBlockedBySidecar reports whether the container lacks only the pod's locks. The kubelet names the empty variable.
func (s ContainerState) IsBlockedBySidecar() bool {
	return s.Waiting != nil && strings.Contains(s.Waiting.Message, "HOLDFAST_MAY_START")
}

// String returns namespace/name.
func (p Pod) String() string {
	return p.Metadata.Namespace + "/" + p.Metadata.Name
}

func (p Pod) sidecarIndex() int {
	return slices.IndexFunc(p.Spec.InitContainers, func(c Container) bool { return c.Name == SidecarName })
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
		if status.Name == SidecarName {
			return status
		}
	}
	return ContainerStatus{}
}

// IsSidecarRunning is also true before the startup probe has passed.
func (p Pod) IsSidecarRunning() bool {
	return p.SidecarStatus().State.Running != nil
}

// SidecarEnv returns a variable of the sidecar, or "".
func (p Pod) SidecarEnv(name string) string {
	for _, variable := range p.Sidecar().Env {
		if variable.Name == name {
			return variable.Value
		}
	}
	return ""
}

// StartsWhenHeld reports whether the application relies on the pod's locks without asking for them.
func (p Pod) StartsWhenHeld() bool {
	return p.SidecarEnv("HOLDFAST_START") == "WhenHeld"
}

// ApplicationHasStarted reports whether the kubelet has created a container other than Holdfast's.
func (p Pod) ApplicationHasStarted() bool {
	return slices.ContainsFunc(
		slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses),
		func(status ContainerStatus) bool {
			return status.Name != SidecarName && status.Name != waitContainerName && status.ContainerID != ""
		})
}

// HasWaitContainer reports whether more than a startup probe keeps a WhenHeld pod from starting.
func (p Pod) HasWaitContainer() bool {
	return slices.ContainsFunc(p.Spec.InitContainers, func(c Container) bool { return c.Name == waitContainerName })
}

// IsTerminatingOrFinished reports whether the pod ends or has ended.
func (p Pod) IsTerminatingOrFinished() bool {
	return p.Metadata.DeletionTimestamp != nil || p.Status.Phase == PodSucceeded || p.Status.Phase == PodFailed
}

// LockNames returns the names of the pod's locks.
func (p Pod) LockNames() []string {
	return strings.Fields(strings.ReplaceAll(p.Metadata.Annotations[LocksAnnotation], ",", " "))
}

// Workload returns what creates the pod. For a pod without a controller, that is the pod.
func (p Pod) Workload() OwnerReference {
	for _, owner := range p.Metadata.OwnerReferences {
		if !owner.Controller {
			continue
		}
		deployment, hasHash := strings.CutSuffix(owner.Name, "-"+p.Metadata.Labels["pod-template-hash"])
		if owner.Kind == "ReplicaSet" && hasHash {
			return OwnerReference{Kind: "Deployment", Name: deployment, Controller: true}
		}
		return owner
	}
	return OwnerReference{Kind: "Pod", Name: p.Metadata.Name}
}

// Condition is empty if the pod has none of this type.
func (p Pod) Condition(conditionType string) Condition {
	return findCondition(p.Status.Conditions, conditionType)
}

func findCondition(conditions []Condition, conditionType string) Condition {
	for _, condition := range conditions {
		if condition.Type == conditionType {
			return condition
		}
	}
	return Condition{}
}

// IsConditionTrue reports whether a condition such as Ready is true.
func (p Pod) IsConditionTrue(conditionType string) bool {
	return p.Condition(conditionType).Status == True
}

// HasReadinessGate reports whether the pod is Ready only while it holds this lock.
func (p Pod) HasReadinessGate(lock string) bool {
	return slices.Contains(p.Spec.ReadinessGates, struct{ ConditionType string }{"holdfast.dev/" + lock})
}

// LockCondition returns what the running sidecar says about a Leader lock. It is empty if only an earlier sidecar of the pod
// has said something. Both times come from the clock of the pod's machine.
func (p Pod) LockCondition(lock string) Condition {
	condition, running := p.Condition("holdfast.dev/"+lock), p.SidecarStatus().State.Running
	if running == nil || condition.LastTransitionTime.Before(running.StartedAt) {
		return Condition{}
	}
	return condition
}

// IsCampaigning reports whether the pod waits for a Leader lock, and would take it.
func (p Pod) IsCampaigning(lock string) bool {
	return p.LockCondition(lock).Reason == Campaigning
}

// HoldsOrCampaigns reports whether the pod holds a lock or shards of it, or waits for that.
func (p Pod) HoldsOrCampaigns(lock string) bool {
	return p.IsCampaigning(lock) || p.LockCondition(lock).Status == True
}

// IsOnUnreachableNode recognizes the node controller's mark. A kubelet always gives a reason.
func (p Pod) IsOnUnreachableNode() bool {
	ready := p.Condition("Ready")
	return ready.Status == False && ready.Reason == "" && p.IsConditionTrue("ContainersReady")
}
