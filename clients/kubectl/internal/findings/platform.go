package findings

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

const subjectKubelets = "kubelets"

// CheckPlatform adds findings about kubelet versions and workload controllers that break a guarantee of Holdfast. It is
// separate from Read, because the list of Kubernetes nodes can be large.
func (r *Report) CheckPlatform(api cluster.API) {
	pods := slices.DeleteFunc(slices.Clone(r.Pods), func(pod cluster.Pod) bool { return !pod.HasSidecar() || pod.IsTerminatingOrFinished() })
	r.checkKubelets(api, pods)
	r.checkUnsupportedControllers(pods)
	r.sortBySeverity()
}

func (r *Report) checkKubelets(api cluster.API, pods []cluster.Pod) {
	versions, err := api.KubeletVersions()
	if r.reportIfUnreadable(subjectKubelets, "their versions", err) {
		return
	}
	var faulty []string
	for node, kubelet := range versions {
		if isVersionAtLeast(kubelet, "1.35.0") && !isVersionAtLeast(kubelet, "1.35.4") {
			faulty = append(faulty, node)
		}
	}
	slices.Sort(faulty)
	if len(faulty) == 0 {
		r.add(OK, subjectKubelets, "none has a version with a known fault", "")
	} else {
		severity := Remark
		if slices.ContainsFunc(pods, func(pod cluster.Pod) bool {
			return slices.Contains(faulty, pod.Spec.NodeName) && pod.Metadata.Annotations["holdfast.dev/start"] != "Immediately"
		}) {
			severity = Fault
		}
		r.add(severity, subjectKubelets, text.AbbreviateList(faulty)+": a restarted kubelet of 1.35.0 to 1.35.3 starts no container in a pod with a sidecar",
			"Upgrade to 1.35.4 or later; see docs/install.md#kubernetes-versions")
	}
	for _, pod := range pods {
		if pod.StartsOnlyWhenHoldingLocks() && !pod.HasInitContainerThatAwaitsLocks() && !pod.ApplicationHasStarted() && isVersionAtLeast(versions[pod.Spec.NodeName], "1.35.4") {
			r.addPodFinding(Fault, pod, "it lacks the init container holdfast-wait, so a restart of its kubelet would start it without its lock",
				"Create it again; see docs/install.md#kubernetes-versions").addLocksOf(pod)
		}
	}
}

// isVersionAtLeast reports whether a kubelet version is minVersion or later. It returns false if the version cannot be
// parsed.
func isVersionAtLeast(kubelet, minVersion string) bool {
	parsed, err := version.ParseGeneric(kubelet)
	return err == nil && parsed.AtLeast(version.MustParseGeneric(minVersion))
}

// checkUnsupportedControllers adds a remark for each workload whose rollouts the operator does not support, such as an
// Argo Rollout. In a supported rollout, the operator hands the lock to a new pod before the old pods are gone, so a
// broken release is noticed early. It does so only for locks with a Service or a readiness gate, and for those used
// through holdfast-run. So only these locks cause a remark.
func (r *Report) checkUnsupportedControllers(pods []cluster.Pod) {
	for _, pod := range pods {
		kind, name := pod.Workload().Kind, pod.Workload().Name
		if hash := pod.Metadata.Labels["rollouts-pod-template-hash"]; hash != "" {
			kind, name = "Rollout", strings.TrimSuffix(name, "-"+hash)
		}
		if slices.Contains([]string{"Deployment", "StatefulSet", "ReplicaSet", "Job", "Pod"}, kind) {
			continue
		}
		for _, each := range pod.LockNames() {
			if lock, _ := r.LockOfPod(pod, each); lock.HasServiceOrReadinessGate() || pod.UsesHoldfastRun(each) {
				message := "this " + kind + " does not hand " + each + " to its new pods first" + ", so a release that cannot work is found only when the old pods are gone"
				f := r.addOrMerge(Remark, findingKey{SubjectWorkloads, pod.Metadata.Namespace, name, message}, "See docs/rollouts.md#other-controllers")
				f.addObject(strings.ToLower(kind), cluster.Metadata{Namespace: pod.Metadata.Namespace, Name: name}).addLocksOf(pod)
			}
		}
	}
}

func (f *Finding) addLocksOf(pod cluster.Pod) {
	for _, lock := range survey.DistinctLockNames(pod) {
		f.affectedLocks[pod.Metadata.Namespace+"/"+lock] = true
	}
}
