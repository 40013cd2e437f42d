package cluster

// NodeSet has the fields of a RedisNodeSet that the plugin reads.
type NodeSet struct {
	Metadata Metadata
	Spec     struct {
		Nodes                     int
		Image, TLS                string
		Scheduling                map[string]any
		PodLabels, PodAnnotations map[string]string
		PodDisruptionBudget       *bool
		MaxLeaseDuration          string
		Storage                   *struct{}
		External                  struct {
			Clusters []string
			Durable  bool
			TLS      string
			Nodes    map[string]struct{ Run bool }
		}
	}
	Status struct {
		Conditions []Condition
		Quorum     int
		Nodes      []RedisNode
	}
}

// The reasons of a node set's condition KeptKeysCopied for which the copy makes no progress, so that rolling updates
// and drains wait for a person.
const (
	CopyFailed Reason = "CopyFailed"
	NodeFull   Reason = "NodeFull"
)

// RedisNode is the status of one Redis node in a node set.
type RedisNode struct {
	Name, Address, Reason string
	State                 RedisNodeState
}

// String returns namespace/name.
func (s NodeSet) String() string {
	return s.Metadata.Namespace + "/" + s.Metadata.Name
}

// Condition returns the node set's condition of this type, or the zero value.
func (s NodeSet) Condition(conditionType string) Condition {
	return findCondition(s.Status.Conditions, conditionType)
}

// IsDurable reports whether every Redis node keeps its data across a restart. That is so if the set declares
// external.durable, or if it has storage and Holdfast's operators run all of its Redis nodes.
func (s NodeSet) IsDurable() bool {
	external := s.Spec.External
	runsAll := len(external.Nodes) > 0
	for _, node := range external.Nodes {
		runsAll = runsAll && node.Run
	}
	return external.Durable || s.Spec.Storage != nil && runsAll
}

// IsOpenWithoutTLS reports whether an operator runs one of the set's Redis nodes for several clusters, without TLS.
// Such a node accepts connections from every address.
func (s NodeSet) IsOpenWithoutTLS() bool {
	for _, node := range s.Spec.External.Nodes {
		if node.Run {
			return !usesTLS(s.Spec.External.TLS)
		}
	}
	return false
}

// usesTLS interprets a value of the field tls, which stored node sets may spell "On" and "Off".
func usesTLS(value string) bool { return value == "Enabled" || value == "On" }

// IsUsedBy reports whether the lock uses this node set.
func (s NodeSet) IsUsedBy(lock Lock) bool {
	if lock.Spec.NodeSet == "" {
		return s.Metadata.Name == DefaultNodeSetName
	}
	return s.Metadata.Name == lock.Spec.NodeSet && s.Metadata.Namespace == lock.Metadata.Namespace
}
