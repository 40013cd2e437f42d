package check

import (
	"fmt"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

func nodeSets(s *survey.Survey) (findings []finding) {
	if s.NodeSetsErr != nil {
		findings = unread("nodes", "the RedisNodeSets of "+s.Where(), s.NodeSetsErr)
	}
	if s.ClusterSetErr != nil && slices.ContainsFunc(s.Locks, func(lock cluster.Lock) bool { return lock.Spec.NodeSet == "" }) {
		findings = append(findings, unread("nodes", "the RedisNodeSet of the cluster's Redis", s.ClusterSetErr)...)
	}
	var well []string
	for _, set := range s.NodeSets {
		problems := problemsOf(set)
		if findings = append(findings, problems...); len(problems) == 0 {
			well = append(well, set.String())
		}
	}
	if len(well) > 0 {
		findings = append(findings, finding{fine, "nodes", "all nodes vote in " + text.Some(well), ""})
	}
	return findings
}

func problemsOf(set cluster.NodeSet) (findings []finding) {
	add := func(mark, message string) {
		findings = append(findings, finding{mark, "nodes", set.String() + ": " + message, rules.DescribeNodeSet(set)})
	}
	votes := set.Condition("AllNodesVoting")
	if votes.Type == "" { // Its name in the oldest release.
		votes = set.Condition("FullStrength")
	}
	switch ready := set.Condition("Ready"); {
	case ready.Type == "":
		add(fault, "the operator has not seen it")
	case ready.Status != "True":
		add(fault, ready.Message)
	case votes.Status != "True":
		add(fault, votes.Message)
	}
	if local := set.Condition("LocalNodeReady"); local.Status == "False" {
		add(fault, local.Message)
	}
	// Ready may have said it.
	if why := rules.Disagreement(&set); why != "" && (len(findings) == 0 || !strings.Contains(findings[0].text, why)) {
		add(fault, why)
	}
	if len(set.Spec.External.Clusters) > 0 && !set.IsDurable() {
		findings = append(findings, finding{remark, "nodes",
			set.String() + ": it is not durable, so while a cluster is lost, one restart of another node can stop all its locks",
			"Make a new set with external.durable: true, or with storage if operators run all nodes; see docs/clusters.md"})
	}
	for _, kind := range []string{"NodesSpread", "UpToDate", "CapacitySufficient"} {
		switch condition := set.Condition(kind); {
		case condition.Status != "False":
		case slices.Contains([]string{"MajorityOnOneMachine", "ObjectRefused", "TooManyPods"}, condition.Reason):
			add(fault, condition.Message)
		default:
			add(remark, condition.Message)
		}
	}
	return findings
}

func locks(s *survey.Survey) (findings []finding) {
	counts := map[rules.Group]int{}
	for _, lock := range s.Locks {
		name := s.Name(lock.Metadata)
		switch assessment := s.Assess(lock); {
		case assessment.Group == rules.NeedsYou:
			findings = append(findings, finding{fault, "locks", name + ": " + assessment.Why, assessment.Next})
		case lock.IsPaused() || len(lock.PausedBy()) > 0:
			findings = append(findings, finding{remark, "locks", name + ": " + assessment.Why, assessment.Next})
		case rules.NoStandby(lock) != "":
			findings = append(findings, withoutStandby(name, lock))
		case s.PodsErr != nil && assessment.Group == rules.Idle:
			findings = append(findings, finding{unchecked, "locks", name + ": whether a pod should hold it", ""})
		default:
			counts[assessment.Group]++
		}
	}
	if len(s.Locks) == 0 {
		return []finding{{remark, "locks", "there are none in " + s.Where(), ""}}
	} else if len(counts) > 0 {
		findings = append(findings, finding{fine, "locks", fmt.Sprintf("%d in use, %d idle", counts[rules.Fine], counts[rules.Idle]), ""})
	}
	return findings
}

// withoutStandby is no fault if no cluster has a candidate, as between the runs of a Job.
func withoutStandby(name string, lock cluster.Lock) finding {
	mark := remark
	if slices.ContainsFunc(lock.Status.Clusters, func(share cluster.Share) bool { return share.Candidates > 0 }) {
		mark = fault
	}
	return finding{mark, "locks", name + ": " + rules.NoStandby(lock), "Run kubectl holdfast status " + lock.String() + " in that cluster"}
}

// pods has one finding for the pods of a workload that have the same fault.
func pods(s *survey.Survey) (findings []finding) {
	if s.PodsErr != nil {
		return unread("pods", "the pods of "+s.Where(), s.PodsErr)
	}
	known := map[string]cluster.Lock{}
	for _, lock := range s.Locks {
		known[lock.String()] = lock
	}
	type kind struct{ namespace, workload, why string }
	var kinds []kind
	names, next, well := map[kind][]string{}, map[kind]string{}, 0
	for _, pod := range s.Pods {
		verdict := firstFault(s, known, pod)
		if !verdict.NeedsPerson {
			if len(pod.Locks()) > 0 && !pod.IsOver() {
				well++
			}
			continue
		}
		key := kind{pod.Metadata.Namespace, pod.Workload().Name, verdict.Why}
		if names[key] == nil {
			kinds, next[key] = append(kinds, key), verdict.Next
		}
		names[key] = append(names[key], s.Name(pod.Metadata))
	}
	for _, key := range kinds {
		who := names[key][0]
		if others := len(names[key]) - 1; others > 0 {
			who += fmt.Sprintf(" and %d more", others)
		}
		findings = append(findings, finding{fault, "pods", who + ": " + key.why, next[key]})
	}
	if well > 0 {
		findings = append(findings, finding{fine, "pods", fmt.Sprintf("%d with locks and without a fault", well), ""})
	}
	return findings
}

func firstFault(s *survey.Survey, locks map[string]cluster.Lock, pod cluster.Pod) rules.Verdict {
	for _, name := range pod.Locks() {
		lock, exists := locks[pod.Metadata.Namespace+"/"+name]
		if !exists && !pod.IsOver() && pod.Metadata.Labels[cluster.InjectLabel] != "false" {
			return rules.Verdict{NeedsPerson: true, Why: "it names the lock " + name + ", which does not exist",
				Next: "Apply the lock, or correct the annotation " + cluster.LocksAnnotation}
		}
		if verdict := rules.Judge(lock, pod, s.Now); exists && verdict.NeedsPerson {
			if verdict.State == rules.Holds && lock.IsShards() {
				verdict.Why = "of " + name + ", it " + rules.Holding(lock, verdict)
			} else if verdict.State == rules.Holds {
				verdict.Why = "it holds " + name + " " + verdict.Why
			}
			return verdict
		}
	}
	return rules.Verdict{}
}

// sidecars is no fault, because several versions may run side by side.
func sidecars(s *survey.Survey, image string) []finding {
	var outdated []string
	all := 0
	for _, pod := range s.Pods {
		if pod.HasSidecar() && !pod.IsOver() && pod.Metadata.Labels[cluster.InjectLabel] == "true" {
			if all++; pod.Sidecar().Image != image {
				outdated = append(outdated, s.Name(pod.Metadata))
			}
		}
	}
	switch {
	case all == 0:
		return nil
	case image == "":
		return []finding{{unchecked, "sidecars", "whether they are up to date; the image of new pods is unknown", ""}}
	case len(outdated) == 0:
		return []finding{{fine, "sidecars", "all have the image " + image, ""}}
	}
	scope := "-A"
	if !s.Scope.All {
		scope = "-n " + s.Pods[0].Metadata.Namespace
	}
	return []finding{{remark, "sidecars", fmt.Sprintf("%d of %d have another image than %s: %s", len(outdated), all, image, text.Some(outdated)),
		"kubectl holdfast upgrade --dry-run " + scope}}
}
