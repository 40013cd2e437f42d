package cluster

// This file defines the status values and reasons that the plugin handles. Newer versions of Holdfast and Kubernetes
// may write others.

// ConditionStatus is the status of a Kubernetes condition. It is empty if the condition is absent.
type ConditionStatus string

// The statuses that the plugin tests for. Kubernetes also has Unknown.
const (
	True  ConditionStatus = "True"
	False ConditionStatus = "False"
)

// Reason is the reason field of a condition.
type Reason string

// The reasons of the pod condition that a sidecar writes, as defined by the Java class ConditionReasons. NoQuorum and
// KeyStuck also occur in the conditions of a lock.
const (
	Campaigning Reason = "Campaigning"
	KeyStuck    Reason = "KeyStuck"
	NoQuorum    Reason = "NoQuorum"
	NotHeld     Reason = "NotHeld"
	Superseded  Reason = "Superseded"
	Suspended   Reason = "Suspended"
)

// The reasons of the conditions of locks and node sets.
const (
	ClusterNameMissing   Reason = "ClusterNameMissing"
	ClusterNameTaken     Reason = "ClusterNameTaken"
	HandOverDelayed      Reason = "HandOverDelayed"
	HandOverFailed       Reason = "HandOverFailed"
	HolderIdle           Reason = "HolderIdle"
	HolderNotReady       Reason = "HolderNotReady"
	HolderNotRenewing    Reason = "HolderNotRenewing"
	HolderNotRunning     Reason = "HolderNotRunning"
	HolderWithoutWorker  Reason = "HolderWithoutWorker"
	MajorityOnOneMachine Reason = "MajorityOnOneMachine"
	NoHolder             Reason = "NoHolder"
	NoStandby            Reason = "NoStandby"
	NodeSetReplaced      Reason = "NodeSetReplaced"
	NodeSetStarting      Reason = "NodeSetStarting"
	NotAcrossClusters    Reason = "NotAcrossClusters"
	ObjectRefused        Reason = "ObjectRefused"
	PodNotReporting      Reason = "PodNotReporting"
	ReadinessGateMissing Reason = "ReadinessGateMissing"
	ShardCountChanging   Reason = "ShardCountChanging"
	TargetPortMissing    Reason = "TargetPortMissing"
	UnknownCluster       Reason = "UnknownCluster"
)

// The reasons for which a container waits.
const (
	ContainerCreating = "ContainerCreating"
	CrashLoopBackOff  = "CrashLoopBackOff"
	ErrImageNeverPull = "ErrImageNeverPull"
	ErrImagePull      = "ErrImagePull"
	ImagePullBackOff  = "ImagePullBackOff"
	InvalidImageName  = "InvalidImageName"
	PodInitializing   = "PodInitializing"
)

// TermEndReason says why a term has ended.
type TermEndReason string

// The end reasons that the plugin handles specially.
const (
	EndedLostQuorum TermEndReason = "LostQuorum"
	EndedPodDeleted TermEndReason = "PodDeleted"
	EndedReleased   TermEndReason = "Released"
	EndedSuspended  TermEndReason = "Suspended"
	EndedUnhealthy  TermEndReason = "Unhealthy"
	EndedVanished   TermEndReason = "Vanished"
)

// EventReason is the reason of an Event.
type EventReason string

// The Event reasons that the plugin handles specially.
const (
	EventAuthorityExpiring EventReason = "AuthorityExpiring"
	EventFailedCreate      EventReason = "FailedCreate"
	EventSuspensionBroken  EventReason = "SuspensionBroken"
)

// RedisNodeState is the state of a Redis node in a RedisNodeSet's status. It says whether the node counts toward the
// quorum.
type RedisNodeState string

// RedisNodeVoting is the state of a healthy Redis node, which counts toward the quorum.
const RedisNodeVoting RedisNodeState = "Voting"
