// Package cluster is the plugin's Kubernetes client, with types for the pods, locks and other objects that it reads and
// changes. It relies only on the names that compatibility/FORMATS.md lists, and ignores all other fields.
package cluster

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Names and ports that the plugin shares with the webhook and the sidecar.
const (
	SidecarName     = "holdfast"
	InjectLabel     = "holdfast.dev/inject"
	LocksAnnotation = "holdfast.dev/locks"
	HealthPort      = 4041
	// waitContainerName names the init container that keeps a pod with the start policy WhenHeld from starting until it
	// holds its locks.
	waitContainerName = "holdfast-wait"
	// DefaultNodeSetName names the default node set, for locks without spec.nodeSet. It is in the operator's namespace.
	DefaultNodeSetName = "cluster"
)

// Metadata has the fields of a Kubernetes ObjectMeta that the plugin reads.
type Metadata struct {
	Name, Namespace, UID, ResourceVersion string
	Labels, Annotations                   map[string]string
	Generation                            int64
	CreationTimestamp                     time.Time
	DeletionTimestamp                     *time.Time
	OwnerReferences                       []OwnerReference
	ManagedFields                         []ManagedFields
}

// OwnerReference is an entry of metadata.ownerReferences.
type OwnerReference struct {
	Kind, Name string
	Controller bool
}

// Pod has the fields of a pod that the plugin reads, because a large list of corev1.Pod takes more time and memory to
// decode. Those of type json.RawMessage are only copied, and not interpreted.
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
		Phase                                    corev1.PodPhase
		Message                                  string
		Conditions                               []Condition
		InitContainerStatuses, ContainerStatuses []corev1.ContainerStatus
	}
	// SidecarProbeFailedAt is when the sidecar last failed its liveness probe, by the clock of its Kubernetes node.
	// Only Events show that, so it is zero unless the caller has read them.
	SidecarProbeFailedAt time.Time `json:"-"`
}

// Container is a container in a pod's spec.
type Container struct {
	Name, Image, ImagePullPolicy string
	Env                          []EnvVar
	Resources, SecurityContext   json.RawMessage
	Ports                        []ContainerPort
	ReadinessProbe               *Probe
}

// EnvVar is an environment variable of a container.
type EnvVar struct{ Name, Value string }

// Condition is a condition of a pod, a lock or a node set.
type Condition struct {
	Type, Message      string
	Status             ConditionStatus
	Reason             Reason
	ObservedGeneration int64
	LastTransitionTime time.Time
}

// HasStarted reports whether the container's startup probe has passed. It is not fully reliable from Kubernetes 1.35
// on: a new container may show its predecessor's value for a second, and a restarted kubelet may set it without
// probing.
func HasStarted(status corev1.ContainerStatus) bool { return status.Started != nil && *status.Started }

// DescribeState describes a container's state for a person.
func DescribeState(s corev1.ContainerState) string {
	switch {
	case s.Running != nil:
		return "running"
	case s.Terminated != nil:
		return strings.TrimSpace("exit code " + strconv.Itoa(int(s.Terminated.ExitCode)) + " " + s.Terminated.Message)
	case s.Waiting != nil:
		return strings.TrimSuffix(s.Waiting.Reason+": "+s.Waiting.Message, ": ")
	}
	return "not created yet"
}

// CannotStart reports whether the kubelet has tried to start the container, and failed.
func CannotStart(s corev1.ContainerState) bool {
	return s.Waiting != nil && !slices.Contains([]string{"", ContainerCreating, PodInitializing}, s.Waiting.Reason)
}

// IsWaitingForLocks reports whether the container is only waiting for the pod to acquire its locks. In that case, the
// kubelet's message names the variable HOLDFAST_MAY_START, which is still empty.
func IsWaitingForLocks(s corev1.ContainerState) bool {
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

// Sidecar returns the sidecar container from the pod's spec. It panics unless HasSidecar is true.
func (p Pod) Sidecar() Container {
	return p.Spec.InitContainers[p.sidecarIndex()]
}

// SidecarCPURequestMillicores returns the sidecar's CPU request, or 0 if the pod has no sidecar or no such request.
func (p Pod) SidecarCPURequestMillicores() int64 {
	var resources struct {
		Requests struct{ CPU resource.Quantity }
	}
	if !p.HasSidecar() || json.Unmarshal(p.Sidecar().Resources, &resources) != nil {
		return 0
	}
	return resources.Requests.CPU.MilliValue()
}

// SidecarStatus returns the sidecar's container status, or the zero value until the kubelet has reported it.
func (p Pod) SidecarStatus() corev1.ContainerStatus {
	for _, status := range p.Status.InitContainerStatuses {
		if status.Name == SidecarName {
			return status
		}
	}
	return corev1.ContainerStatus{}
}

// IsSidecarRunning reports whether the sidecar container is running, even if its startup probe has not passed yet.
func (p Pod) IsSidecarRunning() bool {
	return p.SidecarStatus().State.Running != nil
}

// SidecarEnv returns the value of an environment variable of the sidecar, or "".
func (p Pod) SidecarEnv(name string) string {
	for _, variable := range p.Sidecar().Env {
		if variable.Name == name {
			return variable.Value
		}
	}
	return ""
}

// StartsOnlyWhenHoldingLocks reports whether the pod has the start policy WhenHeld: its application starts only when
// the pod holds its locks, and relies on them without polling the sidecar.
func (p Pod) StartsOnlyWhenHoldingLocks() bool {
	return p.SidecarEnv("HOLDFAST_START") == "WhenHeld"
}

// ApplicationHasStarted reports whether the kubelet has created a container other than Holdfast's.
func (p Pod) ApplicationHasStarted() bool {
	return slices.ContainsFunc(
		slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses),
		func(status corev1.ContainerStatus) bool {
			return status.Name != SidecarName && status.Name != waitContainerName && status.ContainerID != ""
		})
}

