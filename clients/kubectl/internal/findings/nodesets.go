package findings

import (
	"cmp"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

func (r *Report) checkNodeSets() {
	r.reportIfUnreadable("nodes", "the RedisNodeSets of "+r.ScopeDescription(), r.NodeSetsErr)
	if slices.ContainsFunc(r.Locks, func(lock cluster.Lock) bool { return lock.Spec.NodeSet == "" }) {
		r.reportIfUnreadable("nodes", "the RedisNodeSet of the cluster's Redis", r.DefaultNodeSetErr)
	}
	var healthy []string
	for _, set := range r.NodeSets {
		before := len(r.Findings)
		if r.checkNodeSet(set); len(r.Findings) == before {
			healthy = append(healthy, set.String())
		}
	}
	if len(healthy) > 0 {
		r.add(OK, "nodes", "all Redis nodes vote in "+text.AbbreviateList(healthy), "")
	}
}

func (r *Report) checkNodeSet(set cluster.NodeSet) {
	if why := describeNonVotingRedisNodes(set); why != "" {
		r.findingByNodeSet[set.String()] = r.addNodeSetFinding(Fault, set, why)
	}
	if set.IsOpenWithoutTLS() {
		f := r.addNodeSetFinding(Fault, set, "its Redis nodes are open to other networks without TLS, so their password travels unencrypted")
		f.NextStep = "Make a new set with external.tls: Enabled and a new password, and move the locks to it; see docs/clusters.md"
	}
	if len(set.Spec.External.Clusters) > 0 && !set.IsDurable() {
		f := r.addNodeSetFinding(Remark, set, "the node set is not durable, so while a cluster is lost, one restart of another Redis node can stop all its locks")
		f.NextStep = "Make a new set with external.durable: true, or with storage if operators run all Redis nodes; see docs/clusters.md"
	}
	for _, kind := range []string{"NodesSpread", "UpToDate", "KeptKeysCopied", "CapacitySufficient", "Configured"} {
		switch condition := set.Condition(kind); {
		case condition.Status != cluster.False || condition.Message == set.Condition("Ready").Message:
		case kind == "CapacitySufficient" || kind == "Configured" || condition.Reason == cluster.MajorityOnOneMachine || condition.Reason == cluster.ObjectRefused:
			r.addNodeSetFinding(Fault, set, condition.Message)
		case condition.Reason == cluster.NodeFull || condition.Reason == cluster.CopyFailed:
			r.addNodeSetFinding(Fault, set, condition.Message)
		default:
			r.addNodeSetFinding(Remark, set, condition.Message)
		}
	}
}

// checkPerNamespaceNodeSets adds a remark for each namespace's dedicated RedisNodeSet that differs from the current
// Helm values, which the operator applies only when it creates the set. That is not a fault, because the set belongs to
// the namespace's team. Edited sets are skipped, because they may differ on purpose.
func (r *Report) checkPerNamespaceNodeSets(operators []cluster.Deployment) {
	if len(operators) != 1 {
		return
	}
	wanted, isKnown := operators[0].PerNamespaceSetTemplate()
	for _, set := range r.NodeSets {
		if fields := set.FieldsDifferingFrom(wanted); isKnown && set.IsOperatorCreatedAndUnedited() && len(fields) > 0 {
			f := r.addNodeSetFinding(Remark, set, "the chart's values reach this set only when it is created, so it lacks the current clusterNodeSet."+
				strings.Join(fields, ", clusterNodeSet."))
			f.NextStep = "kubectl -n " + set.Metadata.Namespace + " edit rns " + set.Metadata.Name
		}
	}
}

// describeNonVotingRedisNodes explains why some Redis nodes of a set do not count toward its quorum, or returns "". It
// merges the messages of the conditions and nodes without repeats, because one failed Redis node appears in several of
// them.
func describeNonVotingRedisNodes(set cluster.NodeSet) (why string) {
	appendOnce := func(part string) {
		if !strings.Contains(why, part) {
			why = strings.TrimPrefix(why+"; "+part, "; ")
		}
	}
	switch ready, votes := set.Condition("Ready"), set.Condition("AllNodesVoting"); {
	case ready.Type == "":
		appendOnce("the operator has not seen it")
	case ready.Status != cluster.True:
		appendOnce(cmp.Or(ready.Message, "it is not Ready"))
	case votes.Status != cluster.True:
		appendOnce(cmp.Or(votes.Message, "not all Redis nodes vote"))
	}
	if local := set.Condition("LocalNodeReady"); local.Status == cluster.False {
		appendOnce(local.Message)
	}
	appendOnce(rules.ClusterDisagreementMessage(&set))
	for _, node := range set.Status.Nodes {
		if node.State != cluster.RedisNodeVoting && (node.Reason == "" || !strings.Contains(why, node.Reason)) {
			appendOnce(strings.TrimSuffix(cmp.Or(node.Address, node.Name)+" is "+string(node.State)+": "+node.Reason, ": "))
		}
	}
	return why
}

func (r *Report) addNodeSetFinding(severity Severity, set cluster.NodeSet, message string) *Finding {
	if refused := set.Condition("UpToDate"); set.Metadata.Name == cluster.DefaultNodeSetName &&
		refused.Reason == cluster.ObjectRefused && strings.Contains(message, refused.Message) {
		message += "; this set comes from the chart's clusterNodeSet, so correct those values, or the quota or policy that refuses them"
	}
	f := r.add(severity, "nodes", message, rules.DescribeNodeSetCommand(set)).addObject("redisnodeset", set.Metadata)
	for name, lock := range r.locksByName {
		if set.IsUsedBy(lock) {
			f.affectedLocks[name] = true
		}
	}
	return f
}
