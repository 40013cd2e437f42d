package findings

import (
	"fmt"
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
)

func (r *Report) checkLocks() {
	counts := map[rules.HealthGroup]int{}
	for _, lock := range r.Locks {
		if r.checkLock(lock); r.FindingForLock(lock) == nil || r.Assess(lock).Group == rules.Healthy {
			counts[r.Assess(lock).Group]++
		}
	}
	switch {
	case r.IsNamespaceMissing:
		r.add(Fault, "namespace", r.ScopeDescription()+" does not exist", "kubectl get namespaces")
	case r.reportIfUnreadable("namespace", r.ScopeDescription(), r.NamespaceErr):
	case len(r.Locks) == 0:
		r.add(Remark, SubjectLocks, "there are none in "+r.ScopeDescription(), "")
	case len(counts) > 0 && r.PodsErr == nil:
		r.add(OK, SubjectLocks, fmt.Sprintf("%d in use, %d idle", counts[rules.Healthy], counts[rules.Idle]), "")
	}
}

func (r *Report) checkLock(lock cluster.Lock) {
	assessment, set, name := r.Assess(lock), r.LockSnapshot(lock).NodeSet, lock.String()
	describe := "kubectl -n " + lock.Metadata.Namespace + " describe dlock " + lock.Metadata.Name
	switch {
	case r.FindingForLock(lock) != nil:
	case set != nil && assessment.NextStep == rules.DescribeNodeSetCommand(*set) && r.findingByNodeSet[set.String()] != nil:
		r.findingByLock[name] = r.findingByNodeSet[set.String()]
	case assessment.Group == rules.NeedsAttention:
		r.addLockFinding(Fault, lock, assessment.Why, assessment.NextStep)
	case lock.IsPaused() || len(lock.RemoteClustersPausing()) > 0:
		r.addLockFinding(Remark, lock, assessment.Why, assessment.NextStep)
		return
	case assessment.HasCaveat:
		r.addLockFinding(Remark, lock, assessment.Why, assessment.NextStep)
	}
	if why := rules.NoStandbyMessage(lock); why != "" {
		// One of the clusters that share the lock has no standby pod. That is a fault only if a pod in any cluster
		// competes for the lock. Otherwise the lock is just unused, which is normal, as between the runs of a Job.
		severity := Remark
		if slices.ContainsFunc(lock.Status.Clusters, func(member cluster.ClusterStatus) bool { return member.Candidates > 0 }) {
			severity = Fault
		}
		r.addLockFinding(severity, lock, why, "With the context of that cluster, run kubectl holdfast --context CONTEXT status "+name)
	}
	if preferred := lock.Condition("Preferred"); len(lock.Spec.Prefer) > 0 && preferred.Status == cluster.False && preferred.Reason != cluster.NoHolder {
		r.addLockFinding(Remark, lock, rules.FormatPreferredCondition(lock), "")
	}
	if why, next := rules.ExplainLongQuarantine(lock, set); why != "" {
		r.addLockFinding(Remark, lock, why, next)
	}
	if move := lock.Condition("HandedOver"); move.Status == cluster.False {
		r.addLockFinding(Remark, lock, "hand-over: "+move.Message, describe)
	}
}

// addLockFinding adds a finding about a lock. Locks with the same message and fix share one finding, such as two locks
// of one failing pod.
func (r *Report) addLockFinding(severity Severity, lock cluster.Lock, message, next string) {
	f := r.addOrMerge(severity, findingKey{SubjectLocks, lock.Metadata.Namespace, next, message}, next).addObject("distributedlock", lock.Metadata)
	f.affectedLocks[lock.String()] = true
	if assessment := r.Assess(lock); severity == Fault && assessment.Group != rules.NeedsAttention {
		r.overrideAssessment(lock, f)
	} else if assessment.Why == message {
		r.findingByLock[lock.String()] = f
	}
}

// overrideAssessment marks a lock as needing attention because of a fault that rules.Assess cannot see.
func (r *Report) overrideAssessment(lock cluster.Lock, f *Finding) {
	assessment := r.Assess(lock)
	assessment.Group, assessment.Why, assessment.NextStep = rules.NeedsAttention, f.Message, f.NextStep
	r.assessments[lock.String()], r.findingByLock[lock.String()] = assessment, f
}
