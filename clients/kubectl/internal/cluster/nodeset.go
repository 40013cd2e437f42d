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
			Nodes    map[string]struct{ Run bool }
		}
	}
	Status struct {
		Conditions []Condition
		Quorum     int
		Nodes      []RedisNode
	}
}

// RedisNode is a Redis node.
type RedisNode struct {
	Name, Address, Reason string
	State                 RedisNodeState
}

// String returns namespace/name.
func (s NodeSet) String() string {
	return s.Metadata.Namespace + "/" + s.Metadata.Name
}

// Condition is empty if the set has none of this type.
func (s NodeSet) Condition(conditionType string) Condition {
	return findCondition(s.Status.Conditions, conditionType)
}

// IsDurable reports whether each node keeps its memory through a restart. Storage counts for nodes that operators run.
func (s NodeSet) IsDurable() bool {
	external := s.Spec.External
	runsAll := len(external.Nodes) > 0
	for _, node := range external.Nodes {
		runsAll = runsAll && node.Run
	}
	return external.Durable || s.Spec.Storage != nil && runsAll
}

// Serves reports whether the lock votes on the nodes of this set.
func (s NodeSet) Serves(lock Lock) bool {
	if lock.Spec.NodeSet == "" {
		return s.Metadata.Name == ClusterNodeSetName
	}
	return s.Metadata.Name == lock.Spec.NodeSet && s.Metadata.Namespace == lock.Metadata.Namespace
}
