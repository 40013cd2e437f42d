package findings

import (
	"cmp"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
)

// operatorStartupGracePeriod is how long a new operator pod may stay unready before its rollout is reported as stuck.
const operatorStartupGracePeriod = time.Minute

// spreadNotEnforcedPhrase occurs in the message of the NodesSpread condition while the operator is not yet enforcing
// "spread: Required".
const spreadNotEnforcedPhrase = "spread: Required takes effect when"

// checkHelmValues finds Helm values that were accepted, but have not taken effect or leave locks unusable.
func (r *Report) checkHelmValues(api cluster.API, operators []cluster.Deployment) {
	if len(operators) != 1 {
		return
	}
	operator := operators[0]
	if operator.HasOldReplicas() {
		r.checkOperatorRollout(api, operator)
	}
	for _, lock := range r.Locks {
		// Find the locks that the operator's Helm values make unusable. The lock's own status does not reveal that,
		// because it may still say Ready.
		switch {
		case !operator.WatchesNamespace(lock.Metadata.Namespace):
			r.addHelmValueFault(lock, "the chart's watchNamespaces lacks this namespace, so the operator ignores its locks, and new pods are refused",
				"Add the namespace to watchNamespaces, or delete its locks")
		case lock.Spec.NodeSet == "" && operator.DisablesDefaultNodeSet():
			r.addHelmValueFault(lock, "the chart's clusterNodeSet.enabled is false, so new pods of a lock without a nodeSet are refused",
				"Set clusterNodeSet.enabled to true, or move the lock to another node set; see docs/redis-nodes.md")
		}
	}
}

func (r *Report) addHelmValueFault(lock cluster.Lock, message, next string) {
	f := r.addOrMerge(Fault, findingKey{SubjectLocks, lock.Metadata.Namespace, next, message}, next).addObject("distributedlock", lock.Metadata)
	f.affectedLocks[lock.String()] = true
	r.overrideAssessment(lock, f)
}

// checkOperatorRollout reports an unfinished or stuck rollout of the operator. The count of ready replicas hides that,
// because old replicas stay ready while new ones cannot start.
func (r *Report) checkOperatorRollout(api cluster.API, operator cluster.Deployment) {
	effect := "old replicas still run"
	// Ignore the error: without the ReplicaSets, the finding only lacks the names of the pending values.
	replicaSets, _ := api.OperatorReplicaSets(operator)
	if pending := operator.HelmValuesNotYetRolledOut(replicaSets); len(pending) > 0 {
		effect = "these values of the chart are not in effect: " + strings.Join(pending, ", ")
	}
	pods, err := api.OperatorPods(operator)
	kubectl := "kubectl -n " + operator.Metadata.Namespace
	if obstacle := r.whyRolloutIsStuck(operator, pods); obstacle != "" {
		r.add(Fault, "operator", "its rollout is stuck, so "+effect+"; "+obstacle, kubectl+" describe pods"+operatorPodSelectorFlag)
	} else if !r.reportIfUnreadable("operator", "the pods of its rollout", err) {
		r.add(Remark, "operator", "its rollout is in progress, so "+effect, kubectl+" rollout status deployment "+operator.Metadata.Name)
	}
}

// whyRolloutIsStuck says why the operator's rollout is stuck, or returns "" if there is no sign that it is.
func (r *Report) whyRolloutIsStuck(operator cluster.Deployment, pods []cluster.Pod) string {
	if operator.Spec.Paused {
		return "the Deployment is paused"
	} else if failure := operator.Condition("ReplicaFailure"); failure.Status == cluster.True {
		return failure.Message
	}
	for _, pod := range pods {
		if obstacle := r.whyReplicaIsStuck(pod); obstacle != "" {
			return "pod " + pod.Metadata.Name + " " + obstacle
		}
	}
	if progress := operator.Condition("Progressing"); progress.Status == cluster.False {
		return cmp.Or(progress.Message, "it has exceeded its deadline")
	}
	return ""
}

func (r *Report) whyReplicaIsStuck(pod cluster.Pod) string {
	if pod.IsTerminatingOrFinished() || pod.IsConditionTrue("Ready") {
		return ""
	} else if scheduled := pod.Condition("PodScheduled"); scheduled.Status == cluster.False {
		return "cannot be scheduled: " + scheduled.Message
	}
	for _, container := range pod.Status.ContainerStatuses {
		if cluster.CannotStart(container.State) {
			return "cannot start: " + cluster.DescribeState(container.State)
		}
	}
	if created := pod.Metadata.CreationTimestamp; r.Now.Sub(created) > operatorStartupGracePeriod {
		return "is not ready after " + rules.FormatElapsed(created, r.Now)
	}
	return ""
}

// flagFindingsThatBlockHelmValues amends the findings about the default RedisNodeSet whose cause also keeps a Helm
// value from taking effect:
//   - If Redis pods are being replaced, it adds to the set's finding that the replacement waits for all Redis nodes.
//   - If "spread: Required" cannot be enforced yet, it raises that finding's severity to Fault.
func (r *Report) flagFindingsThatBlockHelmValues() {
	for _, set := range r.NodeSets {
		if set.Metadata.Name != cluster.DefaultNodeSetName {
			continue
		}
		// The rolling replacement of Redis pods stops at the first one that does not work with the new values.
		if f := r.findingByNodeSet[set.String()]; f != nil && set.Condition("UpToDate").Reason == "Replacing" {
			f.Message += "; until all Redis nodes vote, a change of the chart's clusterNodeSet does not reach the others"
		}
		if spread := set.Condition("NodesSpread").Message; strings.Contains(spread, spreadNotEnforcedPhrase) {
			for _, f := range r.Findings {
				if f.Message == spread {
					f.Severity, f.NextStep = Fault, "Add Kubernetes nodes, or set the chart's clusterNodeSet.scheduling.spread to Preferred"
				}
			}
		}
	}
}
