package findings

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

const kubelets = "kubelets"

// CheckPlatform adds the findings about kubelets and controllers with which Holdfast cannot keep a promise. It is not part
// of Read, because the list of Kubernetes nodes can be large.
func (r *Report) CheckPlatform(api cluster.API) {
	pods := slices.DeleteFunc(slices.Clone(r.Pods), func(pod cluster.Pod) bool { return !pod.HasSidecar() || pod.IsTerminatingOrFinished() })
	r.checkKubelets(api, pods)
	r.checkRollouts(pods)
	r.sort()
}

func (r *Report) checkKubelets(api cluster.API, pods []cluster.Pod) {
	versions, err := api.KubeletVersions()
	if r.isUnread(kubelets, "their versions", err) {
		return
	}
	var faulty []string
	for node, kubelet := range versions {
		if isAtLeast(kubelet, "1.35.0") && !isAtLeast(kubelet, "1.35.4") {
			faulty = append(faulty, node)
		}
	}
	slices.Sort(faulty)
	if len(faulty) == 0 {
		r.add(OK, kubelets, "none has a version with a known fault", "")
	} else {
		severity := Remark
		if slices.ContainsFunc(pods, func(pod cluster.Pod) bool {
			return slices.Contains(faulty, pod.Spec.NodeName) && pod.Metadata.Annotations["holdfast.dev/start"] != "Immediately"
		}) {
			severity = Fault
		}
		r.add(severity, kubelets, text.AbbreviateList(faulty)+": a restarted kubelet of 1.35.0 to 1.35.3 starts no container in a pod with a sidecar",
			"Upgrade to 1.35.4 or later; see docs/install.md#kubernetes-versions")
	}
	for _, pod := range pods {
		if pod.StartsWhenHeld() && !pod.HasWaitContainer() && !pod.ApplicationHasStarted() && isAtLeast(versions[pod.Spec.NodeName], "1.35.4") {
			r.addAboutPod(Fault, pod, "it lacks the init container holdfast-wait, so a restart of its kubelet would start it without its lock",
				"Create it again; see docs/install.md#kubernetes-versions").concernLocksOf(pod)
		}
	}
}

// isAtLeast is false for a version that is unknown.
func isAtLeast(kubelet, least string) bool {
	parsed, err := version.ParseGeneric(kubelet)
	return err == nil && parsed.AtLeast(version.MustParseGeneric(least))
}

// checkRollouts names the workloads whose new pods would get the lock first if they belonged to a Deployment.
func (r *Report) checkRollouts(pods []cluster.Pod) {
	for _, pod := range pods {
		kind, name := pod.Workload().Kind, pod.Workload().Name
		if hash := pod.Metadata.Labels["rollouts-pod-template-hash"]; hash != "" {
			kind, name = "Rollout", strings.TrimSuffix(name, "-"+hash)
		}
		if slices.Contains([]string{"Deployment", "StatefulSet", "ReplicaSet", "Job", "Pod"}, kind) {
			continue
		}
		for _, each := range pod.LockNames() {
			if lock, _ := r.Lock(pod, each); lock.IsExposed() || pod.UsesHoldfastRun(each) {
				message := "this " + kind + " does not hand " + each + " to its new pods first" + ", so a release that cannot work is found only when the old pods are gone"
				f := r.addOnce(Remark, cause{Workloads, pod.Metadata.Namespace, name, message}, "See docs/rollouts.md#other-controllers")
				f.about(strings.ToLower(kind), cluster.Metadata{Namespace: pod.Metadata.Namespace, Name: name}).concernLocksOf(pod)
			}
		}
	}
}

func (f *Finding) concernLocksOf(pod cluster.Pod) {
	for _, lock := range survey.DistinctLockNames(pod) {
		f.locks[pod.Metadata.Namespace+"/"+lock] = true
	}
}