// HasInitContainerThatAwaitsLocks reports whether the pod has the init container holdfast-wait. Without it, only the
// sidecar's startup probe keeps the application from starting before the pod holds its locks.
func (p Pod) HasInitContainerThatAwaitsLocks() bool {
	return slices.ContainsFunc(p.Spec.InitContainers, func(c Container) bool { return c.Name == waitContainerName })
}

// IsFinished reports whether the pod has the phase Succeeded or Failed.
func (p Pod) IsFinished() bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

// IsTerminatingOrFinished reports whether the pod is being deleted, or is finished.
func (p Pod) IsTerminatingOrFinished() bool {
	return p.Metadata.DeletionTimestamp != nil || p.IsFinished()
}

// LockNames returns the lock names in the pod's annotation holdfast.dev/locks.
func (p Pod) LockNames() []string {
	return strings.Fields(strings.ReplaceAll(p.Metadata.Annotations[LocksAnnotation], ",", " "))
}

// Workload returns the pod's controller, or the Deployment if that is a Deployment's ReplicaSet. A pod without a
// controller is its own workload.
func (p Pod) Workload() OwnerReference {
	owner := p.controllerRef()
	if deployment, hasHash := strings.CutSuffix(owner.Name, "-"+p.Metadata.Labels["pod-template-hash"]); owner.Kind == "ReplicaSet" && hasHash {
		return OwnerReference{Kind: "Deployment", Name: deployment, Controller: true}
	}
	return cmp.Or(owner, OwnerReference{Kind: "Pod", Name: p.Metadata.Name})
}

func (p Pod) controllerRef() OwnerReference {
	for _, owner := range p.Metadata.OwnerReferences {
		if owner.Controller {
			return owner
		}
	}
	return OwnerReference{}
}

// Condition returns the pod's condition of this type, or the zero value.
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

// IsConditionTrue reports whether the pod's condition of this type, such as Ready, has the status True.
func (p Pod) IsConditionTrue(conditionType string) bool {
	return p.Condition(conditionType).Status == True
}

// HasReadinessGate reports whether the pod has this lock's readiness gate, so that it is Ready only while it holds the
// lock.
func (p Pod) HasReadinessGate(lock string) bool {
	return slices.Contains(p.Spec.ReadinessGates, struct{ ConditionType string }{"holdfast.dev/" + lock})
}

// LockCondition returns the pod condition in which the sidecar reports its state for a lock. It returns the zero value
// if the sidecar is not running, or if the condition is older than the running container. Both timestamps come from the
// clock of the pod's Kubernetes node, so they are comparable.
func (p Pod) LockCondition(lock string) Condition {
	condition, running := p.Condition("holdfast.dev/"+lock), p.SidecarStatus().State.Running
	if running == nil || condition.LastTransitionTime.Before(running.StartedAt.Time) {
		return Condition{}
	}
	return condition
}

// IsCampaigning reports whether the pod is waiting for a lock, and would acquire it if it were free.
func (p Pod) IsCampaigning(lock string) bool {
	return p.LockCondition(lock).Reason == Campaigning
}

// HoldsOrCampaigns reports whether the pod holds a lock or some of its shards, or is campaigning for it.
func (p Pod) HoldsOrCampaigns(lock string) bool {
	return p.IsCampaigning(lock) || p.LockCondition(lock).Status == True
}

// IsOnUnreachableNode reports whether Kubernetes has lost contact with the pod's node. The node controller then sets
// Ready to False without a reason, whereas a kubelet always gives one.
func (p Pod) IsOnUnreachableNode() bool {
	ready := p.Condition("Ready")
	return ready.Status == False && ready.Reason == "" && p.IsConditionTrue("ContainersReady")
}
