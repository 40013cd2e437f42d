package cluster

// This file names the states for which the plugin has a rule. Later versions of Holdfast and Kubernetes may write others.

// ConditionStatus is empty if the condition is absent.
type ConditionStatus string

// A condition may also be Unknown.
const (
	True  ConditionStatus = "True"
	False ConditionStatus = "False"
)

// Reason is that of a condition, or of a container that waits.
type Reason string

// The reasons of a sidecar's condition, as in ConditionReasons of the contract. A lock may have NoQuorum too.
const (
	Campaigning Reason = "Campaigning"
	NoQuorum    Reason = "NoQuorum"
	NotHeld     Reason = "NotHeld"
	Superseded  Reason = "Superseded"
	Suspended   Reason = "Suspended"
)

// The reasons of the conditions of locks and node sets.
const (
	ClusterNameMissing   Reason = "ClusterNameMissing"
	ClusterNameTaken     Reason = "ClusterNameTaken"
	HandOverFailed       Reason = "HandOverFailed"
	HolderIdle           Reason = "HolderIdle"
	HolderNotReady       Reason = "HolderNotReady"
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
	RunsWithoutLock      Reason = "RunsWithoutLock"
	ShardCountChanging   Reason = "ShardCountChanging"
	TargetPortMissing    Reason = "TargetPortMissing"
	UnknownCluster       Reason = "UnknownCluster"
)

// The reasons for which a container waits.
const (
	ContainerCreating Reason = "ContainerCreating"
	CrashLoopBackOff  Reason = "CrashLoopBackOff"
	ErrImageNeverPull Reason = "ErrImageNeverPull"
	ErrImagePull      Reason = "ErrImagePull"
	ImagePullBackOff  Reason = "ImagePullBackOff"
	InvalidImageName  Reason = "InvalidImageName"
	PodInitializing   Reason = "PodInitializing"
)

// TermEndReason says how a term has ended.
type TermEndReason string

// The endings that have a rule.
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

// The Events that have a rule.
const (
	EventAcquired             EventReason = "Acquired"
	EventAuthorityExpiring    EventReason = "AuthorityExpiring"
	EventConfigurationRefused EventReason = "ConfigurationRefused"
	EventFailedCreate         EventReason = "FailedCreate"
	EventReleased             EventReason = "Released"
	EventRolloutBlocked       EventReason = "RolloutBlocked"
	EventSuspensionBroken     EventReason = "SuspensionBroken"
)

// PodPhase is that of a pod.
type PodPhase string

// The phases of a pod that has ended.
const (
	PodSucceeded PodPhase = "Succeeded"
	PodFailed    PodPhase = "Failed"
)

// RedisNodeState says whether a Redis node votes.
type RedisNodeState string

// Voting is the state of a healthy Redis node.
const Voting RedisNodeState = "Voting"
