package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/findings"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// A whySelection has the objects that the operands or the selector of the why command refer to.
type whySelection struct {
	pods       []cluster.Pod
	rejections []*findings.Finding
	// locks are the locks of the selected pods, and those that the user has named directly.
	locks []cluster.Lock
}

func resolveSelection(report *findings.Report, names []cli.ResourceName, selector *cli.LabelSelector) (s whySelection, _ error) {
	if len(names) == 0 && !s.addMatching(report, func(pod cluster.Pod) bool { return selector.Selects(pod.Metadata) }) {
		return s, fmt.Errorf("no pod in %s matches %v", report.ScopeDescription(), selector)
	}
	for _, name := range names {
		if slices.ContainsFunc(podMatchers(name), func(matches func(cluster.Pod) bool) bool { return s.addMatching(report, matches) }) {
			continue
		}
		lock, err := report.FindLock(name.Name)
		if report.IsNamespaceMissing {
			return s, err
		} else if err != nil || name.Kind != "" && name.Kind != cluster.LockKind {
			return s, noPodError(report, name)
		}
		s.locks = append(s.locks, lock)
	}
	slices.SortFunc(s.locks, func(a, b cluster.Lock) int { return cmp.Compare(a.String(), b.String()) })
	s.locks = slices.CompactFunc(s.locks, func(a, b cluster.Lock) bool { return a.String() == b.String() })
	return s, nil
}

// podMatchers returns the predicates with which a command-line operand, [TYPE/]NAME, selects pods. The caller uses the
// first predicate that matches anything. Without a TYPE, NAME may be a pod, its workload, one of its locks, or its owner.
func podMatchers(name cli.ResourceName) []func(cluster.Pod) bool {
	isOfKind := func(kind string) bool { return name.Kind == "" || name.Kind == kind }
	isOwner := func(owner cluster.OwnerReference) bool {
		if owner.Name == name.Name {
			return isOfKind(owner.Kind)
		}
		return isOfKind(creatorKinds[owner.Kind]) && hasGeneratedName(owner.Name, name.Name)
	}
	return []func(cluster.Pod) bool{
		func(pod cluster.Pod) bool { return isOfKind("Pod") && pod.Metadata.Name == name.Name },
		func(pod cluster.Pod) bool { return isOfKind(pod.Workload().Kind) && pod.Workload().Name == name.Name },
		func(pod cluster.Pod) bool {
			return isOfKind(cluster.LockKind) && slices.Contains(pod.LockNames(), name.Name)
		},
		func(pod cluster.Pod) bool { return slices.ContainsFunc(pod.Metadata.OwnerReferences, isOwner) },
	}
}

// creatorKinds maps the kind of a pod's owner to the kind of workload that creates such owners.
var creatorKinds = map[string]string{"ReplicaSet": "Deployment", "Job": "CronJob"}

// hasGeneratedName reports whether a pod's owner is named like a ReplicaSet or Job that the workload has created.
func hasGeneratedName(owner, workload string) bool {
	suffix, hasPrefix := strings.CutPrefix(owner, workload+"-")
	// The suffix that Kubernetes generates has no vowels, so the workload "pay" does not match the owner "pay-worker".
	return hasPrefix && !strings.ContainsAny(suffix, "aeiou-")
}

// addMatching adds the matching pods and rejected workloads with their locks, and reports whether any matched.
func (s *whySelection) addMatching(report *findings.Report, matches func(cluster.Pod) bool) bool {
	found := slices.DeleteFunc(slices.Clone(report.Pods), func(pod cluster.Pod) bool { return !matches(pod) })
	s.pods = append(s.pods, found...)
	for _, rejected := range report.RejectedWorkloads {
		if matches(rejected.Pod) {
			found, s.rejections = append(found, rejected.Pod), append(s.rejections, rejected.Finding)
		}
	}
	for _, pod := range found {
		for _, name := range pod.LockNames() {
			if lock, exists := report.LockOfPod(pod, name); exists {
				s.locks = append(s.locks, lock)
			}
		}
	}
	return len(found) > 0
}

// filterFindings removes the report's findings about pods and locks outside the selection.
func (s whySelection) filterFindings(report *findings.Report) {
	report.RetainFindings(func(f *findings.Finding) bool {
		isAbout := func(pod cluster.Pod) bool {
			return f.Namespace == pod.Metadata.Namespace && slices.Contains(f.Objects, "pod/"+pod.Metadata.Name)
		}
		return slices.ContainsFunc(s.pods, isAbout) || f.Subject != findings.SubjectPods && f.AffectsAny(s.locks...) && !slices.Contains(s.rejections, f)
	})
	report.Findings = slices.Insert(report.Findings, 0, s.rejections...)
}

func noPodError(report *findings.Report, name cli.ResourceName) error {
	var names []string
	for _, pod := range report.Pods {
		names = append(names, pod.Workload().Name, pod.Metadata.Name)
	}
	hint := ""
	if slices.Contains(names, name.Name) {
		hint = "; " + name.Name + " is no " + name.Kind + ", so leave out the type"
	} else if nearest := text.ClosestMatch(name.Name, names); nearest != "" {
		hint = "; did you mean " + nearest + "?"
	}
	for _, f := range report.Findings {
		if f.Severity == findings.Unknown && f.Subject == findings.SubjectWorkloads {
			hint = cmp.Or(hint, "; whether Kubernetes refused its pods is unknown: "+text.SanitizeLine(f.Message))
		}
	}
	return fmt.Errorf("there is no pod of %q in %s%s", name.Name, report.ScopeDescription(), hint)
}
